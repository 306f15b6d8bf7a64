package peer

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/nettest"
)

// TestNotices: a follower is told of what it has, once it is committed, and once; not while entries tell it.
func TestNotices(t *testing.T) {
	const term = 5
	var n commitNotices
	at := time.Unix(1, 0)
	answer := func(prev, last, commit uint64, success bool) bool {
		args := entriesUpTo(prev, last)
		for _, e := range args.Entries {
			e.Term = term
		}
		args.LeaderCommitIndex, args.PrevLogTerm = commit, term
		return n.answered("a", args, &raft.AppendEntriesResponse{Term: term, Success: success}, at)
	}
	next := func(what string, commit, want uint64, wantWait time.Duration) {
		t.Helper()
		args, wait := n.next("a", term, commit, at)
		var got uint64
		if args != nil {
			got = args.LeaderCommitIndex
			if args.Term != term || args.PrevLogTerm != term || got > args.PrevLogEntry || len(args.Entries) > 0 {
				t.Errorf("%s: %+v", what, args)
			}
		}
		if got != want || wait != wantWait {
			t.Errorf("%s: told %d after %v, want %d after %v", what, got, wait, want, wantWait)
		}
	}
	if n.answered("a", entriesUpTo(0, 0), &raft.AppendEntriesResponse{Success: true}, at) {
		t.Error("a heartbeat is owed a notice")
	}
	if !answer(3, 7, 3, true) {
		t.Error("entries are owed none")
	}
	if answer(7, 9, 7, true) {
		t.Error("two are to see to it")
	}
	next("at once", 9, 0, noticeAfter)
	at = at.Add(noticeAfter - 1)
	next("a moment too early", 9, 0, 1)
	at = at.Add(1)
	next("nothing is committed yet", 7, 0, noticeAfter)
	next("a part is", 8, 8, 0)
	next("the same", 8, 0, noticeAfter)
	next("more than the follower has", 20, 9, 0)
	next("all was told", 20, 0, 0)
	if answer(9, 9, 9, true) {
		t.Error("it knows, and is owed a notice")
	}
	if !answer(9, 12, 9, true) {
		t.Error("the next entries are owed none")
	}
	answer(12, 12, 12, true) // Raft has told meanwhile
	next("Raft has told it", 12, 0, 0)
	answer(12, 15, 12, true)
	answer(15, 16, 12, false) // it lacks what came before
	next("it has another log", 16, 0, 0)
	answer(12, 15, 12, true)
	if args, wait := n.next("a", term+1, 15, at.Add(time.Second)); args != nil || wait != 0 {
		t.Error("told of what it had in another term")
	}
}

// TestFollowersHearWhatIsCommitted: soon, though Raft would tell them after ten seconds; and then there are heartbeats only.
func TestFollowersHearWhatIsCommitted(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		k := newPeerKit(t, "a", "b", "c")
		k.tune = func(_ string, c *raft.Config) { c.CommitTimeout = 10 * time.Second }
		k.start()
		l := k.leader()
		time.Sleep(time.Second)
		for i := range 10 {
			if err := l.apply(fmt.Sprint(i)); err != nil {
				t.Fatal(err)
			}
			pause := 3 * noticeAfter / 2
			if i%2 == 1 { // readers wait
				pause = noticeAfter / 2
				for _, id := range k.others(l.id) {
					for group, transport := range *l.net.groups.Load() {
						l.net.HurryCommit(group, raft.ServerID(id), transport.bound.Load().LastIndex())
					}
				}
			}
			time.Sleep(pause)
			for _, id := range k.others(l.id) {
				if got := len(k.nodes[id].fsm.values()); got != i+1 {
					t.Errorf("%s knows of %d committed entries of %d", id, got, i+1)
				}
			}
		}
		_, sent, _ := l.net.Messages()
		time.Sleep(2 * time.Second)
		_, now, _ := l.net.Messages()
		if n := now - sent; n < 2*10 || n > 2*40 {
			t.Errorf("%d messages to two followers in 2 s of rest", n)
		}
		k.stop()
	})
}

// TestHeartbeatsLeaveTogether: those of several groups share a write, and none waits longer than it may.
func TestHeartbeatsLeaveTogether(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		_, a, b := netPair(t, func(a, _ *Options) { a.Limits.HeartbeatDelay = 30 * time.Millisecond })
		defer closeNets(t, a, b)
		over := make(chan struct{})
		defer close(over)
		serve := func(group uint16) *Transport {
			there := b.NewTransport(group)
			go func() {
				for {
					select {
					case rpc := <-there.Consumer():
						rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil)
					case <-over:
						return
					}
				}
			}()
			return a.NewTransport(group)
		}
		groups := []*Transport{serve(1), serve(2), serve(3)}
		beat := func(g *Transport, entries ...*raft.Log) time.Duration {
			began := time.Now()
			header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: g.self, Addr: g.self}
			args := &raft.AppendEntriesRequest{RPCHeader: header, Term: 1, Leader: g.self, Entries: entries}
			if err := g.AppendEntries("b", "b", args, &raft.AppendEntriesResponse{}); err != nil {
				t.Error(err)
			}
			return time.Since(began)
		}
		beat(groups[0]) // connects
		synctest.Wait() // a writer that is still at work would take the next heartbeat along
		took := make(chan time.Duration, len(groups))
		for i, g := range groups {
			go func() {
				time.Sleep(time.Duration(i) * 10 * time.Millisecond)
				took <- beat(g) + time.Duration(i)*10*time.Millisecond
			}()
		}
		for range groups {
			if d := <-took; d < 30*time.Millisecond || d > 31*time.Millisecond {
				t.Errorf("answered %v after the first was sent, want 30ms", d)
			}
		}
		if d := beat(groups[0], &raft.Log{Index: 1, Term: 1}); d > time.Millisecond {
			t.Errorf("entries waited %v", d)
		}
	})
}
