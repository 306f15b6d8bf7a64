package group

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof"
)

// Figures are the counters and measurements of a group, for INFO and monitoring. Counters begin at
// 0 when this process opens the group.
type Figures struct {
	Status
	Lost           int64 // times that this node lost the leadership
	Entries        int64 // entries that this node proposed
	Bytes          int64
	QueuedBytes    int64 // bytes that wait to be proposed
	InFlightBytes  int64 // bytes that were proposed and whose fate Raft has not reported yet
	Refused        int64 // rounds of commands answered with TRYAGAIN after they were carried out
	InDoubt        int64 // rounds of commands answered with INDOUBT after they were carried out
	Barriers       aof.TimingStats
	BarriersFailed int64
	LeaderHeard    time.Time  // when a follower last heard its leader; zero: never
	Followers      []Follower // on a leader: the other replicas
	Failovers      int64      // elections that this node won without a handover
}

// Follower is another replica as its leader sees it.
type Follower struct {
	Node   string
	Votes  bool
	Synced uint64        // newest entry that the follower has on its disk, as reported in this term
	Behind uint64        // number of the leader's entries after Synced
	Late   time.Duration // age of the first entry after Synced, up to 250 ms stale; 0: none
	Heard  time.Time     // when the follower last answered in this term; zero: never
}

// barrier counts one attempt to prove that this node leads.
func (c *counters) barrier(began time.Time, err error) {
	if err != nil {
		c.barriersFailed.Add(1)
		return
	}
	now := time.Now()
	c.barriers.Record(now, now.Sub(began))
}

// Figures returns the counters and measurements of the group. It neither waits nor reads from the
// disk.
func (g *Group) Figures() Figures {
	c := &g.counters
	f := Figures{
		Status: g.Status(), Lost: c.lost.Load(), Entries: c.entries.Load(), Bytes: c.bytes.Load(), InFlightBytes: c.inFlight.Load(),
		QueuedBytes: g.proposals.queued.Load(), Refused: g.proposals.refused.Load(), InDoubt: g.proposals.doubted.Load(),
		Barriers: c.barriers.Stats(time.Now()), BarriersFailed: c.barriersFailed.Load(), Failovers: c.failovers.Load(),
	}
	term := g.term.Load()
	if term == 0 {
		f.LeaderHeard = g.raft.LastContact()
		return f
	}
	for _, s := range g.configuration() {
		if s.ID == g.options.Node {
			continue
		}
		synced, heard := g.options.Peers.Copied(s.ID, term)
		fo := Follower{Node: string(s.ID), Votes: s.Suffrage == raft.Voter, Synced: synced, Heard: heard}
		if f.Last > synced {
			fo.Behind, fo.Late = f.Last-synced, g.lateness.of(s.ID, synced)
		}
		f.Followers = append(f.Followers, fo)
	}
	return f
}

// followerLags tracks how long each follower has been missing entries that the leader has.
type followerLags struct {
	mu   sync.Mutex // guards late; no other lock is taken while it is held
	late map[raft.ServerID]followerLag
}

type followerLag struct {
	next     uint64    // index of the first entry that the follower lacked
	appended time.Time // when the leader appended the entry `next`
	seen     time.Time // when Measure first found that the follower lacked `next`
}

// The method of returns how late follower id is. synced is the index up to which the follower has
// synced the log.
func (l *followerLags) of(id raft.ServerID, synced uint64) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	at, ok := l.late[id]
	switch {
	case !ok:
		return 0
	case at.next == synced+1:
		return max(time.Since(at.appended), 0)
	}
	// The follower has received the entry `next` after Measure found it missing. So return how late
	// the follower was at that time.
	return max(at.seen.Sub(at.appended), 0)
}

// Measure finds out how late the followers are and keeps it for Figures. It may read from the log.
func (g *Group) Measure() {
	l := &g.lateness
	term, last, now := g.term.Load(), g.raft.LastIndex(), time.Now()
	found := map[raft.ServerID]followerLag{}
	for _, s := range g.configuration() {
		synced, _ := g.options.Peers.Copied(s.ID, term)
		if term == 0 || s.ID == g.options.Node || synced >= last {
			continue
		}
		l.mu.Lock()
		at, known := l.late[s.ID]
		l.mu.Unlock()
		at.seen = now
		if !known || at.next != synced+1 {
			at.next = synced + 1
			at.appended = g.appendedAt(synced, now)
		}
		found[s.ID] = at
	}
	l.mu.Lock()
	l.late = found
	l.mu.Unlock()
}

// appendedAt returns when the leader got the entry after synced. It returns now if that time is
// unknown, because the entry is no longer in the log or the follower has not answered in this term.
func (g *Group) appendedAt(synced uint64, now time.Time) time.Time {
	var log raft.Log
	if synced == 0 || g.logs.GetLog(synced+1, &log) != nil || log.AppendedAt.IsZero() {
		return now
	}
	return log.AppendedAt
}
