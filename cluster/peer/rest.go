package peer

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Whenever its CommitTimeout ends, Raft repeats the commit index to each follower. That timeout
// cannot be longer, because Raft also waits for it after a failure. So the transport holds such a
// request back for as long as it would tell the follower nothing.

// restingRequests are the requests of one group that are held back.
type restingRequests struct {
	grown   atomic.Pointer[chan struct{}] // closed when the log grows; nil if nobody waits
	resumes atomic.Pointer[time.Time]     // no request is held before that time
}

// suspend lets all requests pass for a while. A handover needs that, because Raft may wait for the
// answer to one more request.
func (r *restingRequests) suspend(d time.Duration) {
	r.resumes.Store(new(time.Now().Add(d)))
	r.wake()
}

func (r *restingRequests) suspended() bool {
	resumes := r.resumes.Load()
	return resumes != nil && time.Now().Before(*resumes)
}

// wake makes the held requests check again. It is called after entries were added to the log.
func (r *restingRequests) wake() {
	if grown := r.grown.Swap(nil); grown != nil {
		close(*grown)
	}
}

// next returns a channel that the next wake closes.
func (r *restingRequests) next() <-chan struct{} {
	for fresh := make(chan struct{}); ; r.grown.CompareAndSwap(nil, &fresh) {
		if grown := r.grown.Load(); grown != nil {
			return *grown
		}
	}
}

// hold waits while a request is needless. It reports whether the request must be dropped, because
// new entries would wait a round trip for its answer. Dropping it confirms no entry.
func (r *restingRequests) hold(t *Transport, id raft.ServerID, args *raft.AppendEntriesRequest) (drop bool) {
	for !r.suspended() && t.needless(id, args) {
		grown := r.next()
		// Raft counts an entry a moment after the log has it.
		if t.bound.Load().LastIndex() > args.PrevLogEntry || t.log.GetLog(args.PrevLogEntry+1, new(raft.Log)) == nil {
			return true
		}
		select {
		case <-grown:
		case <-t.net.heartbeats.due():
		case <-t.closed:
			return false
		}
	}
	return false
}

// needless reports whether a follower answers its heartbeats, and knows all that a request says.
func (t *Transport) needless(id raft.ServerID, args *raft.AppendEntriesRequest) bool {
	reported := t.net.options.Reported
	r := t.bound.Load()
	if len(args.Entries) > 0 || reported == nil || t.log == nil || r == nil || !wanted(r, id, args.Term) {
		return false
	}
	follower := t.copies.of(id, args.Term)
	if follower.synced != args.PrevLogEntry || time.Since(follower.heard) > t.net.heartbeats.every*3/2 {
		return false
	}
	term, commit := reported(string(id), t.group)
	return term == args.Term && commit == args.PrevLogEntry
}
