package peer

import (
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// followerSync moves a follower's sync from Raft's goroutine to the one that sends the answer
// (syncBefore). So no thread has to be woken between the two, and earlier entries are applied
// during the sync. It does so for one request at a time, and Raft learns of no commit of that
// request's entries before they are synced.
type followerSync struct {
	request *raft.AppendEntriesRequest // nil: there is none; guarded by Transport.mu
	allowed atomic.Bool                // the next entries that Raft stores are those of request
}

// admit is called before Raft gets a request. alone says that no other one is unanswered.
func (s *followerSync) admit(m *raft.AppendEntriesRequest, alone bool) {
	switch {
	case s.request != nil:
		m.LeaderCommitIndex = min(m.LeaderCommitIndex, s.request.PrevLogEntry)
		s.allowed.Store(false)
	case alone && len(m.Entries) > 0 && m.LeaderCommitIndex <= m.PrevLogEntry:
		s.request = m
		s.allowed.Store(true)
	}
}

// answered is called after syncBefore.
func (s *followerSync) answered(m *raft.AppendEntriesRequest) {
	if s.request == m {
		s.request = nil
		s.allowed.Store(false)
	}
}
