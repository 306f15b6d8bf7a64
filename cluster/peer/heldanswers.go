package peer

import "github.com/hashicorp/raft"

// delaysAnswers reports whether an entry that this node stores now needs the answer of a follower
// to be committed. Such an answer is passed to Raft only after the entry is synced here too: see
// GroupLog.SyncLater. On a follower, it is this node's own answer that waits.
func (t *Transport) delaysAnswers() bool {
	r := t.bound.Load()
	if r != nil && r.State() == raft.Follower {
		return t.syncing.allowed.Load()
	}
	if r == nil || r.State() != raft.Leader {
		return false
	}
	voters := 0
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter {
			voters++
		}
	}
	return voters > 1
}

// sendsFirst reports whether no other follower was just sent the same last entry. One goroutine
// syncs it while the followers do. Another would wait for that sync, only to wait for its answer.
func (t *Transport) sendsFirst(args *raft.AppendEntriesRequest) bool {
	if len(args.Entries) == 0 {
		return false
	}
	last := args.Entries[len(args.Entries)-1].Index
	return t.lastSent.Swap(last) != last
}

// syncSent syncs the entries of a request in this node's own log.
func (t *Transport) syncSent(args *raft.AppendEntriesRequest) error {
	if len(args.Entries) == 0 || t.log == nil {
		return nil
	}
	return t.log.Sync(args.Entries[len(args.Entries)-1].Index)
}

// syncBefore syncs the entries that Raft is about to confirm to a leader. This node may have stored
// them without a sync: see followerSync, or while it led itself.
func (t *Transport) syncBefore(q *peerRequest, a raft.RPCResponse) raft.RPCResponse {
	m, ok := q.command.(*raft.AppendEntriesRequest)
	if !ok || a.Error != nil || t.log == nil {
		return a
	}
	if r, ok := a.Response.(*raft.AppendEntriesResponse); ok && r.Success {
		a.Error = t.log.Sync(m.PrevLogEntry + uint64(len(m.Entries)))
	}
	return a
}
