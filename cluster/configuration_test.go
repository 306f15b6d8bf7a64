package cluster_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
)

// TestChangeOfAnOlderConfiguration: a change of members that was decided on one configuration is
// not made to the next one. Otherwise two administrators who each see that one of three nodes may
// go could remove two.
func TestChangeOfAnOlderConfiguration(t *testing.T) {
	in(t, func(k *nodeKit) {
		k.start("a", "b", "c")
		k.voters("a", "b", "c")
		lead := k.leader()
		seen := cluster.Configured(lead.node)
		var others []string
		for _, n := range k.live() {
			if n != lead {
				others = append(others, n.id())
			}
		}
		if err := cluster.RemoveFrom(lead.node, others[0], seen); err != nil {
			t.Errorf("a change that was meant for it: %v", err)
		}
		if err := cluster.RemoveFrom(lead.node, others[1], seen); err == nil {
			t.Error("a change was made to a configuration that it was not meant for")
		}
		k.voters("a", "b", "c") // the removed node is still in the cluster: it votes again
	})
}

// TestConfigurationOfASnapshot: a node that starts from a snapshot knows which entry set the
// members. Without that index it could not change them.
func TestConfigurationOfASnapshot(t *testing.T) {
	in(t, func(k *nodeKit) {
		k.start("a", "b", "c")
		k.voters("a", "b", "c")
		n := k.leader()
		k.must(n.node.Shard().Snapshot())
		n.crash()
		want := cluster.Configured(k.leader().node)
		k.must(n.open(context.Background(), nil))
		if got := cluster.Configured(n.node); got != want {
			t.Errorf("it is entry %d, want %d", got, want)
		}
	})
}

// TestVoteOfANodeThatMissedAChange: a node votes for a candidate that became a voter while the node
// was away. Otherwise a majority that is alive could be without a leader for ever.
func TestVoteOfANodeThatMissedAChange(t *testing.T) {
	in(t, func(k *nodeKit) {
		a, b, c := k.get("a"), k.get("b"), k.get("c")
		k.must(a.open(context.Background(), func(o *cluster.NodeOptions) { o.Bootstrap, o.Replicas = true, 5 }))
		k.must(b.open(context.Background(), joining(a.address())))
		k.must(c.open(context.Background(), joining(a.address())))
		k.voters("a", "b", "c")
		k.same()
		k.net.Partition([]string{"c"}, []string{"a", "b", "d", "e"})
		for _, name := range []string{"d", "e"} {
			k.must(k.get(name).open(context.Background(), joining(a.address())))
		}
		k.wait("five voters", func() bool {
			replicas := a.node.View().Shard(1).Replicas
			return len(replicas) == 5 && !slices.ContainsFunc(replicas, func(r cluster.ReplicaView) bool { return !r.Votes })
		})
		k.must(k.leader().toy.Write("before"))
		<-time.After(time.Second) // d and e both get the last change
		a.crash()
		b.crash()
		k.net.HealAll()
		k.must(k.leader().toy.Write("after"))
		k.wait("both writes on c", func() bool { return slices.Equal(c.toy.Words(), []string{"before", "after"}) })
	})
}
