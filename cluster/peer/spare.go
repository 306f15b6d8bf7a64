package peer

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A commit needs only the fastest majority. A follower that answers later is spare. Under load, the
// leader pauses before its next request to a spare follower, so that the follower receives and
// syncs many entries at once. The leader decides this again at each answer. If a follower of the
// majority slows down or dies, a commit waits for the rest of one pause, and the spare follower
// takes its place.
const (
	sparePause = 4 * time.Millisecond
	// hurryFor is how long there are no pauses after a client has waited for a spare follower.
	hurryFor = time.Second
)

// sparePauses tracks the pauses of a leader's replication.
type sparePauses struct {
	mu      sync.Mutex                  // guards the fields below; no other lock is taken while it is held
	resumed map[raft.ServerID]time.Time // when the last pause of a follower ended, or was skipped
	hurried time.Time
	cancel  chan struct{} // closed by hurry; nil if no pause has begun since
}

// pause waits after the answer to a request that was sent at the given time, unless the replication
// was idle before that request.
func (p *sparePauses) pause(id raft.ServerID, sent time.Time) {
	cancel := p.begin(id, sent)
	if cancel == nil {
		return
	}
	timer := time.NewTimer(sparePause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-cancel:
	}
}

// begin returns the channel that ends the pause early, or nil if there is no pause.
func (p *sparePauses) begin(id raft.ServerID, sent time.Time) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.resumed == nil {
		p.resumed = map[raft.ServerID]time.Time{}
	}
	now := time.Now()
	if sent.Sub(p.resumed[id]) > sparePause || now.Sub(p.hurried) < hurryFor {
		p.resumed[id] = now
		return nil
	}
	p.resumed[id] = now.Add(sparePause)
	if p.cancel == nil {
		p.cancel = make(chan struct{})
	}
	return p.cancel
}

func (p *sparePauses) hurry() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hurried = time.Now()
	if p.cancel != nil {
		close(p.cancel)
		p.cancel = nil
	}
}

// Hurry sends entries to all followers without pauses for the next second, because a client waits
// for more replicas than a commit needs.
func (t *Transport) Hurry() { t.pauses.hurry() }

// spare reports whether a majority has the entries of a request without the follower that has just
// confirmed them. It must be called before that answer is noted in copies, or two followers could
// each count on the other. A follower that is catching up is never spare.
func (t *Transport) spare(id raft.ServerID, args *raft.AppendEntriesRequest) bool {
	r, last := t.bound.Load(), args.Entries[len(args.Entries)-1].Index
	if r == nil || last < args.LeaderCommitIndex {
		return false
	}
	voters, have := 0, 0
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if string(s.ID) == string(t.self) || s.ID != id && t.copies.of(s.ID, args.Term).synced >= last {
			have++
		}
	}
	return have > voters/2
}
