package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/stream"
	"github.com/streamd/streamd/tests/suite"
)

// The stream of these tests keeps keptEntries. Two of them outlast an absence.
const keptEntries, lastingEntries = 8, 2

// turnOver replaces most entries, and drops the log.
func (b *backlog) turnOver() {
	b.add(keptEntries - lastingEntries)
	b.must(fmt.Sprint("XTRIM s MAXLEN ", keptEntries))
	b.dropLog()
}

// withAbsentNode runs a test in which the node `one` is down. Its disk has room for the leader's
// bundles, but not beside its own.
func withAbsentNode(t *testing.T, test func(b *backlog, leader, one, other *node)) {
	withBacklog(t, keptEntries, func(b *backlog, leader, one, other *node) {
		// Otherwise the meta group has no majority once another node is down.
		b.until("all nodes vote in the meta group", func() bool { return one.metaVoters() == len(b.nodes) })
		b.stopBehind(one)
		one.maxBundles.Store(keptEntries + 2)
		b.turnOver()
		test(b, leader, one, other)
	})
}

// stopBehind stops a node, and lets the leader make the request that waits for its return. A later
// request could bring all entries that the node misses, and then it would need no snapshot.
func (b *backlog) stopBehind(n *node) {
	n.stop()
	b.Leader().life().group.Raft().Barrier(0)
	<-time.After(time.Second)
}

// metaVoters counts the voters of the meta group, as far as the node knows.
func (n *node) metaVoters() (voters int) {
	meta := n.life().member.Group(store.MembersGroup).Raft()
	for _, server := range meta.GetConfiguration().Configuration().Servers {
		if server.Suffrage == raft.Voter {
			voters++
		}
	}
	return voters
}

// awaits reports whether the node's directory says that it awaits a snapshot.
func (n *node) awaits() bool {
	released, _ := store.Released(n.fs, dataDir, store.FirstShard)
	_, awaited, _ := store.Moved.Load(n.fs, dataDir, store.FirstShard)
	return released && len(awaited) > 0
}

func (b *backlog) caughtUp(n *node) {
	b.t.Helper()
	b.agree(n)
	b.reads(n, b.added-keptEntries+1)
	if stats := n.life().bundles.Stats(); stats.Damaged+stats.Healed > 0 || n.awaits() {
		b.t.Fatalf("awaits a snapshot: %v; bundles: %+v", n.awaits(), stats)
	}
}

// upAwaiting starts a node whose disk stays full, and waits until it has deleted its old bundles.
func (b *backlog) upAwaiting(n *node) {
	b.t.Helper()
	n.maxBundles.Store(1)
	b.up(n)
	b.until("the old bundles are gone", func() bool { return n.awaits() && len(n.bundleFiles()) == lastingEntries })
}

// keepsFiles checks that a node still has the files after half a minute.
func (b *backlog) keepsFiles(n *node, paths []string) {
	b.t.Helper()
	<-time.After(30 * time.Second)
	for _, path := range paths {
		if !slices.Contains(n.bundleFiles(), path) {
			b.t.Fatalf("%s has deleted %s", n.name, path)
		}
	}
}

func TestObsoleteBundlesMakeRoom(t *testing.T) {
	withAbsentNode(t, func(b *backlog, _, one, other *node) {
		other.down(nil) // the leader needs the returning node
		b.up(one)
		b.until("the node awaits a snapshot", one.awaits)
		b.caughtUp(one)
	})
}

func TestObsoleteBundlesStayWhileThereIsRoom(t *testing.T) {
	withAbsentNode(t, func(b *backlog, _, one, _ *node) {
		one.maxBundles.Store(0)
		one.failBundles(crashfs.Create, syscall.EIO)
		old := one.bundleFiles()
		b.up(one)
		b.keepsFiles(one, old)
	})
}

func TestObsoleteBundlesStayWithoutTheNote(t *testing.T) {
	withAbsentNode(t, func(b *backlog, _, one, _ *node) {
		one.fs.SetHook(func(op crashfs.Op) error {
			if op.Kind == crashfs.Create && strings.HasPrefix(op.Name, string(store.Moved)) {
				return syscall.ENOSPC
			}
			return nil
		})
		old := one.bundleFiles()
		b.up(one)
		b.keepsFiles(one, old)
		one.fs.SetHook(nil)
		b.caughtUp(one)
	})
}

