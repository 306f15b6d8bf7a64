package simulation

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/executortest"
	"github.com/streamd/streamd/tests/suite"
)

// image is a snapshot of a shard's group as a leader sends it.
type image struct {
	meta   raft.SnapshotMeta
	body   []byte
	digest [20]byte
}

func (p *process) digest() [20]byte {
	p.ex.Lock()
	defer p.ex.Unlock()
	return p.node.Machine.Digest()
}

// images are two of one shard, the second of a later state.
func images(t *testing.T) (first, second image) {
	t.Helper()
	c := New(t, 24, 1, 1)
	defer c.Close()
	a := &audit{c: c}
	n := c.Leader()
	for _, text := range []string{"XADD s 1-1 f v", "XGROUP CREATE s g 0", "XADD s 2-1 f v", "XREADGROUP GROUP g c COUNT 1 STREAMS s >", "SET k v PX 100000000"} {
		a.ask(n, "", strings.Fields(text)...)
	}
	first = n.image(t)
	for _, text := range []string{"XADD s IDMP p 1 * f w", "XREADGROUP GROUP g d COUNT 1 STREAMS s >", "SET k w", "DEL k", "SET l w"} {
		a.ask(n, "", strings.Fields(text)...)
	}
	second = n.image(t)
	if first.digest == second.digest || first.meta.Index >= second.meta.Index {
		t.Fatalf("%+v and %+v", first.meta, second.meta)
	}
	return first, second
}

// image has a node write a snapshot and reads it.
func (n *node) image(t *testing.T) (i image) {
	t.Helper()
	p := n.life()
	if err := p.group.Snapshot(); err != nil {
		t.Fatal(err)
	}
	s, err := store.OpenSnapshots(n.fs.Fork(), store.GroupDir(dataDir, 1), func(error) {})
	if err != nil {
		t.Fatal(err)
	}
	list, err := s.List()
	if err != nil || len(list) != 1 {
		t.Fatal(list, err)
	}
	meta, r, err := s.Open(list[0].ID)
	if err != nil {
		t.Fatal(err)
	}
	i.meta, i.digest = *meta, p.digest()
	i.body, err = io.ReadAll(r)
	if err = errors.Join(err, r.Close()); err != nil {
		t.Fatal(err)
	}
	return i
}

// install is a leader, a, without a Raft, and a follower, b, with everything. Nothing happens by itself.
type install struct {
	t      *testing.T
	nw     *nettest.Network
	leader *peer.Net
	group  *peer.Transport
}

const installTerm = 50

func newInstall(t *testing.T) *install {
	k := &install{t: t, nw: nettest.New(1)}
	var err error
	if k.leader, err = k.open("a"); err != nil {
		t.Fatal(err)
	}
	k.group = k.leader.NewTransport(1)
	return k
}

// open opens the connections of one of the two.
func (k *install) open(name string) (*peer.Net, error) {
	h := k.nw.Host(name)
	l, err := h.Listen("7000")
	if err != nil {
		return nil, err
	}
	n, err := peer.NewNet(peer.Options{
		NodeID: name, ClusterID: "test", Listener: l,
		Dial:    func(ctx context.Context, at string) (net.Conn, error) { return h.Dial(ctx, at) },
		Resolve: func(id raft.ServerID) (string, bool) { return string(id) + ":7000", true },
	})
	if err == nil {
		go func() { _ = n.Serve() }() // ends with Close
	}
	return n, err
}

// follower is one life of b.
type follower struct {
	k     *install
	fs    *crashfs.FS
	net   *peer.Net
	logs  *store.NodeLog
	group *group.Group
	ex    *executor.Executor
	node  *session.Node
	fatal atomic.Pointer[error]
}

