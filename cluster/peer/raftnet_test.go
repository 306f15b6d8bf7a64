package peer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/tests/suite"
)

func TestThreeNodesElectAndCommit(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		k := newPeerKit(t, "a", "b", "c")
		k.start()
		l := k.leader()
		for i := range 100 {
			if err := l.apply(fmt.Sprint(i)); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		for id, n := range k.nodes {
			if got := len(n.fsm.values()); got != 100 {
				t.Errorf("%s applied %d of 100", id, got)
			}
		}
		k.sameLogs()
		k.stop()
	})
}

// Faults of all kinds, one after another, while a client writes to whoever leads. What was answered as done is there at the
// end, once and in order, and on all nodes.
func TestNothingIsLostUnderFaults(t *testing.T) {
	suite.Long(t, "it simulates many faults")
	for seed := range suite.Scale[uint64](2, 1, 4) {
		nettest.Bubble(t, func(t *testing.T) {
			k := newPeerKit(t, "a", "b", "c", "d", "e")
			k.start()
			random := rand.New(rand.NewPCG(seed, 0))
			stop := make(chan struct{})
			written := make(chan []string)
			go func() { written <- k.write(stop) }()
			for range 40 {
				k.fault(random)
				time.Sleep(time.Duration(100+random.IntN(2500)) * time.Millisecond)
				if random.IntN(2) == 0 {
					k.heal()
					time.Sleep(time.Second)
				}
			}
			k.heal()
			time.Sleep(3 * time.Second)
			close(stop)
			done := <-written
			if err := k.leader().apply("end"); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			time.Sleep(3 * time.Second)
			k.check(seed, done)
			k.stop()
		})
	}
}

// write proposes ascending values until told to stop, and returns those that were answered as done.
func (k *peerKit) write(stop chan struct{}) (done []string) {
	for i := 0; ; i++ {
		select {
		case <-stop:
			return done
		default:
		}
		value := fmt.Sprintf("%06d", i)
		for _, id := range k.ids {
			if n := k.nodes[id]; n.raft.State() == raft.Leader && n.apply(value) == nil {
				done = append(done, value)
				break
			}
		}
		time.Sleep(5 * time.Millisecond)
	}
}

func (k *peerKit) fault(random *rand.Rand) {
	shuffled := slices.Clone(k.ids)
	random.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
	a, b := shuffled[0], shuffled[1]
	switch random.IntN(7) {
	case 0:
		k.net.Partition(shuffled[:2], shuffled[2:])
	case 1:
		k.cutOff(a)
	case 2:
		k.net.Cut(a, b)
	case 3:
		k.net.Blackout(a, b)
	case 4:
		k.net.Delay(a, b, 300*time.Millisecond, 200*time.Millisecond)
	case 5:
		k.net.Lose(a, b, 0.3)
	case 6:
		k.net.Reset(a, b)
	}
}

func (k *peerKit) check(seed uint64, done []string) {
	k.t.Helper()
	longest := k.sameLogs()
	if len(done) < 500 {
		k.t.Errorf("seed %d: %d writes done only", seed, len(done))
	}
	seen := map[string]int{}
	for i, v := range longest {
		if at, twice := seen[v]; twice {
			k.t.Errorf("seed %d: %s is at %d and at %d", seed, v, at, i)
		}
		seen[v] = i
	}
	last := -1
	for _, v := range done {
		at, there := seen[v]
		if !there || at <= last {
			k.t.Errorf("seed %d: %s was done and is at %d, after one at %d", seed, v, at, last)
		}
		last = at
	}
	for id, n := range k.nodes {
		if !slices.Equal(n.fsm.values(), longest) {
			k.t.Errorf("seed %d: %s has applied %d of %d", seed, id, len(n.fsm.values()), len(longest))
		}
	}
}

