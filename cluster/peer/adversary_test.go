package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/nettest"
)

// lateTransport stands between Raft and its transport: it makes requests late, except heartbeats, and has this node's own
// fail. With fast it has the heartbeat fast path that Transport leaves out; without, it is up to that.
type lateTransport struct {
	*Transport
	fast bool
	late atomic.Int64 // nanoseconds
	mute atomic.Bool
	out  chan raft.RPC
	done chan struct{}
	once sync.Once

	mu        sync.Mutex // guards heartbeat
	heartbeat func(raft.RPC)
}

func newLateTransport(t *Transport, fast bool) *lateTransport {
	l := &lateTransport{Transport: t, fast: fast, out: make(chan raft.RPC), done: make(chan struct{})}
	go l.run()
	return l
}

func (l *lateTransport) run() {
	for {
		select {
		case q := <-l.Transport.Consumer():
			heartbeat := isHeartbeat(q)
			l.mu.Lock()
			handler := l.heartbeat
			l.mu.Unlock()
			switch {
			case heartbeat && handler != nil:
				handler(q)
			case heartbeat || l.late.Load() == 0:
				l.pass(q)
			default:
				late := time.Duration(l.late.Load())
				go func() {
					t := time.NewTimer(late)
					defer t.Stop()
					select {
					case <-t.C:
						l.pass(q)
					case <-l.done:
					}
				}()
			}
		case <-l.done:
			return
		}
	}
}

func (l *lateTransport) pass(q raft.RPC) {
	select {
	case l.out <- q:
	case <-l.done:
	}
}

func isHeartbeat(q raft.RPC) bool {
	a, ok := q.Command.(*raft.AppendEntriesRequest)
	return ok && a.PrevLogEntry == 0 && a.PrevLogTerm == 0 && len(a.Entries) == 0 && a.LeaderCommitIndex == 0
}

func (l *lateTransport) Consumer() <-chan raft.RPC { return l.out }

func (l *lateTransport) SetHeartbeatHandler(f func(raft.RPC)) {
	if !l.fast {
		l.Transport.SetHeartbeatHandler(f)
		return
	}
	l.mu.Lock()
	l.heartbeat = f
	l.mu.Unlock()
}

var errMute = errors.New("this node's requests fail")

func (l *lateTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, a *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) error {
	if l.mute.Load() {
		return errMute
	}
	return l.Transport.AppendEntries(id, to, a, r)
}

func (l *lateTransport) RequestVote(id raft.ServerID, to raft.ServerAddress, a *raft.RequestVoteRequest, r *raft.RequestVoteResponse) error {
	if l.mute.Load() {
		return errMute
	}
	return l.Transport.RequestVote(id, to, a, r)
}

func (l *lateTransport) RequestPreVote(id raft.ServerID, to raft.ServerAddress, a *raft.RequestPreVoteRequest, r *raft.RequestPreVoteResponse) error {
	if l.mute.Load() {
		return errMute
	}
	return l.Transport.RequestPreVote(id, to, a, r)
}

func (l *lateTransport) Close() error {
	l.once.Do(func() { close(l.done) })
	return l.Transport.Close()
}

// slow makes a node's timers so slow that it notices nothing by itself, as a paused one does not.
func slow(slowID string) func(string, *raft.Config) {
	return func(id string, c *raft.Config) {
		if id == slowID {
			c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = time.Hour, time.Hour, time.Hour
			c.CommitTimeout = 50 * time.Millisecond // keeps the others from an election
		}
	}
}

// lead makes a node the leader.
func (k *peerKit) lead(id string) *peerNode {
	k.t.Helper()
	for range 100 {
		l := k.leader()
		if l.id == id {
			return l
		}
		_ = l.raft.LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(id)).Error()
		time.Sleep(100 * time.Millisecond)
	}
	k.t.Fatalf("%s does not become leader", id)
	return nil
}

// deposed is the course of hashicorp/raft#695: a leader is deposed while only heartbeats reach it in time, and a client
// writes to it. It returns the write's fate and where the logs differ in the end.
func deposed(t *testing.T, fast bool) (appended bool, diverged string) {
	k := newPeerKit(t, "a", "b", "c")
	k.tune = slow("a")
	var late *lateTransport
	k.wrap = func(id string, n *Transport) raft.Transport {
		if id != "a" {
			return n
		}
		late = newLateTransport(n, fast)
		return late
	}
	k.start()
	a := k.lead("a")
	if err := a.apply("before"); err != nil {
		t.Fatal(err)
	}
	last := a.raft.LastIndex()
	late.late.Store(int64(5 * time.Second))
	late.mute.Store(true)
	b := k.leader("b", "c")
	time.Sleep(150 * time.Millisecond) // a heartbeat has reached a, nothing else has
	write := a.raft.Apply([]byte("X"), time.Second)
	synctest.Wait()
	var e raft.Log
	appended = a.logs.GetLog(last+1, &e) == nil && string(e.Data) == "X"
	late.late.Store(0)
	late.mute.Store(false)
	if err := b.apply("after"); err != nil {
		t.Fatal(err)
	}
	time.Sleep(20 * time.Second)
	diverged = k.divergence()
	k.stop()
	if err := write.Error(); err == nil {
		t.Error("the deposed leader's write was answered as done")
	}
	return appended, diverged
}