// follower opens b on files.
func (k *install) follower(fs *crashfs.FS) (f *follower, err error) {
	f = &follower{k: k, fs: fs}
	defer func() {
		if err != nil {
			f.close()
		}
	}()
	st, _, err := settings.Load("", nil, nil)
	if err != nil {
		return f, err
	}
	m := machine.New(1)
	m.IndexSlots()
	f.node = session.NewNode(m, st)
	f.ex = executortest.New(executor.Options{
		Node: f.node, Replicated: true,
	})
	die := func(err error) { f.fatal.CompareAndSwap(nil, &err) }
	o := aof.Options{Dir: store.LogDir(dataDir), FS: fs, SegmentBytes: 8 << 10, Spawn: func(work func()) { work() }}
	if f.logs, _, err = store.OpenNodeLog(o, die); err != nil {
		return f, err
	}
	dir := store.GroupDir(dataDir, 1)
	stable, err := store.OpenStable(fs, dir, die)
	if err != nil {
		return f, err
	}
	snapshots, err := store.OpenSnapshots(fs, dir, die)
	if err != nil {
		return f, err
	}
	if err := store.Reconcile(f.logs.Group(1), stable, snapshots); err != nil {
		return f, err
	}
	if f.net, err = k.open("b"); err != nil {
		return f, err
	}
	f.group, err = group.Open(group.Options{
		Node: "b", Logs: f.logs.Group(1), Stable: stable, Snapshots: snapshots, Peers: f.net.NewTransport(1),
		Timing: group.Timing{Election: 1000 * time.Hour, Commit: time.Second}, Host: f.ex.Replica(0), Settled: func() {}, Fatal: die,
	})
	if err == nil {
		f.ex.Join(f.group)
		f.group.Start()
	}
	if cause := f.fatal.Load(); err != nil && cause != nil {
		err = fmt.Errorf("%w: %w", err, *cause)
	}
	return f, err
}

func (f *follower) close() {
	if f.group != nil {
		_ = f.group.Close()
	}
	if f.net != nil {
		_ = f.net.Close()
	}
	if f.logs != nil {
		_ = f.logs.Close()
	}
	if f.ex != nil {
		f.ex.Close()
	}
}

func (f *follower) digest() [20]byte {
	f.ex.Lock()
	defer f.ex.Unlock()
	return f.node.Machine.Digest()
}

// members are those of the group after the snapshot.
func (k *install) members() raft.Configuration {
	return raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a"}, {ID: "b", Address: "b"}}}
}

func (k *install) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("a"), Addr: []byte("a")}
}

// send sends a snapshot with this body, of which the description says that it has size bytes.
func (k *install) send(i image, body []byte, size int) bool {
	var answer raft.InstallSnapshotResponse
	err := k.group.InstallSnapshot("b", "b", &raft.InstallSnapshotRequest{
		RPCHeader: k.header(), SnapshotVersion: 1, Term: installTerm, Leader: []byte("a"), LastLogIndex: i.meta.Index, LastLogTerm: i.meta.Term,
		Configuration: raft.EncodeConfiguration(k.members()), ConfigurationIndex: 1, Size: int64(size),
	}, &answer, bytes.NewReader(body))
	return err == nil && answer.Success
}

// prepared are files of a follower that has a snapshot and some entries behind it.
func (k *install) prepared(i image) *crashfs.FS {
	k.t.Helper()
	f, err := k.follower(crashfs.New())
	if err != nil {
		k.t.Fatal(err)
	}
	if !k.send(i, i.body, len(i.body)) || f.digest() != i.digest {
		k.t.Fatal("a sound snapshot is not installed")
	}
	entries := []*raft.Log{}
	for n := range uint64(2) {
		entries = append(entries, &raft.Log{Index: i.meta.Index + 1 + n, Term: i.meta.Term, Type: raft.LogNoop})
	}
	var answer raft.AppendEntriesResponse
	err = k.group.AppendEntries("b", "b", &raft.AppendEntriesRequest{
		RPCHeader: k.header(), Term: installTerm, Leader: []byte("a"), PrevLogEntry: i.meta.Index, PrevLogTerm: i.meta.Term, Entries: entries,
	}, &answer)
	if err != nil || !answer.Success {
		k.t.Fatalf("entries behind the snapshot: %v, %+v", err, answer)
	}
	f.close()
	return f.fs.Killed()
}

// damage is what a body becomes.
type damage struct {
	name string
	body []byte
	size int // that is told
}

// damages are truncations, whether they are told or not, and of the flips of one bit one in step. With small steps they are all truncations.
func damages(body []byte, step int) (list []damage) {
	for n := 0; n < len(body); n += 1 + step/8 {
		list = append(list, damage{fmt.Sprintf("cut to %d bytes", n), body[:n], len(body)}, damage{fmt.Sprintf("of %d bytes", n), body[:n], n})
	}
	for bit := 0; bit < 8*len(body); bit += step {
		b := slices.Clone(body)
		b[bit/8] ^= 1 << (bit % 8)
		list = append(list, damage{fmt.Sprintf("bit %d", bit), b, len(b)})
	}
	return append(list, damage{"a byte more", append(slices.Clone(body), 0), len(body) + 1})
}

