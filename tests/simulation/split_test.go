package simulation

import (
	"context"
	"flag"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/tests/suite"
)

var logFlag = flag.Bool("log", false, "show the nodes' logs in the tests of splits")

var upperHalf = facts.SlotRange{From: 8192, To: 16383}

// newSplittable starts a cluster of one shard, with slot rules and the policy "all".
func newSplittable(t *testing.T, seed uint64, size int, tiny bool) *backlog {
	return beginSplittable(t, planCluster(t, seed, size, 1, tiny))
}

func beginSplittable(t *testing.T, c *Cluster) *backlog {
	if *logFlag {
		c.log = slog.New(slog.NewTextHandler(t.Output(), nil))
	}
	c.begin()
	b := &backlog{Cluster: c, t: t, client: c.Client()}
	b.until("the level has risen", func() bool { return c.Leader().life().member.View().Level == cluster.FeatureLevel })
	<-time.After(time.Millisecond)
	b.must("XPOLICY SET all MATCH * MAXLEN 100000")
	b.must("CLUSTER SLOTRULES ON")
	return b
}

// withSplittable runs a test on three nodes with bundles, after some load.
func withSplittable(t *testing.T, test func(b *backlog, load *splitLoad, leader, one, other *node)) {
	nettest.Bubble(t, func(t *testing.T) {
		b := newSplittable(t, 1, 3, true)
		defer b.Close()
		load := b.startSplitLoad(1)
		defer load.end()
		<-time.After(2 * time.Second)
		at := slices.Index(b.nodes, b.Leader())
		test(b, load, b.nodes[at], b.nodes[(at+1)%3], b.nodes[(at+2)%3])
		load.judge()
	})
}

func (b *backlog) hasPolicy(name string) {
	b.t.Helper()
	b.until("the cluster has the policy "+name, func() bool {
		_, has := b.Leader().life().member.View().Policies.Get(name)
		return has
	})
}

// within returns a context that ends after d, or with the test.
func (b *backlog) within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	b.t.Cleanup(cancel)
	return ctx
}

func (b *backlog) split(n *node, r facts.SlotRange, force bool, want uint16) {
	b.t.Helper()
	member := n.life().member
	if group, err := member.Split(b.within(time.Minute), r, force); err != nil || group != want {
		b.t.Fatalf("split %v: shard %d, want %d: %v, %+v", r, group, want, err, member.View().Split)
	}
	// A majority has ended the split. Without force, the next one needs all replicas.
	b.until("all nodes have the new shard", func() bool {
		return force || !slices.ContainsFunc(b.nodes, func(n *node) bool {
			g := n.life().member.Group(want)
			return g == nil || g.Applied() == 0
		})
	})
}

func (b *backlog) noSplit(n *node, r facts.SlotRange, why string) {
	b.t.Helper()
	if _, err := n.life().member.Split(b.within(3*time.Second), r, false); err == nil || !strings.Contains(err.Error(), why) {
		b.t.Fatalf("split %v: got %v, want %s", r, err, why)
	}
}

// holdAt stops the nodes at a step until release is called or they die.
func (b *backlog) holdAt(at step) (release func()) {
	b.onStep.Store(new(func(n *node, s step) {
		for s == at && b.onStep.Load() != nil && n.life() != nil {
			<-time.After(50 * time.Millisecond)
		}
	}))
	return func() { b.onStep.Store(nil) }
}

func TestSplitShowsNoErrorAndSendsNoData(t *testing.T) {
	withSplittable(t, func(b *backlog, load *splitLoad, leader, one, _ *node) {
		b.onStep.Store(new(func(_ *node, s step) {
			if s == stepCommitted {
				<-time.After(900 * time.Millisecond)
			}
		}))
		b.split(one, upperHalf, false, 2)
		b.split(one, upperHalf, false, 2)
		b.split(leader, facts.SlotRange{To: 8191}, false, 1)
		b.split(leader, facts.SlotRange{From: 3300, To: 3300}, false, 3)
		load.end()
		if len(load.errors) > 0 {
			b.t.Errorf("clients saw %q", load.errors)
		}
		for _, sh := range leader.life().member.View().Shards {
			if sh.Leader != leader.life().member.ID() {
				b.t.Errorf("shard %d has another leader", sh.Group)
			}
		}
		for _, n := range b.nodes {
			b.fetchedAbout(n, 0)
		}
		b.hasPolicy("all")
	})
}