func TestConfirm(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		k := newPeerKit(t, "a", "b", "c")
		k.start()
		l := k.leader()
		for range 10 {
			if err := l.transport.Confirm(t.Context(), l.raft); err != nil {
				t.Fatal(err)
			}
		}
		for _, id := range k.others(l.id) {
			n := k.nodes[id]
			if err := n.transport.Confirm(t.Context(), n.raft); !errors.Is(err, raft.ErrNotLeader) {
				t.Errorf("a follower: %v", err)
			}
		}
		one := k.others(l.id)[0]
		k.net.Partition([]string{l.id, k.others(l.id)[1]}, []string{one})
		if err := l.transport.Confirm(t.Context(), l.raft); err != nil {
			t.Errorf("one of three is cut off: %v", err)
		}
		k.cutOff(l.id)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if err := l.transport.Confirm(ctx, l.raft); !errors.Is(err, ErrNotConfirmed) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the leader is cut off: %v", err)
		}
		k.heal()
		for range 20 {
			n := k.leader()
			_ = n.raft.LeadershipTransfer()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			for range 10 {
				newer := k.newerLeader(n)
				if err := n.transport.Confirm(ctx, n.raft); err == nil && newer {
					t.Error("confirmed although a newer leader had been elected")
				}
			}
			cancel()
		}
		k.stop()
	})
}

// newerLeader reports whether another node leads in a later term than n does.
func (k *peerKit) newerLeader(n *peerNode) bool {
	term := n.raft.CurrentTerm()
	for _, o := range k.nodes {
		if o != n && o.raft.State() == raft.Leader && o.raft.CurrentTerm() > term {
			return true
		}
	}
	return false
}

// Learners have no say: Raft's VerifyLeader counts them.
func TestConfirmCountsVoters(t *testing.T) {
	g := &readBarrier{transport: &Transport{self: []byte("a")}}
	server := func(id raft.ServerID, s raft.ServerSuffrage) raft.Server { return raft.Server{ID: id, Suffrage: s} }
	for _, c := range []struct {
		servers []raft.Server
		missing int
	}{
		{[]raft.Server{server("a", raft.Voter)}, 0},
		{[]raft.Server{server("a", raft.Voter), server("b", raft.Nonvoter), server("c", raft.Nonvoter)}, 0},
		{[]raft.Server{server("a", raft.Voter), server("b", raft.Voter)}, 1},
		{[]raft.Server{server("a", raft.Voter), server("b", raft.Voter), server("c", raft.Voter)}, 1},
		{[]raft.Server{server("b", raft.Voter), server("c", raft.Voter)}, 2}, // a is being removed
		{[]raft.Server{server("a", raft.Voter), server("b", raft.Voter), server("c", raft.Voter), server("d", raft.Voter)}, 2},
	} {
		if got := g.begin(1, c.servers); got.missing != c.missing {
			t.Errorf("%v: %d answers needed, want %d", c.servers, got.missing, c.missing)
		}
	}
}

// What a request has no room for comes with the next ones, and a follower that is behind gets all of it.
func TestFollowerCatchesUpInSmallRequests(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		k := newPeerKit(t, "a", "b", "c")
		k.limit.AppendBytes = 1000
		k.start()
		l := k.leader()
		behind := k.nodes[k.others(l.id)[0]]
		k.cutOff(behind.id)
		for i := range 300 {
			if err := l.apply(fmt.Sprintf("%0300d", i)); err != nil {
				t.Fatal(err)
			}
		}
		if got := len(behind.fsm.values()); got != 0 {
			t.Fatalf("%d entries arrived through the cut", got)
		}
		k.heal()
		time.Sleep(5 * time.Second)
		if got := len(behind.fsm.values()); got != 300 {
			t.Errorf("%d of 300 arrived", got)
		}
		k.sameLogs()
		k.stop()
	})
}

