package cluster

import (
	"errors"

	"github.com/streamd/streamd/internal/journal"
)

// tightTrailBytes is how much of the log before their snapshots all shards together keep on a tight
// disk. It spares a sound follower a snapshot.
const tightTrailBytes = 4 << 20

// nextRequestBytes is the memory that a replica without state needs to go on storing entries. Larger
// requests ask with MakeRoom.
const nextRequestBytes = 1 << 20

var errLogDropped = errors.New("the leader's disk has no room for the log that is written during the transfer")

// diskTight reports whether the disk has no room for entries that only other nodes need.
func (s *bundledShard) diskTight() bool {
	b := s.node.options.Bundles
	return b.Full() || b.Tight != nil && b.Tight()
}

// RoomFor returns an error if the log or the memory has no room for a leader's request. The follower
// then falls behind, whereas a failed write would end it.
func (f *throttledFollower) RoomFor(bytes int) error {
	// Twice the size allows for the headers of the frames, and for another shard's request.
	if f.shard.diskTight() && !f.shard.node.logs.HasRoom(2*int64(bytes)) {
		return journal.ErrNoSpace
	}
	exhausted := f.shard.node.options.MemoryExhausted
	if exhausted != nil && lacksMemory(f.Lack()) && exhausted(nextRequestBytes) {
		return journal.ErrNoMemory // the freed state has not been collected yet
	}
	return nil
}

// giveUp ends a transfer for lack of disk space. Raft begins another with the newest snapshot. The
// caller holds mu.
func (s *bundledShard) giveUp(id string, t *catchUp) {
	t.keep = 0
	if _, again := s.node.outrun.Swap(replicaKey{s.id, id}, true); !again {
		s.node.logger.Warn("a node cannot catch up: write less, speed up its link, or enlarge this disk",
			"group", s.id, "node", id, "error", errLogDropped)
	}
}

type replicaKey struct {
	group uint16
	node  string
}

// gaveUpOn reports whether a transfer to a node was given up, and the node has not caught up since.
func gaveUpOn(n *Node, id string) bool {
	for key := range n.outrun.Range {
		if key.(replicaKey).node == id {
			return true
		}
	}
	return false
}

// stillKept returns an error if the log is no longer kept for a transfer.
func (s *bundledShard) stillKept(t *catchUp) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.keep == 0 {
		return errLogDropped
	}
	return nil
}