// A deposed leader appends nothing in the term of the one after it.
func TestDeposedLeaderAppendsNothing(t *testing.T) {
	for range 5 {
		nettest.Bubble(t, func(t *testing.T) {
			if appended, diverged := deposed(t, false); appended || diverged != "" {
				t.Errorf("appended %v, diverged: %s", appended, diverged)
			}
		})
	}
}

// With the fast path the same course must show the damage: else the test above proves nothing.
func TestHeartbeatFastPathDiverges(t *testing.T) {
	for range 5 {
		nettest.Bubble(t, func(t *testing.T) {
			if appended, diverged := deposed(t, true); !appended || diverged == "" {
				t.Errorf("appended %v, diverged: %q: the adversary does not bite", appended, diverged)
			}
		})
	}
}

// Answers to what a leader sent are on their way when it is cut off and another node becomes leader. VerifyLeader, asked
// then, counts them; Confirm does not.
func TestStaleAnswersConfirmNothing(t *testing.T) {
	for range 5 {
		nettest.Bubble(t, func(t *testing.T) {
			k := newPeerKit(t, "a", "b", "c")
			k.tune = slow("a")
			k.limit = Limits{PingAfter: time.Hour, RequestTimeout: time.Hour} // would end the connections
			k.start()
			a := k.lead("a")
			if err := a.apply("old"); err != nil {
				t.Fatal(err)
			}
			const late = 5 * time.Second
			began := time.Now()
			for _, o := range k.others("a") {
				k.net.Delay(o, "a", late, 0)
			}
			time.Sleep(150 * time.Millisecond) // answers are on their way
			k.cutOff("a")
			b := k.leader("b", "c")
			if err := b.apply("new"); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(began); took > late-500*time.Millisecond {
				t.Fatalf("the new leader took %v: too late for the test", took)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 2*late)
			defer cancel()
			confirmed := make(chan error, 1)
			go func() { confirmed <- a.transport.Confirm(ctx, a.raft) }()
			if err := a.raft.VerifyLeader().Error(); err != nil {
				t.Errorf("VerifyLeader: %v: the adversary does not bite", err)
			}
			if slices.Contains(a.fsm.values(), "new") {
				t.Error("the old leader knows the new value: the adversary does not bite")
			}
			if err := <-confirmed; !errors.Is(err, ErrNotConfirmed) {
				t.Errorf("Confirm: %v, want %v", err, ErrNotConfirmed)
			}
			k.heal()
			time.Sleep(2 * late)
			if err := a.transport.Confirm(t.Context(), a.raft); !errors.Is(err, raft.ErrNotLeader) {
				t.Errorf("Confirm after the end of the partition: %v", err)
			}
			k.stop()
		})
	}
}

// flakyLog fails at random while it is told to and its node follows.
type flakyLog struct {
	*raft.InmemStore
	fails func() bool
}

func (f *flakyLog) StoreLogs(l []*raft.Log) error {
	if f.fails() {
		return io.ErrShortWrite
	}
	return f.InmemStore.StoreLogs(l)
}

// Replication to a follower goes on after answers that failed.
func TestReplicationResumesAfterFailedAnswers(t *testing.T) {
	for seed := range uint64(5) {
		nettest.Bubble(t, func(t *testing.T) {
			k := newPeerKit(t, "a", "b", "c")
			var on atomic.Bool
			var drawing sync.Mutex // guards refusals
			refusals := rand.New(rand.NewPCG(seed, 0))
			k.refuse = func(uint16, string, RPCKind) error {
				drawing.Lock()
				defer drawing.Unlock()
				if on.Load() && refusals.IntN(10) == 0 {
					return errors.New("not now")
				}
				return nil
			}
			k.logs = func(id string, s *raft.InmemStore) raft.LogStore {
				var mu sync.Mutex
				random := rand.New(rand.NewPCG(seed, uint64(id[0])))
				return &flakyLog{s, func() bool {
					if n := k.nodes[id]; !on.Load() || n.raft.State() == raft.Leader {
						return false
					}
					mu.Lock()
					defer mu.Unlock()
					return random.IntN(3) == 0
				}}
			}
			k.start()
			l := k.leader()
			on.Store(true)
			for i := range 200 {
				_ = l.apply(fmt.Sprint(i))
				time.Sleep(10 * time.Millisecond)
			}
			on.Store(false)
			l = k.leader()
			if err := l.apply("last"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
			for id, n := range k.nodes {
				if v := n.fsm.values(); v[len(v)-1] != "last" {
					t.Errorf("%s is stuck at %q", id, v[len(v)-1])
				}
			}
			k.sameLogs()
			k.stop()
		})
	}
}

// Leadership goes round a hundred times. What stays behind makes the end of the bubble fail.
func TestHundredTransfers(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		k := newPeerKit(t, "a", "b", "c")
		k.start()
		k.leader()
		moved, before := 0, ""
		for range 100 {
			for id, n := range k.nodes {
				if n.raft.State() == raft.Leader {
					if id != before {
						moved++
					}
					before = id
					_ = n.raft.LeadershipTransfer()
					break
				}
			}
			time.Sleep(100 * time.Millisecond)
		}
		if moved < 50 {
			t.Errorf("leadership moved %d times only", moved)
		}
		if err := k.leader().apply("end"); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second)
		k.sameLogs()
		k.stop()
	})
}