func TestFollowerCatchesUpBySnapshot(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		k := newPeerKit(t, "a", "b", "c")
		k.tune = func(_ string, c *raft.Config) { c.TrailingLogs = 1 }
		k.start()
		l := k.leader()
		behind := k.nodes[k.others(l.id)[0]]
		k.cutOff(behind.id)
		for i := range 3000 {
			if err := l.apply(fmt.Sprintf("%0300d", i)); err != nil {
				t.Fatal(err)
			}
		}
		if err := l.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		k.heal()
		time.Sleep(10 * time.Second)
		if got := behind.fsm.values(); !slices.Equal(got, l.fsm.values()) {
			t.Errorf("%d of %d values arrived", len(got), len(l.fsm.values()))
		}
		if behind.raft.Stats()["last_snapshot_index"] == "0" {
			t.Error("no snapshot was installed")
		}
		k.stop()
	})
}

// Raft skips to the end of a snapshot that it refuses through WriteTo, which reads nothing.
func TestRaftRefusesASnapshotUnread(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		k := newPeerKit(t, "a", "b", "c")
		k.start()
		l := k.leader()
		from := k.others(l.id)[0]
		req := snapshotRequest(1 << 50)
		req.RPCHeader, req.Leader, req.Term = rpcHeaderOf(from), []byte(from), 0
		req.LastLogTerm = 0
		var resp raft.InstallSnapshotResponse
		began := time.Now()
		err := k.nodes[from].transport.InstallSnapshot(raft.ServerID(l.id), "", req, &resp, endless{})
		if err != nil || resp.Success || resp.Term != l.raft.CurrentTerm() || time.Since(began) > 5*time.Second {
			t.Errorf("%v, %+v after %v", err, resp, time.Since(began))
		}
		if err := l.apply("still leads"); err != nil {
			t.Error(err)
		}
		k.stop()
	})
}

// An answer counts for calls that had begun when it was asked for, and once for each node.
func TestAnswersCountForEarlierCallsOnly(t *testing.T) {
	g := &readBarrier{transport: &Transport{self: []byte("a")}}
	servers := []raft.Server{{ID: "a"}, {ID: "b"}, {ID: "c"}, {ID: "d"}, {ID: "e"}}
	first := g.begin(7, servers)
	second := g.begin(7, servers)
	g.answered("b", first.number, 7, nil)
	g.answered("b", first.number, 7, nil)
	g.answered("x", second.number, 7, nil)
	g.answered("c", second.number, 7, errNetClosed)
	if first.missing != 1 || second.missing != 2 {
		t.Fatalf("%d and %d answers needed, want 1 and 2", first.missing, second.missing)
	}
	g.answered("c", second.number, 6, nil)
	if err := <-first.done; err != nil || second.missing != 1 {
		t.Fatalf("%v, %d more needed", err, second.missing)
	}
	g.answered("d", second.number, 8, nil)
	if err := <-second.done; !errors.Is(err, raft.ErrNotLeader) {
		t.Errorf("a later term: %v", err)
	}
}

// TestRequestsOfAFormerTerm: what was read of the log for a term that has passed is not sent: it may be of two logs.
func TestRequestsOfAFormerTerm(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		k := newPeerKit(t, "a", "b", "c")
		k.start()
		l := k.leader()
		request := func(term uint64) error {
			args := entriesUpTo(0, 1)
			args.RPCHeader, args.Leader, args.Term = rpcHeaderOf(l.id), []byte(l.id), term
			if err := l.logs.GetLog(1, args.Entries[0]); err != nil {
				t.Fatal(err)
			}
			return l.transport.AppendEntries(raft.ServerID(k.others(l.id)[0]), "", args, &raft.AppendEntriesResponse{})
		}
		now := l.raft.CurrentTerm()
		if err := request(now); err != nil {
			t.Errorf("in its term: %v", err)
		}
		if err := request(now - 1); !errors.Is(err, errTermPassed) {
			t.Errorf("in a former one: %v", err)
		}
		k.stop()
	})
}
