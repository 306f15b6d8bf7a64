package cluster_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/tests/suite"
)

// inZone puts a node into the zone named after the first letter of its name.
func inZone(o *cluster.NodeOptions) { o.Zone = o.Name[:1] + ".eu" }

func noZone(*cluster.NodeOptions) {}

// withNodes runs a test on a cluster whose first three nodes have begun with all replicas.
func withNodes(t *testing.T, names string, shards int, how func(*cluster.NodeOptions), test func(*shardKit)) {
	in(t, func(nodes *nodeKit) {
		k, list := newShardKit(nodes, shards), strings.Fields(names)
		for i, name := range list {
			k.open(name, func(o *cluster.NodeOptions) {
				o.Bootstrap = i == 0
				if i > 0 {
					o.Join = []string{k.get(list[0]).address()}
				}
				how(o)
			})
			if i == 2 {
				k.voting(3)
			}
		}
		<-time.After(2 * time.Second)
		test(k)
	})
}

// votes counts the votes in shards by the name of the node.
func (k *shardKit) votes() map[string]int {
	v, votes := k.live()[0].node.View(), map[string]int{}
	for _, sh := range v.Shards {
		for _, r := range sh.Replicas {
			if m := v.Find(r.Node); r.Votes && m != nil {
				votes[m.Name]++
			}
		}
	}
	return votes
}

func (k *shardKit) rebalance() error { return k.live()[0].node.Rebalance(within(time.Minute)) }

func (k *shardKit) failsWith(err error, want string) {
	k.t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		k.t.Fatalf("got %v, want %q\n%s", err, want, k.picture())
	}
}

func TestRebalanceReplacesDeadReplicas(t *testing.T) {
	withNodes(t, "a b c d", 1, noZone, func(k *shardKit) {
		k.get("c").crash()
		k.must(k.rebalance())
		b := k.get("b").id()
		k.get("b").crash()
		k.write(0, "after two deaths")
		k.failsWith(k.rebalance(), b+" is down, and no node has taken its replica of shard 1")
	})
}

func TestRebalanceNamesWhoCannotBeFilled(t *testing.T) {
	withNodes(t, "a b c d", 2, noZone, func(k *shardKit) {
		d, before := k.get("d"), k.votes()
		k.get("a").node.SetRoom(facts.Room{Shards: []facts.Size{{Memory: 100}, {Memory: 100}}})
		d.node.SetRoom(facts.Room{Max: facts.Size{Memory: 50}})
		k.failsWith(k.rebalance(), d.id()+" has not taken shard 1")

		d.node.SetRoom(facts.Room{})
		k.failsWith(k.diesWhileFilled(d, k.rebalance), d.id()+" went down during the rebalance")
		k.must(k.rebalance())
		k.wait("the replicas are where they were", func() bool { return maps.Equal(k.votes(), before) })
	})
}

// diesWhileFilled kills a node as soon as a change has made it a learner.
func (k *shardKit) diesWhileFilled(n *kitNode, change func() error) error {
	for _, other := range k.followers(n) {
		k.net.Delay(other.name, n.name, 100*time.Millisecond, 0)
	}
	done := make(chan error, 1)
	go func() { done <- change() }()
	k.wait("a learner", func() bool {
		return slices.ContainsFunc(k.live()[0].node.View().Shards[0].Replicas, func(r cluster.ReplicaView) bool { return r.Node == n.id() })
	})
	n.die()
	return <-done
}

func TestRemovalNamesADeadSuccessor(t *testing.T) {
	withNodes(t, "a b c d", 1, noZone, func(k *shardKit) {
		err := k.diesWhileFilled(k.get("d"), func() error { return k.get("a").node.Remove(within(time.Minute), k.get("c").id()) })
		k.failsWith(err, k.get("d").id()+" should take shard 1, and is down")
	})
}

func TestZonesComeByARollingRestart(t *testing.T) {
	suite.Long(t, "it restarts six nodes twice")
	withNodes(t, "x1 x2 y1 y2 z1 z2", 2, noZone, func(k *shardKit) {
		for _, n := range k.live() {
			if n.name == "z2" {
				k.failsWith(k.rebalance(), n.id()+" has no zone")
			}
			n.stop()
			k.open(n.name, inZone)
			k.wait("the node is back", func() bool { return n.node.View().Current && n.node.View().Healthy })
		}
		k.must(k.rebalance())
		for _, n := range k.live() {
			k.wait("one replica on each node", func() bool {
				return slices.Equal(slices.Collect(maps.Values(k.votes())), []int{1, 1, 1, 1, 1, 1})
			})
			k.must(n.node.Drain(within(time.Minute), n.id()))
			n.stop()
			k.open(n.name, inZone)
			k.wait("the node has a replica again", func() bool { return n.node.Group(1).HasState() || n.node.Group(2).HasState() })
		}
		k.must(k.rebalance())
		k.get("x1").crash()
		k.get("x2").crash()
		k.write(0, "without x")
		k.write(1, "without x")
	})
}

func TestRepairKeepsTheZones(t *testing.T) {
	suite.Long(t, "six nodes wait for repairs")
	const after = 7 * time.Second
	repairing := func(o *cluster.NodeOptions) {
		inZone(o)
		o.RepairAfter = func() time.Duration { return after }
	}
	withNodes(t, "x1 x2 y1 y2 z1 z2", 1, repairing, func(k *shardKit) {
		k.wait("joins have spread the shard", func() bool { return len(k.votes()) == 3 && k.votes()["z1"]+k.votes()["z2"] == 1 })
		before := k.votes()
		k.get("y1").crash()
		k.get("y2").crash()
		<-time.After(after)
		k.failsWith(k.rebalance(), "add a node with room in zone y")
		k.open("y2", repairing)
		<-time.After(after / 2)
		if !maps.Equal(k.votes(), before) {
			t.Fatalf("replicas have moved from %v to %v", before, k.votes())
		}
		k.wait("the repair", func() bool { return k.votes()["y2"] == 1 && k.votes()["y1"] == 0 })
		if nodes := k.get("x1").node.View().Nodes; len(nodes) != 6 {
			t.Errorf("%d members", len(nodes))
		}
	})
}

func TestHandoverIsToldFromFailure(t *testing.T) {
	withNodes(t, "a b c", 1, noZone, func(k *shardKit) {
		a, b := k.get("a").node, k.get("b").id()
		k.must(a.Transfer(within(time.Minute), 1, b))
		if !a.View().Shards[0].Handed || k.get("b").node.Shard().Figures().Failovers != 0 {
			t.Error("a transfer counts as a failure")
		}
		k.get("b").crash()
		k.wait("an election", func() bool { sh := a.View().Shards[0]; return sh.Leader != b && sh.Leader != "" && !sh.Handed })
		if n := a.Shard().Figures().Failovers + k.get("c").node.Shard().Figures().Failovers; n < 2 {
			t.Errorf("%d failovers, want the first election and this one", n)
		}
	})
}

func TestSurvivorNamesTheMissingNodes(t *testing.T) {
	withNodes(t, "a b c d", 1, noZone, func(k *shardKit) {
		k.must(k.get("a").node.Remove(within(time.Minute), k.get("d").id()))
		for _, n := range k.live() {
			n.crash()
		}
		k.open("a", nil)
		k.wait("b and c have failed", func() bool {
			health := map[string]facts.Health{}
			for _, m := range k.get("a").node.View().Nodes {
				health[m.Name] = m.Health
			}
			return maps.Equal(health, map[string]facts.Health{"a": facts.Online, "b": facts.Failed, "c": facts.Failed})
		})
	})
}