func TestSplitRefusals(t *testing.T) {
	withSplittable(t, func(b *backlog, load *splitLoad, leader, one, other *node) {
		load.end()
		b.must("CLUSTER SLOTRULES OFF")
		b.noSplit(one, upperHalf, "cannot split: slot rules are off")
		b.must("CLUSTER SLOTRULES ON")
		other.full.Store(true)
		b.until("the disk is full", other.life().ex.DiskFull)
		b.noSplit(one, upperHalf, "cannot split: node "+other.name+" has no room for a snapshot")
		other.full.Store(false)
		other.down(nil)
		b.noSplit(one, upperHalf, "cannot split: node "+other.name+" is down or behind")
		b.up(other)
		b.agree()
		<-time.After(time.Second)

		release := b.holdAt(stepSaving)
		b.noSplit(one, upperHalf, "the split has begun and goes on")
		member := one.life().member
		s := member.View().Split
		if s.From != 1 || s.To != 2 || s.Phase != facts.SplitSaving ||
			!strings.HasPrefix(s.WaitingFor, "a snapshot of shard 2 on n") {
			b.t.Errorf("status %+v", s)
		}
		b.noSplit(one, facts.SlotRange{To: 5}, "cannot split: another split or a move of this shard is under way")
		b.noSplit(one, facts.SlotRange{From: 8191, To: 8192}, "cannot split: the slots are in several shards")
		for i, err := range []error{
			member.Drain(b.within(time.Second), member.ID()), member.Remove(b.within(time.Second), member.ID()),
			member.Rebalance(b.within(time.Second)), leader.life().group.Snapshot(),
		} {
			if err == nil || !strings.Contains(err.Error(), "split") {
				b.t.Errorf("action %d has not waited for the split: %v", i, err)
			}
		}
		release()
		e, file, err := member.OpenExport(b.within(time.Minute), 1)
		if err != nil || file.Close() != nil || !slices.Equal(e.Shard.Slots, []facts.SlotRange{{To: 8191}}) {
			b.t.Errorf("export %+v: %v", e, err)
		}
	})
}

func TestChildWithoutSnapshotSurvivesPowerCut(t *testing.T) {
	withSplittable(t, func(b *backlog, _ *splitLoad, leader, _, _ *node) {
		b.snapshot()
		release := b.holdAt(stepSaving)
		b.noSplit(leader, upperHalf, "goes on")
		m := b.NewNemesis(1)
		m.isolate(leader)              // it rebuilds the child from the parent's files
		<-time.After(12 * time.Second) // longer than a sweep of bundles takes to come
		b.net.HealAll()
		<-time.After(2 * time.Second)
		heal, _ := m.powerAll()
		for _, n := range b.nodes {
			b.sound(n)
		}
		release()
		heal()
	})
}

// sound checks the directory of a stopped node.
func (b *backlog) sound(n *node) store.NodeReport {
	b.t.Helper()
	r, err := store.CheckNode(n.fs, dataDir)
	if err != nil || len(r.Damage) > 0 {
		b.t.Fatalf("%s: %v, %v", n.name, err, r.Damage)
	}
	return r
}

func TestReplicaPassesSplitsBySnapshot(t *testing.T) {
	withSplittable(t, func(b *backlog, load *splitLoad, leader, one, other *node) {
		other.down(nil)
		b.split(one, upperHalf, true, 2)
		b.split(one, facts.SlotRange{From: 12288, To: 16383}, true, 3)
		load.end()
		b.dropLog()
		leader.down(nil) // the majority needs the replica that missed it all
		b.up(other)
		b.nodes = []*node{one, other}
		b.client = b.Client()
	})
}

func TestRebalanceFreesTheDisk(t *testing.T) {
	suite.Long(t, "it runs six nodes")
	withSplittable(t, func(b *backlog, load *splitLoad, leader, _, _ *node) {
		b.split(leader, upperHalf, false, 2)
		b.split(leader, facts.SlotRange{From: 4096, To: 8191}, false, 3)
		b.split(leader, facts.SlotRange{From: 12288, To: 16383}, false, 4)
		load.end()
		before := leader.bundleBytes()
		added := []*node{b.join(), b.join(), b.join()}
		<-time.After(time.Second)
		if err := leader.life().member.Rebalance(b.within(time.Minute)); err != nil {
			b.t.Fatal(err)
		}
		b.agreeOnShards()
		b.until("the bundles are deleted", func() bool {
			runtime.GC() // images keep bundles
			<-time.After(5 * time.Second)
			return leader.bundleBytes() < before*3/4
		})
		leader.stop()
		hollow := 0
		for _, g := range b.sound(leader).Groups[1:] {
			if g.SnapshotBytes < 64 && g.Last-g.First < 8 {
				hollow++
			}
		}
		if hollow != 2 {
			b.t.Errorf("%d of 4 copies were freed, want 2", hollow)
		}
		b.up(leader)
		for _, n := range added { // the copies come back
			if err := leader.life().member.Drain(b.within(time.Minute), n.life().member.ID()); err != nil {
				b.t.Fatal(err)
			}
		}
	})
}

// TestDeposedLeaderFreesItsState: its last write is in doubt then, and is applied if it comes back.
func TestDeposedLeaderFreesItsState(t *testing.T) {
	withBacklog(t, 1, func(b *backlog, leader, one, other *node) {
		b.net.Cut(one.name, leader.name)
		b.net.Cut(other.name, leader.name)
		g := leader.life().group
		time.AfterFunc(2*time.Second, func() { g.KeepState(false) })
		b.refused("SET late 1", "INDOUBT")
		finishInstant()
		if g.Applied() != 0 {
			b.t.Error("the state is still there")
		}
		b.net.HealAll()
		b.agree()
	})
}
