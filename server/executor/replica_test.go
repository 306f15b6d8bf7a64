package executor_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/executortest"
)

// group is an journal.Group whose fate tests decide.
type group struct {
	frames   [][]byte
	written  uint64
	settled  uint64
	fate     error // of what is above settled
	confirms int
	unclean  bool
	refuse   error
	copies   int64  // of what is settled and done
	offset   uint64 // log entry of index 0
	applying uint64
	leaves   bool // its leadership is being handed over from the next answer of Ready on
}

func (g *group) Append(frame []byte) (uint64, error) {
	g.frames = append(g.frames, bytes.Clone(frame[aof.HeaderSize:]))
	g.written++
	return g.written, nil
}

func (g *group) Confirm() uint64 {
	g.confirms++
	g.written++
	return g.written
}

func (g *group) Settled(index uint64) (bool, error) {
	switch {
	case index <= g.settled:
		return true, nil
	case g.fate != nil:
		return true, g.fate
	}
	return false, nil
}

func (g *group) Written() uint64      { return g.written }
func (g *group) Synced() uint64       { return g.settled }
func (g *group) Request()             {}
func (g *group) DelayedFsyncs() int64 { return 0 }
func (g *group) Flush() error         { return nil }
func (g *group) Err() error           { return nil }
func (g *group) Close() error         { return nil }
func (g *group) Clean() bool          { return !g.unclean }
func (g *group) Snapshot() error      { return nil }
func (g *group) LogBytes() int64      { return 0 }
func (g *group) SnapshotBytes() int64 { return 0 }
func (g *group) Applying() uint64     { return g.applying }

func (g *group) Ready() error {
	err := g.refuse
	if g.leaves {
		g.refuse = journal.ErrNotLeader
	}
	return err
}

func (g *group) Copies(index uint64) int64 {
	if index > g.settled {
		return 0
	}
	return g.copies
}

func (g *group) IndexOf(index uint64) uint64 {
	if index > g.settled {
		return 0
	}
	return index + g.offset
}

// newReplica is a rig whose shard is node 0 of two, in a cluster of one shard.
func newReplica(t *testing.T) (*rig, *group) {
	r, g := newReplicaOf(t, func(g *group) journal.Group { return g })
	return r, g.(*group)
}

// newReplicaOf is newReplica with a group that is made from the usual one.
func newReplicaOf(t *testing.T, of func(*group) journal.Group, more ...settings.Pair) (*rig, journal.Group) {
	return newReplicaOn(t, nil, of, more...)
}

// newReplicaOn is newReplicaOf with a store of bundles, whose disk has rig.freeBytes.
func newReplicaOn(t *testing.T, store *bundles.Store, of func(*group) journal.Group, more ...settings.Pair) (*rig, journal.Group) {
	st, _, err := settings.Load("", nil, append([]settings.Pair{{Name: "enable-debug-command", Value: "yes"}, {Name: "cluster-hold-timeout", Value: "0"}}, more...))
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{t: t, now: time.UnixMilli(1_700_000_000_000), clients: map[string]*fake{}}
	m := machine.New(st.Databases())
	m.IndexSlots()
	r.node = session.NewNode(m, st)
	r.ex = executortest.New(executor.Options{
		Node: r.node, Replicated: true, Clock: r.time, MemoryLimit: func() int64 { return r.memory },
		Exit: func() { r.exited = true }, Sooner: func() { r.sooner++ },
		Bundles: store, FreeSpace: func() (int64, bool) { return r.freeBytes, store != nil },
	})
	g := of(&group{})
	r.journal = g
	r.ex.Join(g)
	t.Cleanup(r.ex.Close)
	return r, g
}

// leader publishes who leads: node 0 is the one under test, -1 none.
func (r *rig) leader(at int) {
	t, err := session.NewTopology(session.Topology{
		Healthy: true, Nodes: []session.ClusterNode{{ID: "a", IP: "10.0.0.1", Port: 1}, {ID: "b", IP: "10.0.0.2", Port: 2}},
		Shards: []session.ClusterShard{{Slots: []facts.SlotRange{{From: 0, To: machine.Slots - 1}}, Leader: at,
			Replicas: []session.Replica{{Node: 0}, {Node: 1}}}},
	})
	if err != nil {
		r.t.Fatal(err)
	}
	r.locked(func() {
		r.ex.SetTopology(t)
		r.settle()
	})
}