// A snapshot that arrives cut off anywhere, or with any bit flipped, is never taken for a state: the node keeps the one it has, or ends.
// After that it starts with the old state, or says which file is to blame.
func TestDamagedSnapshotIsNotInstalled(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		first, second := images(t)
		k := newInstall(t)
		defer func() { _ = k.leader.Close() }()
		files := k.prepared(first)
		step := suite.Scale(33, 101, 1)
		kept, ended, refused := 0, 0, 0
		for _, d := range damages(second.body, step) {
			f, err := k.follower(files.Fork())
			if err != nil {
				t.Fatal(err)
			}
			taken := k.send(second, d.body, d.size)
			if got := f.digest(); taken || got != first.digest {
				t.Fatalf("%s: installed %v, state %x, want %x", d.name, taken, got, first.digest)
			}
			dead := f.fatal.Load() != nil
			f.close()
			next, err := k.follower(f.fs.Killed())
			switch {
			case err == nil && next.digest() == first.digest && !dead:
				kept++
			case err == nil && next.digest() == first.digest:
				ended++
			case err != nil && dead && strings.Contains(err.Error(), second.meta.ID):
				refused++
			default:
				t.Fatalf("%s: ended %v, started again: %v", d.name, dead, err)
			}
			if err == nil {
				next.close()
			}
		}
		t.Logf("%d bytes: the old state stayed %d times, the node ended and came back with it %d times, or named the file %d times", len(second.body), kept, ended, refused)
		if kept == 0 || ended+refused == 0 {
			t.Error("nothing was tried")
		}
	})
}

// An error of the files, or a crash, at any operation of an installation: the node keeps the state it has, or ends; after that it starts
// with the old state or the new one, never a part, and the snapshot can be installed.
func TestFailureAtEveryOperationOfAnInstallation(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		first, second := images(t)
		k := newInstall(t)
		defer func() { _ = k.leader.Close() }()
		files := k.prepared(first)
		counts := map[string]int{}
		for n := 1; ; n++ {
			whole := 0
			for name, cause := range map[string]error{"error": syscall.EIO, "no space": syscall.ENOSPC, "crash": crashfs.ErrCrashed} {
				if k.failing(n, name, cause, files.Fork(), first, second, counts) {
					whole++
				}
			}
			if whole == 3 {
				t.Logf("%d operations: %v", n-1, counts)
				break
			}
		}
		if counts["old"] == 0 || counts["new"] == 0 || counts["ended"] == 0 {
			t.Errorf("%v: nothing was tried", counts)
		}
	})
}

// failing lets the n-th operation of an installation fail. It reports whether there is none.
func (k *install) failing(n int, name string, cause error, fs *crashfs.FS, first, second image, counts map[string]int) (whole bool) {
	k.t.Helper()
	f, err := k.follower(fs)
	if err != nil {
		k.t.Fatal(err)
	}
	at, met := fs.Ops()+n, false
	fs.SetHook(func(op crashfs.Op) error {
		if op.N == at || op.N > at && cause == crashfs.ErrCrashed {
			met = true
			return cause
		}
		return nil
	})
	taken := k.send(second, second.body, len(second.body))
	synctest.Wait()
	got, dead := f.digest(), f.fatal.Load() != nil
	if taken && got != second.digest || got != first.digest && got != second.digest {
		k.t.Fatalf("%s at operation %d: installed %v, state %x", name, n, taken, got)
	}
	if dead {
		counts["ended"]++
	}
	disks := []*crashfs.FS{fs.Fork(), fs.Branch(nil)}
	for seed := range uint64(4) {
		disks = append(disks, fs.Branch(rand.New(rand.NewPCG(seed, uint64(n)))))
	}
	fs.SetHook(nil)
	f.close()
	for _, disk := range disks {
		next, err := k.follower(disk)
		if err != nil {
			k.t.Fatalf("%s at operation %d: does not start again: %v", name, n, err)
		}
		switch got := next.digest(); {
		case got == second.digest:
			counts["new"]++
		case got == first.digest && !taken:
			counts["old"]++
		default:
			k.t.Fatalf("%s at operation %d: installed %v, then started with the state %x", name, n, taken, got)
		}
		if !k.send(second, second.body, len(second.body)) || next.digest() != second.digest {
			k.t.Fatalf("%s at operation %d: the snapshot cannot be installed after that", name, n)
		}
		next.close()
	}
	return !met
}
