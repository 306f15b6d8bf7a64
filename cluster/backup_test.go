package cluster_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/grouptest"
	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/journal"
)

// exportFile is the file of an export (aof.File), read as a client does.
type exportFile struct {
	aof.File // what a reader does not call
	t        *testing.T
	node     *cluster.Node
	export   cluster.Export
}

func (f *exportFile) ReadAt(p []byte, off int64) (int, error) {
	n := 0
	for n < len(p) {
		b, err := f.node.ReadExport(f.export.ID, off+int64(n), int64(min(len(p)-n, 1000)))
		if err != nil {
			return n, err
		}
		if len(b) == 0 {
			return n, io.ErrUnexpectedEOF
		}
		n += copy(p[n:], b)
	}
	return n, nil
}

func (f *exportFile) Size() (int64, error) { return f.export.Bytes, nil }

func (f *exportFile) Close() error {
	f.node.EndExport(f.export.ID)
	return nil
}

// export reads the state of the shard from a node that runs.
func (n *kitNode) export() (cluster.Backup, []byte) {
	n.kit.t.Helper()
	e, err := n.node.Export(context.Background(), 1)
	n.kit.must(err)
	r, err := aof.ReadSnapshot(&exportFile{t: n.kit.t, node: n.node, export: e}, e.Name)
	n.kit.must(err)
	defer func() { n.kit.must(r.Close()) }()
	shard, err := cluster.ReadShardSnapshot(r)
	n.kit.must(err)
	state, err := io.ReadAll(r)
	n.kit.must(err)
	if shard.Index != e.Shard.Index || shard.Bytes != int64(len(state)) {
		n.kit.t.Errorf("the snapshot says %+v, the node %+v, and there are %d bytes", shard, e.Shard, len(state))
	}
	e.Shard.Bytes = shard.Bytes
	return cluster.Backup{Cluster: e.Cluster, Shards: []cluster.BackupShard{e.Shard}}, state
}

// TestBackupAndRestore exports from a follower what the leader has answered, and begins a new cluster with it.
func TestBackupAndRestore(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		k := newNodeKit(t)
		defer k.close()
		k.start("a", "b", "c")
		a := k.leader()
		for _, word := range strings.Fields("so it goes") {
			k.must(a.toy.Write(word))
		}
		var follower *kitNode
		for _, n := range k.live() {
			if n != a {
				follower = n
			}
		}
		b, state := follower.export()
		k.must(a.toy.Write("later"))
		if again, state := a.export(); again.Shards[0].Index <= b.Shards[0].Index || !bytes.Contains(state, []byte("later")) {
			t.Errorf("a second backup has %+v, %q", again, state)
		}

		// The new cluster has the words up to the backup, another id, and takes nodes of its own.
		fresh := &nodeKit{t: t, net: k.net, nodes: map[string]*kitNode{}}
		defer fresh.close()
		identity, err := cluster.Restore(fresh.get("x").fs, "/data", &b, func(_ int, w io.Writer) error {
			_, err := w.Write(state)
			return err
		})
		k.must(err)
		if identity.ClusterID == b.Cluster || identity.ClusterID != identity.NodeID {
			t.Errorf("the new cluster is %+v, the old one %s", identity, b.Cluster)
		}
		fresh.must(fresh.get("x").open(context.Background(), nil))
		fresh.must(fresh.get("y").open(context.Background(), joining("x:7000")))
		fresh.must(fresh.get("z").open(context.Background(), joining("x:7000")))
		fresh.voters("x", "y", "z")
		fresh.must(fresh.leader().toy.Write("anew"))
		if words, want := fresh.same(), strings.Fields("so it goes anew"); !slices.Equal(words, want) {
			t.Errorf("restored %q, want %q", words, want)
		}
		// It survives a restart, and a node of the old cluster is none of this one.
		fresh.get("x").stop()
		fresh.must(fresh.get("x").open(context.Background(), nil))
		fresh.voters("x", "y", "z")
		follower.stop()
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		if err := follower.open(ctx, joining("x:7000")); err != nil {
			t.Errorf("the node of the old cluster starts no more: %v", err)
		}
		if v := fresh.get("x").node.View(); v.Find(follower.id()) != nil {
			t.Error("a node of the old cluster is a member of the new one")
		}
	})
}