// follow commits the frames that another node's group was given.
func (r *rig) follow(g *group) {
	r.t.Helper()
	for _, f := range g.frames {
		if err := r.ex.Replica(0).Commit(f); err != nil {
			r.t.Fatal(err)
		}
	}
}

// round ends one and returns what its replies wait for.
func (r *rig) round() (index uint64) {
	r.t.Helper()
	index, doubt := r.endRound()
	if doubt {
		r.t.Error("in doubt")
	}
	return index
}

// TestReplicaRounds: replies to writes wait for their frame, those to reads alone for a confirmation, others for nothing.
func TestReplicaRounds(t *testing.T) {
	r, g := newReplica(t)
	r.talk("a: GET k\na: SET k v\na< -CLUSTERDOWN The cluster is down -CLUSTERDOWN The cluster is down")
	r.ex.Replica(0).Lead(true)
	r.leader(0)
	if len(g.frames) != 0 {
		t.Errorf("%d frames before anything was written", len(g.frames))
	}
	for _, tt := range []struct {
		say      string
		frames   int
		confirms int
		waits    bool
	}{
		{"PING", 0, 0, false},
		{"GET k", 0, 1, true},
		{"SET k v", 1, 1, true},
		{"GET k", 1, 2, true},
		{"XADD s 1-1 f v", 2, 2, true},
		{"CLUSTER KEYSLOT k", 2, 2, false},
		{"DEBUG DIGEST", 2, 2, false},
	} {
		r.say("a", tt.say)
		if r.ex.Ahead() != tt.waits {
			t.Errorf("%s: a loop may keep the lock: %v", tt.say, r.ex.Ahead())
		}
		if index := r.round(); (index != 0) != tt.waits || index != 0 && index != g.written {
			t.Errorf("%s waits for %d of %d", tt.say, index, g.written)
		}
		if len(g.frames) != tt.frames || g.confirms != tt.confirms || r.ex.Ahead() {
			t.Errorf("after %s: %d frames, %d confirmations, ahead %v", tt.say, len(g.frames), g.confirms, r.ex.Ahead())
		}
	}
	r.say("b", "XREAD BLOCK 10 STREAMS s $")
	r.round()
	r.tick(50)
	if index, heard := r.round(), r.client("b").heard(); index == 0 || index != g.written || heard != "*-1" {
		t.Errorf("that nothing came, %s, waits for %d of %d: another leader may know better", heard, index, g.written)
	}
	for fate, want := range map[error]string{journal.ErrRefused: "TRYAGAIN", journal.ErrInDoubt: "INDOUBT"} {
		g.fate = fate
		if settled, err := r.ex.Settled(executor.Wait{Index: g.written}); !settled || err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("fate %v: settled %v, %v", fate, settled, err)
		}
	}
}

// TestReplicaServesUntilItLeaves: a node that was told to stop serves while it leads, and then tells who does.
func TestReplicaServesUntilItLeaves(t *testing.T) {
	r, _ := newReplica(t)
	r.ex.Replica(0).Lead(true)
	r.leader(0)
	r.locked(func() {
		if err := r.ex.Shutdown(true); err != nil || !r.exited {
			t.Errorf("exited: %v, %v", r.exited, err)
		}
	})
	r.talk("a: SET s v\na: PING\na< +OK +PONG")
	r.ex.Replica(0).Lead(false)
	r.leader(1)
	r.talk("a: GET s\na: PING\na< -MOVED 3828 10.0.0.2:2 +PONG")
}

