package cluster_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/grouptest"
	"github.com/streamd/streamd/internal/journal"
)

// shardKit is a nodeKit whose cluster has several shards: each node has a toy for each.
type shardKit struct {
	*nodeKit
	shards int
	toys   map[string][]*grouptest.Host // of the lives that run, by node
}

func newShardKit(k *nodeKit, shards int) *shardKit {
	return &shardKit{nodeKit: k, shards: shards, toys: map[string][]*grouptest.Host{}}
}

// open starts a node. Only one that begins the cluster is told how many shards there are.
func (k *shardKit) open(name string, how func(*cluster.NodeOptions)) {
	k.t.Helper()
	k.must(k.get(name).open(context.Background(), func(o *cluster.NodeOptions) {
		if how != nil {
			how(o)
		}
		if o.Bootstrap {
			o.Shards = k.shards
		}
		var toys []*grouptest.Host
		o.Hosts = func(shards int) (hosts []journal.Host) {
			if shards != k.shards {
				k.t.Errorf("node %s has %d shards, want %d", name, shards, k.shards)
			}
			for range shards {
				h := grouptest.NewHost()
				toys, hosts = append(toys, h), append(hosts, h)
			}
			k.toys[name] = toys
			return hosts
		}
		o.Settled = func() {
			for _, h := range toys {
				h.Wake()
			}
		}
		o.Fresh = nil
	}))
}

// start makes a cluster of these nodes and waits until all of them vote in every group.
func (k *shardKit) start(names ...string) {
	k.t.Helper()
	k.open(names[0], bootstrap)
	for _, name := range names[1:] {
		k.open(name, joining(k.get(names[0]).address()))
	}
	k.voting(len(names))
}

// voting waits until so many nodes vote in each group.
func (k *shardKit) voting(nodes int) {
	k.t.Helper()
	k.wait(fmt.Sprint(nodes, " voters of each group"), func() bool {
		for _, n := range k.live() {
			v := n.node.View()
			if !v.Healthy || len(v.Shards) != k.shards {
				return false
			}
			for _, sh := range append([]cluster.ShardView{v.Meta}, v.Shards...) {
				votes := 0
				for _, r := range sh.Replicas {
					if r.Votes {
						votes++
					}
				}
				if sh.Leader == "" || votes != nodes {
					return false
				}
			}
		}
		return true
	})
}

// led counts the shards that each node leads, in the order of the names given; nobody else may lead one.
func (k *shardKit) led(names ...string) (counts []int) {
	all := map[string]int{}
	for _, sh := range k.live()[0].node.View().Shards {
		all[sh.Leader]++
	}
	for _, name := range names {
		counts = append(counts, all[k.get(name).id()])
	}
	return counts
}

// write writes a word to a shard, at whoever leads it.
func (k *shardKit) write(shard int, word string) {
	k.t.Helper()
	k.wait("a leader of shard "+fmt.Sprint(shard), func() bool {
		for _, n := range k.live() {
			if k.toys[n.name][shard].Write(word) == nil {
				return true
			}
		}
		return false
	})
}

// TestShardsAreSpread: nodes that join learn how many shards there are, leaders are spread without haste, and again after a restart.
func TestShardsAreSpread(t *testing.T) {
	in(t, func(base *nodeKit) {
		k := newShardKit(base, 3)
		k.start("a", "b", "c")
		if got := k.led("a"); got[0] != 3 {
			t.Errorf("a leads %d shards at first", got[0])
		}
		began := time.Now()
		k.wait("leaders to be spread", func() bool { return slices.Equal(k.led("a", "b", "c"), []int{1, 1, 1}) })
		if d := time.Since(began); d < 5*time.Second {
			t.Errorf("leaderships were spread after %v", d)
		}
		for shard := range 3 {
			k.write(shard, fmt.Sprintf("word%d", shard))
		}
		slots := 0
		for i, sh := range k.get("b").node.View().Shards {
			if len(sh.Slots) != 1 || sh.Slots[0].From != slots || int(sh.Group) != i+1 {
				t.Errorf("shard %d is group %d and has the slots %v", i, sh.Group, sh.Slots)
			}
			slots = sh.Slots[0].To + 1
		}
		if slots != 16384 {
			t.Errorf("%d slots", slots)
		}
		k.get("b").stop()
		k.wait("b's shard to be led", func() bool { return slices.Equal(k.led("a"), []int{2}) || slices.Equal(k.led("c"), []int{2}) })
		k.get("a").crash()
		k.open("b", nil)
		k.open("a", nil)
		k.voting(3)
		k.wait("leaders to be spread again", func() bool { return slices.Equal(k.led("a", "b", "c"), []int{1, 1, 1}) })
		for shard := range 3 {
			k.write(shard, "again")
			k.wait("equal replicas", func() bool {
				for _, name := range []string{"a", "b", "c"} {
					if !slices.Equal(k.toys[name][shard].Words(), []string{fmt.Sprintf("word%d", shard), "again"}) {
						return false
					}
				}
				return true
			})
		}
	})
}

// TestRetireSpreads: what a node that stops has led goes to all others, at once.
func TestRetireSpreads(t *testing.T) {
	in(t, func(base *nodeKit) {
		k := newShardKit(base, 4)
		k.start("a", "b", "c")
		began := time.Now()
		k.get("a").stop()
		if d := time.Since(began); d > 2*time.Second {
			t.Errorf("handing over four leaderships took %v", d)
		}
		k.wait("two leaders of two shards", func() bool { return slices.Equal(k.led("b", "c"), []int{2, 2}) })
	})
}

// TestRebalanceAtOnce: who asks for it need not wait.
func TestRebalanceAtOnce(t *testing.T) {
	in(t, func(base *nodeKit) {
		k := newShardKit(base, 6)
		k.start("a", "b", "c")
		began := time.Now()
		k.must(k.get("c").node.Rebalance(within(time.Minute)))
		k.wait("leaders to be spread", func() bool { return slices.Equal(k.led("a", "b", "c"), []int{2, 2, 2}) })
		if d := time.Since(began); d > 8*time.Second { // of the test's time: nobody waited for it to be due
			t.Errorf("it took %v", d)
		}
		k.must(k.get("a").node.Drain(within(time.Minute), k.get("c").id()))
		k.wait("c to lead nothing", func() bool { return slices.Equal(k.led("a", "b", "c"), []int{3, 3, 0}) })
	})
}

// TestOneShardStays: with one shard nobody moves its leadership.
func TestOneShardStays(t *testing.T) {
	in(t, func(base *nodeKit) {
		k := newShardKit(base, 1)
		k.start("a", "b", "c")
		term := k.get("a").node.View().Shards[0].Term
		<-time.After(time.Minute)
		if v := k.get("a").node.View(); v.Shards[0].Leader != k.get("a").id() || v.Shards[0].Term != term {
			t.Errorf("after a minute the leader is %s in term %d, it was a in %d", v.Shards[0].Leader, v.Shards[0].Term, term)
		}
	})
}