// The leader's snapshot names no bundles, so only its own file can lack room.
func TestObsoleteBundlesMakeRoomForTheSnapshot(t *testing.T) {
	withAbsentNode(t, func(b *backlog, _, one, _ *node) {
		b.must("DEL s")
		b.must("SETRANGE large 3000000 x")
		b.snapshot()
		var deleted atomic.Bool
		one.fs.SetHook(func(op crashfs.Op) error {
			if op.Kind == crashfs.Remove && strings.HasSuffix(op.Name, ".bundle") {
				deleted.Store(true)
			}
			if op.Kind == crashfs.Write && strings.Contains(op.Name, ".snap") && op.Len > 4096 && !deleted.Load() {
				return syscall.ENOSPC
			}
			return nil
		})
		b.up(one)
		b.agree(one)
	})
}

func TestObsoleteReplicaVotesButDoesNotServe(t *testing.T) {
	withAbsentNode(t, func(b *backlog, leader, one, other *node) {
		before := b.sound(one).Groups[store.FirstShard]
		b.upAwaiting(one)
		for range 2 {
			<-time.After(10 * time.Second)
			v, _, err := b.Reader(slices.Index(b.nodes, one)).Do(context.Background(), "XLEN", "s")
			if p := one.life(); err == nil && v.Err() == nil || p.group.Applied() > 0 || p.bundles.Stats().Damaged > 0 {
				b.t.Fatalf("XLEN: %v; applied: %d; bundles: %+v", v, p.group.Applied(), p.bundles.Stats())
			}
			one.down(rand.New(rand.NewPCG(1, 1)))
			after := b.sound(one).Groups[store.FirstShard]
			after.Last = min(after.Last, before.Last) // a request of the leader may have waited for it
			if after != before {
				b.t.Fatalf("the node had %+v, and has %+v", before, after)
			}
			b.up(one)
		}
		b.turnOver() // the awaited snapshot is gone
		leader.down(nil)
		one.maxBundles.Store(keptEntries + 2)
		b.caughtUp(one)
		b.caughtUp(other)
	})
}

// The next leader has the whole log, so its Raft sends entries and no snapshot.
func TestObsoleteReplicaGetsALeaderWithALongerLog(t *testing.T) {
	withBacklog(t, keptEntries, func(b *backlog, leader, one, other *node) {
		b.stopBehind(one)
		other.fs.SetHook(func(op crashfs.Op) error {
			if op.Kind == crashfs.Write && strings.Contains(op.Name, ".snap") {
				return syscall.ENOSPC
			}
			return nil
		})
		b.add(keptEntries - lastingEntries)
		b.must(fmt.Sprint("XTRIM s MAXLEN ", keptEntries))
		b.dropLogOf(leader.life().group, "drops")
		b.upAwaiting(one)
		leader.down(nil)
		b.must("DEL drops") // the awaiting replica confirms it
		b.salvagePrefers(leader, one)
		other.fs.SetHook(nil)
		one.maxBundles.Store(keptEntries + 2)
		b.caughtUp(one)
	})
}

// salvagePrefers checks that a salvage takes the replica of whole, although partial is newer.
func (b *backlog) salvagePrefers(whole, partial *node) {
	b.t.Helper()
	both := crashfs.New()
	copyTree(whole.fs, dataDir, both, "/whole")
	copyTree(partial.fs.Fork(), dataDir, both, "/partial")
	found, err := cluster.OpenSalvage(both, "/partial", "/whole")
	if err != nil {
		b.t.Fatal(err)
	}
	defer func() { _ = found.Close() }()
	if c := found.Shards[0].Copies; c[0].Dir != "/whole" || c[0].Index >= c[1].Index {
		b.t.Fatalf("the copies are %+v", c)
	}
}

// copyTree copies a directory. Its reader finds what an error has left out.
func copyTree(from *crashfs.FS, source string, to *crashfs.FS, target string) {
	_ = to.MkdirAll(target)
	entries, _ := from.ReadDir(source)
	for _, e := range entries {
		if e.Dir {
			copyTree(from, filepath.Join(source, e.Name), to, filepath.Join(target, e.Name))
		} else {
			to.WriteFile(filepath.Join(target, e.Name), from.ReadFile(filepath.Join(source, e.Name)))
		}
	}
}

// dropLogOf makes only the leader of a shard drop its log. The key belongs to that shard.
func (b *backlog) dropLogOf(leader *group.Group, key string) {
	for range group.TrailEntries {
		leader.Raft().Barrier(0)
	}
	b.must("INCR " + key)
	b.until("the leader has a snapshot", func() bool { return leader.Snapshot() == nil })
}

