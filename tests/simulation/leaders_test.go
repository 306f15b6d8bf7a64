package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/tests/suite"
)

// hang stops the disks of some nodes for 4 s of every 10.
func (g *greyCluster) hang(times int, nodes ...*node) {
	for range times {
		for _, n := range nodes {
			g.slowDisk(n, forever)
		}
		<-time.After(4 * time.Second)
		g.heal()
		<-time.After(6 * time.Second)
	}
}

func TestShortHangsAddUp(t *testing.T) {
	suite.Long(t, "it simulates minutes")
	greyCase(t, "the leader's disk", 1, func(g *greyCluster, a, _ *node) {
		g.elects(0, func() { g.hang(1, a) })
		<-time.After(5 * time.Second) // so the median of the syncs never sees two hangs
		g.elects(1, func() {
			g.hang(1, a)
			if g.leads(a) {
				g.t.Error("the node still leads after its second hang")
			}
			g.expect(0, "further hangs", func() {
				g.hang(2, a)
				g.refusedWith("has hung", g.transfer(a))
			})
		})
		g.until("the node may lead again", func() bool { return g.transfer(a) == nil })
	})
	greyCase(t, "all disks", 1, func(g *greyCluster, _, _ *node) {
		g.elects(0, func() {
			g.hang(3, g.nodes...)
			<-time.After(30 * time.Second)
		})
	})
}

// freeze makes a node silent for 3 s.
func (g *greyCluster) freeze(n *node) {
	g.links(n, g.net.Cut)
	<-time.After(3 * time.Second)
	g.links(n, g.net.Heal)
}

func TestProbationGrows(t *testing.T) {
	suite.VeryLong(t, "CI has TestPreferredNodeFreezes")
	nettest.Bubble(t, func(t *testing.T) {
		withLoad(t, 1, 3, func(g *greyCluster) {
			a := g.Leader()
			g.freeze(a)
			<-time.After(5 * time.Second)
			g.elects(0, func() {
				for range 3 {
					<-time.After(14 * time.Second)
					g.freeze(a)
				}
			})
			first := g.Leader()
			g.elects(1, func() { <-time.After(time.Minute) })
			if !g.leads(a) || g.Leader() != first {
				t.Error("the node should have got a shard back, but not the first")
			}
			g.freeze(a)
			<-time.After(5 * time.Second)
			g.elects(0, func() { <-time.After(time.Minute) })
			a.stop()
			g.up(a)
			<-time.After(20 * time.Second)
			if !g.leads(a) {
				t.Error("a restart has not ended the probation")
			}
		})
	})
}

// preferZones sets cluster-leader-zone on each node, and gives the leaders time to move.
func (g *greyCluster) preferZones(zones ...string) {
	for i, n := range g.nodes {
		n.leaderZone.Store(zones[i])
	}
	<-time.After(25 * time.Second)
}

func TestPreferredNodeFreezes(t *testing.T) {
	suite.Long(t, "it simulates minutes")
	greyCase(t, "one shard", 1, func(g *greyCluster, a, b *node) {
		g.elects(1, func() { g.preferZones(a.zone, b.zone, b.zone) })
		g.refusedWith("cluster-leader-zone", g.transfer(a))
		for range 3 {
			g.freeze(b)
			<-time.After(14 * time.Second)
			if g.leads(b) {
				g.t.Error("the node leads between its freezes")
			}
		}
		g.until("the leader is back", func() bool { return g.leads(b) })
	})
}

func TestLeaderZone(t *testing.T) {
	suite.VeryLong(t, "CI has TestPreferredNodeFreezes")
	nettest.Bubble(t, func(t *testing.T) {
		withLoad(t, 1, 3, func(g *greyCluster) {
			a, b, c := g.nodes[0], g.nodes[1], g.nodes[2]
			g.delay(a, 30*time.Millisecond)
			g.delay(c, 70*time.Millisecond)
			g.net.Delay(b.name, c.name, 50*time.Millisecond, 0)
			g.net.Delay(c.name, b.name, 50*time.Millisecond, 0)
			g.elects(0, func() { g.preferZones(a.zone, b.zone, c.zone) })
			g.elects(2, func() {
				g.expect(0, "the move", func() { g.preferZones(a.zone, b.zone, b.zone) })
				g.rebalance()
				g.refusedWith("cluster-leader-zone", g.transfer(a))
			})
			if g.leads(a) || g.leads(c) {
				t.Fatal("a leader is outside the zone")
			}
			if err := a.life().member.Drain(g.within(time.Minute), b.life().member.ID()); err != nil {
				t.Fatal(err)
			}
			<-time.After(15 * time.Second)
			if g.leads(b) {
				t.Error("the drained node leads")
			}
			b.stop()
			g.up(b)
			g.until("the leaders are back", func() bool { return !g.leads(a) && !g.leads(c) })
			g.preferZones("nowhere", "nowhere", "nowhere")
			if !g.leads(a) || !g.leads(b) || !g.leads(c) {
				t.Error("the leaders have not spread again")
			}
		})
	})
	greyCase(t, "fitness wins", 1, func(g *greyCluster, _, b *node) {
		g.elects(1, func() { g.preferZones(b.zone, b.zone, b.zone) })
		g.elects(1, func() {
			g.hang(4, b)
			<-time.After(30 * time.Second) // a first probation
		})
		g.until("the leader is back", func() bool { return g.leads(b) })
	})
}

// TestStalledLeaderPrefersTheZone: the zone for leaders is too new for a planned handover.
func TestStalledLeaderPrefersTheZone(t *testing.T) {
	suite.Long(t, "it simulates a minute")
	for i, name := range []string{"one follower", "the other"} {
		greyCase(t, name, 1, func(g *greyCluster, a, _ *node) {
			followers := slices.DeleteFunc(slices.Clone(g.nodes), func(n *node) bool { return n == a })
			wanted := followers[i]
			for _, n := range g.nodes {
				n.leaderZone.Store(wanted.zone)
			}
			<-time.After(2 * time.Second)
			g.slowDisk(a, forever)
			defer g.heal()
			g.until("another node leads", func() bool { return slices.ContainsFunc(followers, g.leads) })
			if !g.leads(wanted) {
				g.t.Error("the successor is outside the zone")
			}
		})
	}
}