func TestRestoreRefuses(t *testing.T) {
	b := &cluster.Backup{Cluster: "c", Shards: []cluster.BackupShard{{Group: 1, Slots: []facts.SlotRange{{From: 0, To: 16383}}, Index: 3, Bytes: 1}}}
	write := func(_ int, w io.Writer) error { _, err := w.Write([]byte("x")); return err }
	fs := crashfs.New()
	if _, err := cluster.Restore(fs, "/data", b, write); err != nil {
		t.Fatal(err)
	}
	if _, err := cluster.Restore(fs, "/data", b, write); err == nil || !strings.Contains(err.Error(), "an empty directory, or none, is needed") {
		t.Errorf("restored over a node's directory: %v", err)
	}
	// A backup that ends too early leaves nothing that starts.
	broken := errors.New("broken")
	fs = crashfs.New()
	if _, err := cluster.Restore(fs, "/data", b, func(int, io.Writer) error { return broken }); !errors.Is(err, broken) {
		t.Errorf("the error is %v", err)
	}
	if _, err := store.LoadIdentity(fs, "/data"); err == nil || errors.Is(err, store.ErrNoIdentity) {
		t.Errorf("half of a backup can be started: %v", err)
	}
	two := *b
	two.Shards = []cluster.BackupShard{{Group: 1, Slots: []facts.SlotRange{{From: 0, To: 1}}, Bytes: 1}, {Group: 2, Slots: []facts.SlotRange{{From: 2, To: 16383}}, Bytes: 1}}
	if _, err := cluster.Restore(crashfs.New(), "/data", &two, write); err == nil || !strings.Contains(err.Error(), "a cluster of 2 has group 1 with slots [{0 8191}] there") {
		t.Errorf("two shards of other slots than a new cluster has: %v", err)
	}
	two.Shards[0].Slots[0].To, two.Shards[1].Slots[0].From = 8191, 8192
	fs = crashfs.New()
	if identity, err := cluster.Restore(fs, "/data", &two, write); err != nil || identity.Shards != 2 {
		t.Errorf("two shards: %+v, %v", identity, err)
	}
	if identity, err := store.LoadIdentity(fs, "/data"); err != nil || identity.Shards != 2 {
		t.Errorf("two shards, read again: %+v, %v", identity, err)
	}
}

// TestExports: what nobody reads is given up, and what is open bounded.
func TestExports(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		k := newNodeKit(t)
		defer k.close()
		k.start("a")
		n := k.get("a").node
		k.must(k.leader().toy.Write("x"))
		var all []cluster.Export
		for range 4 {
			e, err := n.Export(context.Background(), 1)
			k.must(err)
			all = append(all, e)
		}
		k.must(k.leader().toy.Write("y"))
		before := snapshots(t, k.get("a"))
		if _, err := n.Export(context.Background(), 1); err == nil || !strings.Contains(err.Error(), "4 backups are being read") {
			t.Errorf("a fifth: %v", err)
		}
		if after := snapshots(t, k.get("a")); !slices.Equal(before, after) {
			t.Errorf("refused, but a snapshot was written: %q, before %q", after, before)
		}
		n.EndExport(all[0].ID)
		for _, bad := range []struct{ offset, count int64 }{{-1, 1}, {0, 0}, {0, 1<<20 + 1}} {
			if _, err := n.ReadExport(all[1].ID, bad.offset, bad.count); err == nil {
				t.Errorf("read %+v", bad)
			}
		}
		if b, err := n.ReadExport(all[1].ID, all[1].Bytes, 10); err != nil || len(b) != 0 {
			t.Errorf("behind the end there is %q, %v", b, err)
		}
		<-time.After(40 * time.Second) // of the test's time
		if _, err := n.ReadExport(all[1].ID, 0, 10); err != nil {
			t.Error(err)
		}
		<-time.After(40 * time.Second)
		for i, e := range all {
			if _, err := n.ReadExport(e.ID, 0, 10); (err == nil) != (i == 1) {
				t.Errorf("export %d: %v", i, err)
			}
		}
		if _, err := n.Export(context.Background(), 7); err == nil {
			t.Error("exported a group that is not there")
		}
	})
}

