package peer

import "github.com/hashicorp/raft"

// This file corrects what Raft v1.8.0 gets wrong when the log of a follower differs from its
// leader's.

// afterSnapshot corrects Raft's record of its last log entry after Raft has installed a snapshot.
// Raft drops the log that the snapshot replaced, but still treats the last entry of that log as the
// newest. If that entry is past the snapshot's end, and only a deposed leader had it, Raft refuses
// the entries that follow the snapshot. The leader then sends the same snapshot again and again,
// until the node is restarted.
//
// So afterSnapshot hands Raft the entry that the snapshot ends with, in the name and term of the
// leader that sent the snapshot. The log pretends to have a different entry at that index
// (Log.MaskSnapshotEnd). Raft therefore truncates the log from that index on, and treats the new
// entry as the last. The log does not store the new entry, because the snapshot has it. If another
// term has begun meanwhile, Raft refuses the entry, and the next leader sends a snapshot of its
// own.
//
// afterSnapshot runs on the goroutine that sends Raft's answers. The queue to Raft has room: the
// snapshot's request had a place in the queue, and still counts as unanswered.
func (t *Transport) afterSnapshot(q *peerRequest, a raft.RPCResponse) {
	m, ok := q.command.(*raft.InstallSnapshotRequest)
	if ok {
		t.snapshotEnded(m, a.Error)
	}
	if !ok || a.Error != nil || t.log == nil || m.LastLogIndex <= 1 {
		return
	}
	if r, ok := a.Response.(*raft.InstallSnapshotResponse); !ok || !r.Success {
		return
	}
	defer t.log.MaskSnapshotEnd(m.LastLogIndex)()
	settled := make(chan raft.RPCResponse, 1)
	t.consume <- raft.RPC{RespChan: settled, Command: &raft.AppendEntriesRequest{
		RPCHeader: m.RPCHeader, Term: m.Term, Leader: m.Leader, //nolint:staticcheck // Raft still reads it
		Entries: []*raft.Log{{Index: m.LastLogIndex, Term: m.LastLogTerm, Type: raft.LogNoop}},
	}}
	select {
	case <-settled:
	case <-t.closed:
	}
}

// boundCommit lowers the commit index in a request to the request's last entry, or to PrevLogEntry
// if the request has no entries. Raft would apply the leader's commit index to all entries of this
// node, but entries after those of the request may come from a deposed leader. Such requests occur:
// a leader that is slow to read its commit index asks about older entries and reports newer ones as
// committed.
func boundCommit(m *raft.AppendEntriesRequest) {
	m.LeaderCommitIndex = min(m.LeaderCommitIndex, m.PrevLogEntry+uint64(len(m.Entries)))
}

// skipSnapshot removes from a request the entries that are in this node's newest snapshot and no
// longer in its log. Raft does not find the entry before them and would refuse the request. If the
// answers to the leader's last requests were lost, the leader would then ask about ever older
// entries, and would commit nothing with this node. All entries in a snapshot are committed, so
// every leader has the same ones.
func (t *Transport) skipSnapshot(m *raft.AppendEntriesRequest) {
	if t.log == nil || len(m.Entries) == 0 {
		return
	}
	if first, _ := t.log.FirstIndex(); first > 0 && m.PrevLogEntry >= first {
		return
	}
	index, term := t.log.SnapshotEnd()
	if m.PrevLogEntry >= index {
		return
	}
	m.Entries = m.Entries[min(index-m.PrevLogEntry, uint64(len(m.Entries))):]
	m.PrevLogEntry, m.PrevLogTerm = index, term
}

// has reports whether this node already has the last entry of an offered snapshot, in its log or in
// its own snapshot. The node then has all earlier entries too. Raft must not see such a snapshot.
// Raft would either roll back to it and drop the entries confirmed since, or refuse it for ever.
// Such a snapshot comes from a leader that removed an unreachable replica and added it again: the
// leader may still be sending to the old replica.
func (t *Transport) has(m *raft.InstallSnapshotRequest) bool {
	r := t.bound.Load()
	if r == nil || t.log == nil || r.CurrentTerm() != m.Term {
		return false
	}
	if index, _ := t.log.SnapshotEnd(); index >= m.LastLogIndex {
		return true
	}
	var l raft.Log
	return t.log.GetLog(m.LastLogIndex, &l) == nil && l.Term == m.LastLogTerm && t.log.Sync(m.LastLogIndex) == nil
}
