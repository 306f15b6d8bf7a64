package peer

import (
	"time"

	"github.com/hashicorp/raft"
)

// Raft's answer to a heartbeat waits while the follower syncs entries. If the syncs of a majority
// take longer than the lease, the leader would step down, and an election needs even more syncs. So
// the transport answers these heartbeats. Such an answer only prolongs the lease: it confirms no
// entry, and no read relies on it.

// maxBusy is for how long heartbeats are answered behind one request. After that, the disk stalls.
const maxBusy = 5 * time.Second

// busyFollower describes the request with entries that Raft works on. Transport.mu guards it.
type busyFollower struct {
	term  uint64    // of the request; 0: there is none
	since time.Time // of the first heartbeat behind it
}

// answerBusy returns the answer to a heartbeat that would wait for entries of the same leader. It
// returns nil if Raft must get the request.
func (t *Transport) answerBusy(m *raft.AppendEntriesRequest) *raft.AppendEntriesResponse {
	r := t.bound.Load()
	if !heartbeat(m) || r == nil || r.CurrentTerm() != m.Term {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.busy.term == 0 || t.busy.term != m.Term {
		return nil
	}
	if t.busy.since.IsZero() {
		t.busy.since = time.Now()
	}
	if time.Since(t.busy.since) >= maxBusy {
		return nil
	}
	if t.syncing.request != nil && len(t.consume) == 0 { // Raft runs, and would miss its leader
		t.consume <- raft.RPC{Command: new(*m), RespChan: make(chan raft.RPCResponse, 1)}
	}
	return &raft.AppendEntriesResponse{RPCHeader: t.header(), Term: m.Term, LastLog: r.LastIndex(), Success: true}
}
