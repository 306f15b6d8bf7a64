package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/tests/suite"
)

// TestGreyFailures draws what ails one node, and planned actions beside it.
func TestGreyFailures(t *testing.T) {
	suite.VeryLong(t, "TestSlowLeader and TestSlowFollower have fixed cases")
	someSeeds(t, 20, func(t *testing.T, seed uint64) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		withLoad(t, seed, 1+rnd.IntN(4), func(g *greyCluster) {
			for range 2 {
				g.drawAilment(rnd)
			}
			g.drawCatchUp(rnd)
		})
	})
}

func between(rnd *rand.Rand, low, high time.Duration) time.Duration {
	return (low + time.Duration(rnd.Int64N(int64(high-low)))).Round(time.Millisecond)
}

func (g *greyCluster) drawAilment(rnd *rand.Rand) {
	n := g.nodes[rnd.IntN(len(g.nodes))]
	usual, keepsUp := plannedPause, false
	var what string
	switch rnd.IntN(5) {
	case 0:
		what = "a hanging disk"
		g.slowDisk(n, forever)
	case 1:
		syncTime := between(rnd, 20*time.Millisecond, time.Second) << rnd.IntN(3)
		what = fmt.Sprint("syncs of ", syncTime)
		usual = min(usual+3*syncTime, faultPause)
		g.slowDisk(n, syncTime)
	case 2:
		roundTrip := between(rnd, 10*time.Millisecond, 150*time.Millisecond)
		what = fmt.Sprint("a round trip of ", roundTrip)
		keepsUp = true
		g.delay(n, roundTrip)
	case 3:
		roundTrip, megabits := between(rnd, 0, 800*time.Millisecond), 1+rnd.IntN(25)
		what = fmt.Sprintf("%d Mbit/s and a round trip of %v", megabits, roundTrip)
		g.delay(n, roundTrip)
		g.throttle(n, megabits*megabit)
	case 4:
		what = "lost large packets"
		g.links(n, func(from, to string) { g.net.LoseLarge(from, to, 1450) })
	}
	what = n.name + " with " + what
	g.expectBeyond(usual, faultPause, what, func() {
		g.fill(3, 4000)
		<-time.After(between(rnd, 20*time.Second, time.Minute))
	})
	if keepsUp && !g.leads(n) {
		g.expect(0, "a restart beside "+what, func() { g.restartAfterBurst(g.others(n)[rnd.IntN(2)]) })
	}
	g.expect(0, "transfers to "+what, func() { g.tryTransfers(n) })
	g.expect(0, "the recovery of "+what, func() {
		g.heal()
		<-time.After(20 * time.Second)
	})
	g.rebalance()
}

func (g *greyCluster) drawCatchUp(rnd *rand.Rand) {
	n, catchUp := g.nodes[rnd.IntN(len(g.nodes))], between(rnd, time.Minute, 3*time.Minute)
	g.expect(0, fmt.Sprint(n.name, " catches up for ", catchUp), func() {
		g.fallBehind(n, catchUp, rnd.IntN(2) == 0)
		<-time.After(between(rnd, 0, catchUp/2))
		g.tryTransfers(n)
		<-time.After(catchUp)
	})
}

func (g *greyCluster) tryTransfers(to *node) {
	for range 2 {
		g.t.Log("transfer:", g.transfer(to))
	}
}

// restartAfterBurst stops a node for a while, after one client has written 1,000 entries a second.
func (g *greyCluster) restartAfterBurst(n *node) {
	g.fill(4000/g.shards, 10)
	n.stop()
	<-time.After(15 * time.Second)
	g.up(n)
}

// greyCase runs a subtest under load. leader and follower are those of the first shard.
func greyCase(t *testing.T, name string, shards int, test func(g *greyCluster, leader, follower *node)) {
	t.Run(name, func(t *testing.T) {
		if shards > 1 && name != "disk hangs" {
			suite.VeryLong(t, "CI has the cases with one shard, and one with several")
		}
		nettest.Bubble(t, func(t *testing.T) {
			withLoad(t, 1, shards, func(g *greyCluster) { test(g, g.Leader(), g.others(g.Leader())[0]) })
		})
	})
}

func (g *greyCluster) refusedWith(reason string, err error) {
	g.t.Helper()
	if err == nil || !strings.Contains(err.Error(), reason) {
		g.t.Errorf("got %v, want a refusal with %q", err, reason)
	}
}

// elects fails unless the shards have so many elections while action runs.
func (g *greyCluster) elects(want int64, action func()) {
	g.t.Helper()
	before := g.elections()
	action()
	if got := g.elections() - before; got != want {
		g.t.Errorf("%d elections, want %d", got, want)
	}
}