// TestReplicaFollows: a follower applies what it is told, refuses what only a leader may do, and shows what is committed to who asks for
// that.
func TestReplicaFollows(t *testing.T) {
	lead, g := newReplica(t)
	lead.ex.Replica(0).Lead(true)
	lead.leader(0)
	lead.talk("a: XADD s 1-1 f v\na: XGROUP CREATE s g 0\na: XREADGROUP GROUP g c STREAMS s >\na: SET k v PX 5")
	lead.round()
	r, own := newReplica(t)
	r.leader(1)
	r.follow(g)
	if a, b := lead.node.Machine.Digest(), r.node.Machine.Digest(); a != b {
		t.Errorf("digests %s and %s", a, b)
	}
	r.now = r.now.Add(time.Second)
	r.talk(`a: XLEN s
		a< -MOVED 3828 10.0.0.2:2
		a: READONLY
		a: XLEN s
		a: XADD s 2-1 f v
		a: XREAD BLOCK 0 STREAMS s 1-1
		tick 200
		a< +OK :1 -MOVED 3828 10.0.0.2:2`)
	if index := r.round(); index != 0 || len(own.frames) != 0 {
		t.Errorf("a follower's replies wait for %d; it appended %d frames, an expired key's perhaps", index, len(own.frames))
	}
	lead.talk("a: XADD s 2-1 f v")
	lead.round()
	if err := r.ex.Replica(0).Commit(g.frames[len(g.frames)-1]); err != nil {
		t.Fatal(err)
	}
	r.talk(`a< *1[*2["s", *1[*2["2-1", *2["f", "v"]]]]]`)
	own.unclean = true
	r.talk("a: XLEN s\na< -TRYAGAIN this node does not know yet what of its state is committed")
	if err := r.ex.Replica(0).Commit([]byte("nonsense")); err == nil {
		t.Error("nonsense was committed")
	}
}

// snapshotOf is what a snapshot of the shard holds.
func snapshotOf(t *testing.T, h journal.Host) *bytes.Buffer {
	t.Helper()
	img, err := h.Freeze(func() {})
	if err != nil {
		t.Fatal(err)
	}
	snapshot := &bytes.Buffer{}
	if err := img.Write(snapshot); err != nil {
		t.Fatal(err)
	}
	img.Release()
	return snapshot
}

// TestReplicaWithoutState: what a group has let go of takes no memory, and nobody is shown that there is nothing.
func TestReplicaWithoutState(t *testing.T) {
	r, _ := newReplica(t)
	h := r.ex.Replica(0)
	h.Lead(true)
	r.leader(0)
	r.talk("a: SET k v")
	r.round()
	snapshot := snapshotOf(t, h)
	h.Lead(false)
	r.leader(1)
	r.talk("a: READONLY\na: GET k\na< +OK +OK \"v\"")
	if err := h.Restore(nil); err != nil {
		t.Fatal(err)
	}
	if n := r.node.Machine.Len(0); n != 0 {
		t.Errorf("%d keys are left", n)
	}
	r.talk("a: GET k\na< -TRYAGAIN this node does not know yet what of its state is committed")
	if err := h.Restore(func(s journal.State) error { return s.Restore(snapshot) }); err != nil {
		t.Fatal(err)
	}
	r.talk("a: GET k\na< \"v\"")
}

// TestReplicaDeposed: who waits for data is told that the leader changed; a state that is built anew shows to all who watch it.
func TestReplicaDeposed(t *testing.T) {
	r, g := newReplica(t)
	h := r.ex.Replica(0)
	h.Lead(true)
	r.leader(0)
	r.talk("a: XGROUP CREATE s g $ MKSTREAM\na: SET k v\nw: WATCH k\nw: MULTI\nw: GET k")
	r.round()
	snapshot := snapshotOf(t, h)
	before := r.node.Machine.Digest()
	r.talk("a: SET lost v\nb: XREADGROUP GROUP g c BLOCK 0 STREAMS s >\nc: BLPOP x 0\nd: SET k2 v\nd: WAIT 1 0")
	h.Lead(false)
	r.leader(-1)
	r.tick(500)
	r.talk("b<")
	r.tick(500)
	unblocked := "-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)"
	r.talk("b< " + unblocked + "\nd< +OK " + unblocked)
	g.refuse = journal.ErrNotLeader
	r.talk("b: XADD s 1-1 f v\nb< -CLUSTERDOWN The cluster is down")
	failed := errors.New("bad snapshot")
	if err := h.Restore(func(journal.State) error { return failed }); !errors.Is(err, failed) {
		t.Errorf("restored with %v", err)
	}
	if r.node.Machine.Digest() == before {
		t.Error("a failed restore changed the state")
	}
	if err := h.Restore(func(s journal.State) error { return s.Restore(io.Reader(snapshot)) }); err != nil {
		t.Fatal(err)
	}
	if r.node.Machine.Digest() != before {
		t.Error("not the state of the snapshot")
	}
	g.refuse = nil
	h.Lead(true)
	r.leader(0)
	r.talk("w: EXEC\nw< +OK +OK +QUEUED *-1\na: GET lost")
	if got := r.client("a").heard(); !strings.HasSuffix(got, " $-1") {
		t.Errorf("heard %s", got)
	}
}

