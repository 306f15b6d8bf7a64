package peer

import "github.com/hashicorp/raft"

// Raft sends a follower one request at a time, so the size of a request limits what a distant
// follower takes in a round trip. Raft's own limit counts entries, whatever their size, and also
// sizes its buffers. So that limit stays low, and the transport extends a full request by bytes.
const (
	// raftBatchEntries is Raft's MaxAppendEntries in package group.
	raftBatchEntries = 16
	// maxBatchEntries bounds how long a follower's Raft is busy with one request.
	maxBatchEntries = 8192
)

func wireSize(e *raft.Log) int { return entryHeadBytes + len(e.Data) + len(e.Extensions) }

// batch returns the entries of one request: at least one, and else at most Limits.AppendBytes. It
// may read entries from the log, so the caller must check the term afterwards.
func (t *Transport) batch(entries []*raft.Log) ([]*raft.Log, error) {
	room := t.net.limits.AppendBytes
	for i, e := range entries {
		if err := t.fillData(e); err != nil {
			return nil, err
		}
		room -= wireSize(e)
		if i > 0 && room < 0 || i == maxEntriesPerFrame {
			return entries[:i], nil
		}
		if t.placeholder(e) {
			return nil, raft.ErrLogNotFound // Raft sends the snapshot next
		}
	}
	r := t.bound.Load()
	if len(entries) < raftBatchEntries || r == nil || t.log == nil {
		return entries, nil
	}
	last := min(r.LastIndex(), entries[0].Index+maxBatchEntries-1)
	for index := entries[len(entries)-1].Index + 1; index <= last; index++ {
		e := new(raft.Log)
		if t.log.GetLog(index, e) != nil || t.placeholder(e) || wireSize(e) > room {
			break
		}
		room -= wireSize(e)
		entries = append(entries, e)
	}
	return entries, nil
}

// fillData reads a command again if Raft got it without its data: see store.GroupLog.Lean.
func (t *Transport) fillData(e *raft.Log) error {
	if e.Type != raft.LogCommand || e.Data != nil || t.log == nil {
		return nil
	}
	return t.log.GetLog(e.Index, e)
}

// placeholder reports whether an entry may be the log's placeholder for the end of a snapshot. A
// request gets one if the log is compacted while it is read. A follower must never store it.
func (t *Transport) placeholder(e *raft.Log) bool {
	if e.Type != raft.LogNoop || t.log == nil {
		return false
	}
	first, err := t.log.FirstIndex()
	return err != nil || first == 0 || e.Index < first
}