// snapshots are the names in the directory of the shard.
func snapshots(t *testing.T, n *kitNode) (names []string) {
	t.Helper()
	entries, err := n.fs.ReadDir("/data/group-1")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		names = append(names, e.Name)
	}
	return names
}

// TestExportsOfShards: a backup has an export of each shard, and all of them may be of one node.
func TestExportsOfShards(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		k := newNodeKit(t)
		defer k.close()
		k.must(k.get("a").open(context.Background(), func(o *cluster.NodeOptions) {
			bootstrap(o)
			toys := []*grouptest.Host{grouptest.NewHost(), grouptest.NewHost()}
			o.Shards = len(toys)
			o.Hosts = func(int) []journal.Host { return []journal.Host{toys[0], toys[1]} }
			o.Settled = func() { toys[0].Wake(); toys[1].Wake() }
		}))
		<-time.After(10 * time.Second) // of the test's time: an election
		for range 4 {
			for _, group := range []uint16{1, 2} {
				if _, err := k.get("a").node.Export(context.Background(), group); err != nil {
					t.Fatal(err)
				}
			}
		}
		if _, err := k.get("a").node.Export(context.Background(), 1); err == nil || !strings.Contains(err.Error(), "4 backups are being read") {
			t.Errorf("a fifth: %v", err)
		}
	})
}

func TestBackupFormat(t *testing.T) {
	b := &cluster.Backup{Cluster: "c", Shards: []cluster.BackupShard{
		{Group: 1, Slots: []facts.SlotRange{{From: 0, To: 8191}}, Index: 9, Term: 2, Bytes: 5},
		{Group: 2, Slots: []facts.SlotRange{{From: 8192, To: 16383}}, Index: 7, Term: 3, Bytes: 6},
	}}
	var out bytes.Buffer
	if _, err := b.WriteTo(&out); err != nil {
		t.Fatal(err)
	}
	want := "STREAMDK\x01\x00\x00\x00\xae\x00\x00\x00" +
		`{"cluster":"c","shards":[{"group":1,"slots":[{"from":0,"to":8191}],"index":9,"term":2,"bytes":5},` +
		`{"group":2,"slots":[{"from":8192,"to":16383}],"index":7,"term":3,"bytes":6}]}`
	if out.String() != want {
		t.Errorf("written %q, want %q", out.String(), want)
	}
	got, err := cluster.ReadBackup(bytes.NewReader(out.Bytes()))
	if err != nil || got.Cluster != "c" || len(got.Shards) != 2 || got.Shards[1].Bytes != 6 {
		t.Errorf("read %+v, %v", got, err)
	}
	for i := range 16 {
		bad := bytes.Clone(out.Bytes())
		bad[i] ^= 0x40
		if _, err := cluster.ReadBackup(bytes.NewReader(bad)); err == nil {
			t.Errorf("a flip of byte %d goes unseen", i)
		}
	}
	for name, change := range map[string]func(b *cluster.Backup){
		"nothing": func(b *cluster.Backup) { b.Shards = nil },
		"members": func(b *cluster.Backup) { b.Shards[0].Group = 0 },
		"twice":   func(b *cluster.Backup) { b.Shards[1].Group = 1 },
		"overlap": func(b *cluster.Backup) { b.Shards[1].Slots[0].From = 8191 },
		"outside": func(b *cluster.Backup) { b.Shards[1].Slots[0].To = 16384 },
		"empty":   func(b *cluster.Backup) { b.Shards[1].Bytes = 0 },
	} {
		bad, _ := cluster.ReadBackup(bytes.NewReader(out.Bytes()))
		change(bad)
		if _, err := bad.WriteTo(io.Discard); err == nil {
			t.Errorf("%s: written", name)
		}
	}
}