// TestReplicaSpoiltImage: a snapshot whose state is replaced half way is not taken for a whole one.
func TestReplicaSpoiltImage(t *testing.T) {
	r, _ := newReplica(t)
	h := r.ex.Replica(0)
	h.Lead(true)
	r.leader(0)
	for range 2000 {
		r.talk("a: INCR n\na: APPEND k x")
	}
	for i := range 1000 {
		r.say("a", fmt.Sprintf("SET key%d v", i))
	}
	r.round()
	img, err := h.Freeze(func() {})
	if err != nil {
		t.Fatal(err)
	}
	if err := h.Restore(func(journal.State) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if err := img.Write(io.Discard); err == nil {
		t.Error("the image was written whole")
	}
	img.Release()
	if next, err := h.Freeze(func() {}); err != nil {
		t.Error(err)
	} else {
		next.Release()
	}
}

// TestReplicaWait: WAIT and WAITAOF answer how many replicas have a write, as soon as it is enough, and at the deadline whatever it is.
func TestReplicaWait(t *testing.T) {
	r, g := newReplica(t)
	r.ex.Replica(0).Lead(true)
	r.leader(0)
	written := func(client string) {
		r.talk(client + ": SET k v")
		r.round()
	}
	written("a")
	r.talk("a: WAIT 2 100\na< +OK")
	g.settled, g.copies = g.written, 1
	r.tick(1)
	r.talk("a<")
	g.copies = 2
	r.tick(1)
	r.talk("a< :2\na: WAIT 1 0\na: WAIT 0 0\na< :2 :2")
	g.copies = 1
	r.talk("a: WAIT 2 100")
	r.tick(99)
	r.talk("a<")
	r.tick(1)
	r.talk("a< :1")
	written("a")
	r.talk("a: WAITAOF 1 0 100\na< +OK")
	r.tick(100)
	r.talk("a< *2[:0, :0]\na: WAITAOF 1 2 100")
	g.settled = g.written
	r.tick(1)
	r.talk("a<")
	g.copies = 2
	r.tick(1)
	r.talk("a< *2[:1, :2]")
	// There is no use in waiting for what was refused.
	written("a")
	r.talk("a: WAIT 1 0\na: PING\nb: SET k w\nb< +OK")
	g.fate = journal.ErrRefused
	r.tick(1)
	r.talk("a< +OK :0 +PONG\na: WAIT 1 0\na: WAITAOF 1 1 0\na< :0 *2[:0, :0]")
	// Nor on a node that does not lead.
	r.ex.Replica(0).Lead(false)
	r.leader(1)
	r.talk("a: WAIT 0 0\na: WAITAOF 0 0 0")
	if got := r.client("a").heard(); strings.Count(got, "cannot be used with replica instances") != 2 {
		t.Errorf("a follower says %s", got)
	}
}

// TestReplicaChecks: both sides count the checks that they are the same, and know the log entry of the last.
func TestReplicaChecks(t *testing.T) {
	lead, g := newReplica(t)
	lead.ex.Replica(0).Lead(true)
	lead.leader(0)
	g.offset = 7
	want := func(r *rig, count int64, index uint64) {
		t.Helper()
		if n, at := r.node.Host.ShardChecks(0); n != count || at != index {
			t.Errorf("%d checks, the last in entry %d; want %d, %d", n, at, count, index)
		}
	}
	want(lead, 0, 0)
	lead.talk("a: SET k v")
	lead.round()
	want(lead, 1, 0)
	g.settled = g.written
	want(lead, 1, 8)
	for range 1500 {
		lead.say("a", "INCR n")
		lead.round()
	}
	want(lead, 2, 8)
	g.settled = g.written
	want(lead, 2, 1008)
	follower, own := newReplica(t)
	follower.leader(1)
	for i, f := range g.frames {
		own.applying = uint64(8 + i)
		if err := follower.ex.Replica(0).Commit(f); err != nil {
			t.Fatal(err)
		}
	}
	want(follower, 1, 1008) // at the first it could not tell yet
}

// TestWaiterOfALeaderThatIsBack: who waits for data at a leader gets what another leader wrote while this one was none, when that ends before
// anybody was told that it was.
func TestWaiterOfALeaderThatIsBack(t *testing.T) {
	for name, wait := range map[string]string{
		"XREAD":      "b: XREAD BLOCK 0 STREAMS s $",
		"XREADGROUP": "b: XREADGROUP GROUP g c BLOCK 0 STREAMS s >",
	} {
		t.Run(name, func(t *testing.T) {
			other, g := newReplica(t)
			other.ex.Replica(0).Lead(true)
			other.leader(0)
			other.talk("a: XGROUP CREATE s g $ MKSTREAM")
			other.round()
			r, _ := newReplica(t)
			h := r.ex.Replica(0)
			r.follow(g)
			g.frames = nil
			h.Lead(true)
			r.leader(0)
			r.talk(wait)
			r.round()
			h.Lead(false)
			r.leader(-1) // an election, as far as this node hears
			r.tick(100)
			other.talk("a: XADD s 1-1 f v")
			other.round()
			r.follow(g)
			h.Lead(true)
			r.leader(0)
			for range 600 {
				r.tick(100)
			}
			r.talk(`b< *1[*2["s", *1[*2["1-1", *2["f", "v"]]]]]`)
		})
	}
}

// The check that replicas are the same does not take the place of what is being carried out when a large frame is written.
func TestCheckInTheMiddleOfExpiry(t *testing.T) {
	r, _ := newReplica(t)
	r.ex.Replica(0).Lead(true)
	r.leader(0)
	const n = 15_000
	send := func(args ...string) {
		var b strings.Builder
		fmt.Fprintf(&b, "*%d\r\n", len(args))
		for _, a := range args {
			fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(a), a)
		}
		r.client("a").send([]byte(b.String()))
		r.round()
	}
	set, del := []string{"MSETEX", fmt.Sprint(n)}, []string{"DEL"}
	for i := range n {
		key := fmt.Sprintf("%080d", i)
		set, del = append(set, key, "v"), append(del, key)
	}
	send(append(set, "PX", "1000")...)
	r.ex.Replica(0).Lead(false)
	r.ex.Replica(0).Lead(true) // the next frame has a check
	r.client("a").heard()
	r.now = r.now.Add(time.Minute)
	send(del...)
	r.tick(0)
	if got := r.client("a").heard(); got != ":0" {
		t.Errorf("DEL of keys that have all expired: %s", got)
	}
}

