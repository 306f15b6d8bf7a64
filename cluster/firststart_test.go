package cluster_test

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/tests/suite"
)

// A crash may come at any time during the first start of a node. The next start completes what the
// first one began.

// crash is what the disks of all nodes hold when all nodes end at the same time, as processes that
// are killed or as machines without power.
type crash struct {
	at    crashfs.Op
	disks map[string]*crashfs.FS
}

// crashes records, before each operation on the disk of node `of`, what the disks would hold if all
// nodes ended there. The kinds of crash take turns.
func (k *nodeKit) crashes(of string, others ...string) (list *[]crash) {
	list = &[]crash{}
	var mu sync.Mutex // the goroutines of a node use its disk at the same time
	k.get(of).fs.SetHook(func(op crashfs.Op) error {
		if op.Kind == crashfs.Read {
			return nil
		}
		disks := map[string]*crashfs.FS{}
		// The disk of node `of` is copied last: the other nodes cannot have heard of anything that
		// this copy lacks.
		for _, name := range append(others, of) {
			switch fs := k.get(name).fs; op.N % 3 {
			case 0:
				disks[name] = fs.Fork()
			case 1:
				disks[name] = fs.Branch(nil)
			default:
				disks[name] = fs.Branch(rand.New(rand.NewPCG(uint64(op.N), 1)))
			}
		}
		mu.Lock()
		*list = append(*list, crash{op, disks})
		mu.Unlock()
		return nil
	})
	return list
}

// after starts the nodes from the disks that a crash left, in the same way as before, and checks
// that all nodes form a cluster that takes writes.
func (c *crash) after(t *testing.T, begin map[string]func(*cluster.NodeOptions), want ...string) {
	t.Helper()
	k := newNodeKit(t)
	defer k.close()
	var names []string
	for name, fs := range c.disks {
		k.get(name).fs = fs
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		if err := k.get(name).open(context.Background(), begin[name]); err != nil {
			t.Fatalf("after a crash before %s: node %s: %v", c.at, name, err)
		}
	}
	k.wait("the voters "+strings.Join(names, ", ")+" after a crash before "+c.at.String(), func() bool {
		for _, n := range k.live() {
			v := n.node.View()
			if !v.Healthy || len(v.Shards) != 1 || len(v.Shards[0].Replicas) != len(names) || !v.Shards[0].Replicas[len(names)-1].Votes {
				return false
			}
		}
		return true
	})
	k.must(k.leader().toy.Write("more"))
	if got := k.same(); !slices.Equal(got, append(want, "more")) {
		t.Fatalf("after a crash before %s the state is %q", c.at, got)
	}
}

// some returns all crashes, or in a quick run every fourth.
func some(list []crash) (few []crash) {
	for i := 0; i < len(list); i += suite.Scale(4, 7, 1) {
		few = append(few, list[i])
	}
	return few
}

func TestCrashInFirstStart(t *testing.T) {
	alone := map[string]func(*cluster.NodeOptions){"a": bootstrap}
	t.Run("bootstrap", func(t *testing.T) {
		nettest.Bubble(t, func(t *testing.T) {
			k := newNodeKit(t)
			list := k.crashes("a")
			k.start("a")
			k.close()
			for _, c := range some(*list) {
				c.after(t, alone)
			}
			t.Logf("%d crashes", len(*list))
		})
	})
	t.Run("join", func(t *testing.T) {
		nettest.Bubble(t, func(t *testing.T) {
			k := newNodeKit(t)
			k.start("a")
			list := k.crashes("b", "a")
			k.must(k.get("b").open(context.Background(), joining("a:7000")))
			k.wait("its vote", func() bool {
				sh := k.get("b").node.View().Shard(1)
				return sh != nil && len(sh.Replicas) == 2 && sh.Replicas[0].Votes && sh.Replicas[1].Votes
			})
			k.close()
			for _, c := range some(*list) {
				c.after(t, map[string]func(*cluster.NodeOptions){"a": bootstrap, "b": joining("a:7000")})
			}
			t.Logf("%d crashes", len(*list))
		})
	})
	t.Run("restore", func(t *testing.T) {
		nettest.Bubble(t, func(t *testing.T) {
			k := newNodeKit(t)
			list := k.crashes("a")
			backup := &cluster.Backup{Shards: []cluster.BackupShard{{Group: 1, Slots: []facts.SlotRange{{From: 0, To: 16383}}, Bytes: 7}}}
			_, err := cluster.Restore(k.get("a").fs, "/data", backup, func(_ int, w io.Writer) error {
				_, err := io.WriteString(w, "one two")
				return err
			})
			k.must(err)
			restored := len(*list)
			k.must(k.get("a").open(context.Background(), nil))
			k.voters("a")
			k.close()
			for i, c := range *list {
				if i < restored && !whole(t, c.disks["a"]) {
					continue // a start refuses this: the backup has to be restored again
				}
				c.after(t, nil, "one", "two")
			}
			t.Logf("%d crashes, %d of them while the backup was restored", len(*list), restored)
		})
	})
}

// whole reports whether a directory is accepted as the data directory of a node.
func whole(t *testing.T, fs aof.FS) bool {
	_, err := store.LoadIdentity(fs, "/data")
	damage := (*aof.DamageError)(nil)
	if err != nil && !errors.Is(err, store.ErrNoIdentity) && !errors.As(err, &damage) {
		t.Error(err)
	}
	return err == nil
}