func TestObsoleteBundlesStayForABackup(t *testing.T) {
	withAbsentNode(t, func(b *backlog, _, one, _ *node) {
		old := one.bundleFiles()
		var names []bundles.Name
		for _, path := range old {
			name, _ := stream.ParseBundleName(strings.TrimSuffix(filepath.Base(path), ".bundle"))
			names = append(names, name)
		}
		b.up(one)
		endBackup := one.life().bundles.Hold(names)
		b.until("the node awaits a snapshot", one.awaits)
		b.keepsFiles(one, old)
		if _, _, err := one.life().member.OpenExport(context.Background(), store.FirstShard); err == nil {
			b.t.Error("the node begins another backup")
		}
		endBackup()
		b.caughtUp(one)
	})
}

func TestObsoleteBundlesStayForADamagedPeer(t *testing.T) {
	withAbsentNode(t, func(b *backlog, _, one, other *node) {
		other.failBundles(crashfs.Create, syscall.EIO)
		other.flip(b.fileOf(b.added))
		b.must("XREADGROUP GROUP g c STREAMS s >")
		b.must(fmt.Sprintf("XDEL s %d-0", b.added))
		b.untilLacks(other)
		b.add(1)
		old := one.bundleFiles()
		// Parallel fetches overshoot the limit, so any room could be enough for this snapshot.
		room := one.maxBundles.Swap(keptEntries)
		b.up(one)
		b.keepsFiles(one, old)
		one.maxBundles.Store(room)
		other.fs.SetHook(nil)
		b.agree()
	})
}

func TestObsoleteReplicaMovesAway(t *testing.T) {
	withAbsentNode(t, func(b *backlog, leader, one, _ *node) {
		b.upAwaiting(one)
		b.join()
		<-time.After(time.Second)
		b.until("the node is drained", func() bool {
			return leader.life().member.Drain(context.Background(), one.life().member.ID()) == nil
		})
		b.until("the shard is gone", func() bool { return len(one.bundleFiles()) == 0 && !one.awaits() })
	})
}

// One shard needs the room that the other has to free.
func TestObsoleteBundlesOfSeveralShards(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		c := newCluster(t, 1, 3, 2, true)
		defer c.Close()
		b := &backlog{Cluster: c, t: t, client: c.Client()}
		one, keys := c.nodes[2], []string{"{b}", "{a}"}
		shard := func(n *node, at int) *group.Group { return n.life().member.Group(uint16(store.FirstShard + at)) }
		replace := func(entries ...int) {
			for at, key := range keys {
				for range entries[at] {
					b.added++
					b.must(fmt.Sprintf("XADD %s MAXLEN %d * f %s", key, entries[at], payload(b.added)))
				}
				b.must("XLEN " + key)
			}
		}
		agree := func() {
			reader := b.Reader(2)
			for _, key := range keys {
				want := fmt.Sprint(b.must("XRANGE " + key + " - +"))
				b.until("the node has "+key, func() bool {
					got, _, _ := reader.Do(context.Background(), "XRANGE", key, "-", "+")
					return fmt.Sprint(got) == want
				})
			}
		}
		replace(1, 9)
		agree()
		for at := range keys {
			b.until("the node has a snapshot", func() bool { return shard(one, at).Snapshot() == nil })
		}
		one.stop()
		one.maxBundles.Store(9) // the larger shard alone fills the disk
		replace(7, 2)
		for at, key := range keys {
			for _, n := range c.nodes[:2] {
				if shard(n, at).Leads() {
					b.dropLogOf(shard(n, at), key+"drops")
				}
			}
		}
		b.up(one)
		agree()
	})
}

// The power of the returning node, or of its leader, is cut at each operation of the former's disk.
func TestObsoleteBundlesAndPowerCuts(t *testing.T) {
	withAbsentNode(t, func(b *backlog, _, one, _ *node) {
		before := one.fs
		for at, reached := 1, true; reached; at += suite.Scale(9, 11, 1) {
			one.fs = before.Fork()
			reached = b.returnWithFault(one, at, nil)
			b.caughtUp(one)
			one.down(nil)

			one.fs = before.Fork()
			b.returnWithoutLeader(one, at)
			one.down(nil)
		}
	})
}

// returnWithoutLeader starts a node, and cuts the leader's power at the node's disk operation with
// the number at. The leader returns when the node has caught up.
func (b *backlog) returnWithoutLeader(n *node, at int) {
	leader := b.Leader()
	var ops atomic.Int64
	n.fs.SetHook(func(op crashfs.Op) error {
		if op.Kind != crashfs.Read && ops.Add(1) == int64(at) {
			b.NewNemesis(1).isolate(leader)
		}
		return nil
	})
	b.up(n)
	b.until("the operation is reached", func() bool { return ops.Load() >= int64(at) || b.level(n) })
	n.fs.SetHook(nil)
	leader.down(rand.New(rand.NewPCG(uint64(at), 2)))
	b.net.HealAll()
	b.caughtUp(n)
	b.up(leader)
	b.agree()
}