func TestSlowFollower(t *testing.T) {
	suite.Long(t, "it simulates many minutes")
	greyCase(t, "balancing waits", 3, func(g *greyCluster, _, c *node) {
		g.expect(0, "catch-up", func() {
			g.fallBehind(c, 2*time.Minute, false)
			g.until("the node leads again", func() bool { return g.leads(c) })
		})
	})
	greyCase(t, "planned actions are refused", 1, func(g *greyCluster, a, c *node) {
		g.expect(0, "catch-up", func() {
			g.fallBehind(c, time.Minute, false)
			<-time.After(2 * time.Second)
			g.refusedWith("behind", g.transfer(c))
			g.refusedWith("behind", g.transfer(c))
			g.refusedWith("behind", a.life().member.Remove(g.within(time.Second), g.others(a)[1].life().member.ID()))
		})
	})
	greyCase(t, "drain and rebalance avoid a hanging disk", 3, func(g *greyCluster, a, c *node) {
		g.expect(faultPause, "fault", func() { g.slowDisk(c, forever) })
		g.expect(0, "planned actions", func() {
			member := a.life().member
			g.refusedWith("disk", member.Rebalance(g.within(time.Minute)))
			if err := member.Drain(g.within(time.Minute), member.ID()); err != nil {
				g.t.Error(err)
			}
		})
	})
	for _, roundTrip := range []time.Duration{30 * time.Millisecond, 150 * time.Millisecond} {
		greyCase(t, fmt.Sprint("keeps up at ", roundTrip), 1, func(g *greyCluster, a, c *node) {
			g.delay(c, roundTrip)
			g.expect(0, "restart", func() { g.restartAfterBurst(g.others(a)[1]) })
			g.expect(0, "transfer", func() {
				if err := g.transfer(c); (err != nil) != (roundTrip > 100*time.Millisecond) {
					g.t.Errorf("the transfer: %v", err)
				}
			})
		})
	}
	for i := range 2 {
		greyCase(t, "the leader stops just after a disk hangs", 1, func(g *greyCluster, a, _ *node) {
			g.slowDisk(g.others(a)[i], forever)
			<-time.After(2 * writeEvery)
			g.expect(0, "handover", a.life().member.Retire)
			if !g.leads(g.others(a)[1-i]) {
				g.t.Error("the sound follower does not lead")
			}
		})
	}
}

func TestSlowLeader(t *testing.T) {
	suite.Long(t, "it simulates many minutes")
	yields := func(g *greyCluster, usual, within time.Duration) {
		g.elects(1, func() {
			g.expectBeyond(usual, faultPause, "fault", func() {
				g.fill(1, 4000)
				<-time.After(within)
			})
		})
	}
	greyCase(t, "disk hangs", 3, func(g *greyCluster, a, _ *node) {
		g.slowDisk(a, forever)
		yields(g, plannedPause, 160*time.Second)
		g.refusedWith("disk", g.transfer(a))
		g.expect(0, "recovery", func() {
			g.heal()
			<-time.After(time.Second)
			g.until("the node leads again", func() bool { return g.leads(a) })
		})
	})
	greyCase(t, "disk hangs again and again", 3, func(g *greyCluster, a, _ *node) {
		g.expect(faultPause, "faults", func() {
			for range 3 {
				g.slowDisk(a, forever)
				<-time.After(8 * time.Second)
				g.heal()
				<-time.After(30 * time.Second)
			}
		})
	})
	for _, syncTime := range []time.Duration{300 * time.Millisecond, time.Second} {
		greyCase(t, fmt.Sprint("syncs take ", syncTime), 3, func(g *greyCluster, a, _ *node) {
			g.slowDisk(a, syncTime)
			yields(g, plannedPause+3*syncTime, time.Minute)
			g.refusedWith("disk", g.transfer(a))
		})
	}
	for _, shards := range []int{1, 3} {
		greyCase(t, fmt.Sprint("large packets are lost, shards=", shards), shards, func(g *greyCluster, a, _ *node) {
			for _, o := range g.others(a) {
				g.net.LoseLarge(a.name, o.name, 1450)
			}
			yields(g, plannedPause, 3*time.Minute)
			g.heal()
			g.until("the node may lead again", func() bool { return g.transfer(a) == nil })
		})
	}
	greyCase(t, "only heartbeats and small entries pass", 1, func(g *greyCluster, a, _ *node) {
		g.links(a, func(from, to string) { g.net.LoseLarge(from, to, 400) })
		g.elects(1, func() { g.expect(faultPause, "fault", func() { <-time.After(30 * time.Second) }) })
	})
	greyCase(t, "clients of a hanging disk are released", 1, func(g *greyCluster, a, _ *node) {
		g.must("INCR before")
		g.slowDisk(a, forever)
		if _, _, err := g.client.Do(g.within(faultPause), "INCR", "during"); err != nil {
			g.t.Errorf("no answer: %v", err)
		}
	})
	for _, syncTime := range []time.Duration{300 * time.Millisecond, time.Second} {
		greyCase(t, fmt.Sprint("all syncs take ", syncTime), 3, func(g *greyCluster, _, _ *node) {
			g.allAlike(func(n *node) { g.slowDisk(n, syncTime) })
		})
	}
	greyCase(t, "all are far apart", 3, func(g *greyCluster, _, _ *node) {
		g.allAlike(func(n *node) { g.delay(n, 220*time.Millisecond) })
	})
}

// allAlike slows down all nodes within a few seconds, and expects no election.
func (g *greyCluster) allAlike(slow func(*node)) {
	g.elects(0, func() {
		for _, n := range g.nodes {
			slow(n)
			<-time.After(time.Second)
		}
		<-time.After(30 * time.Second)
		g.heal()
		<-time.After(20 * time.Second)
	})
}

// TestIdleDiskIsProbed: one slow sync in an idle cluster is followed up, and so is the recovery.
func TestIdleDiskIsProbed(t *testing.T) {
	withBacklog(t, 1, func(b *backlog, leader, slow, _ *node) {
		g := &greyCluster{backlog: b, healed: make(chan struct{})}
		defer g.heal()
		graded := func(grade facts.Grade) func() bool {
			return func() bool {
				return slices.ContainsFunc(leader.life().member.View().Shards[0].Replicas, func(r cluster.ReplicaView) bool {
					return r.Node == slow.life().member.ID() && r.Fitness.Grade == grade
				})
			}
		}
		<-time.After(2 * time.Second)
		g.slowDisk(slow, 300*time.Millisecond)
		g.must("INCR once")
		g.until("the disk counts as slow", graded(facts.SlowDisk))
		g.heal()
		g.until("the node is fit", graded(facts.Fit))
	})
}