// TestNobodyIsSentBack: while a node that was just elected still hears that another leads, commands wait for it to be known. That other
// sends them here already, and they would go to and fro until the client gives up.
func TestNobodyIsSentBack(t *testing.T) {
	r, _ := newReplica(t)
	r.talk("a: CONFIG SET cluster-hold-timeout 1500\na< +OK")
	r.leader(1)
	r.talk("a: GET k\na< -MOVED 7629 10.0.0.2:2")
	r.ex.Replica(0).Lead(true)
	r.talk("a: SET k v\na<")
	r.leader(0)
	r.talk("a< +OK")
	r.talk("b: XREAD BLOCK 0 STREAMS s $\nb<")
	r.leader(1) // the same when it is about to learn that it leads no more
	r.talk("a: GET k\na<\nb< -MOVED 3828 10.0.0.2:2")
	r.ex.Replica(0).Lead(false)
	r.locked(r.settle)
	r.talk("a< -MOVED 7629 10.0.0.2:2")
}

// TestTooLarge tells for which commands a connection takes no memory, because they would be refused.
func TestTooLarge(t *testing.T) {
	member, _ := newReplica(t)
	alone := newRig(t)
	for _, tt := range []struct {
		name           string
		size           int
		member, single bool
	}{
		{"set", 32 << 20, false, false},
		{"SET", 33 << 20, true, false},
		{"XADD", 2 << 30, true, true},
		{"PUBLISH", 33 << 20, false, false},
		{"NONSENSE", 2 << 30, false, false},
		{"", 2 << 30, false, false},
	} {
		if got := member.ex.TooLarge([]byte(tt.name), tt.size); got != tt.member {
			t.Errorf("%q of %d bytes in a cluster: %v", tt.name, tt.size, got)
		}
		if got := alone.ex.TooLarge([]byte(tt.name), tt.size); got != tt.single {
			t.Errorf("%q of %d bytes: %v", tt.name, tt.size, got)
		}
	}
}
