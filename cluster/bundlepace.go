package cluster

import (
	"sync/atomic"

	"github.com/streamd/streamd/cluster/group"
)

// A follower with bundles may wait for its disk, or for a file from a peer. Meanwhile Raft would
// queue 128 batches of committed entries in memory, up to a gigabyte, and then stop answering
// heartbeats. So Raft learns of commits only as fast as they are applied, and the other entries
// wait in the log. If many wait there, the leader is slowed down.
const (
	// queueBytes bounds the entries that Raft queues.
	queueBytes = 16 << 20
	// queueEntries is the length of Raft's queue from which it gets no further entries.
	queueEntries = 64
	// fewEntries may always be queued, without a look at their sizes.
	fewEntries = 4
)

// throttledFollower is a peer.Follower.
type throttledFollower struct {
	*group.Group
	shard  *bundledShard
	commit atomic.Uint64 // the commit index that the leader has told last
}

// hasBundles reports whether the node has bundles. Other nodes are not paced.
func (f *throttledFollower) hasBundles() bool {
	stats := f.shard.files.Stats()
	return stats.Bundles > 0 || stats.PendingBytes > 0 || stats.Damaged > 0
}

// LimitCommit implements peer.Follower.
func (f *throttledFollower) LimitCommit(commit uint64) uint64 {
	f.commit.Store(commit)
	first, count := f.Queued()
	switch {
	case commit <= first+fewEntries, !f.hasBundles():
		return commit
	case count >= queueEntries:
		return first
	}
	if limit, ok := f.shard.log.Reach(first, commit, queueBytes); ok {
		return limit
	}
	return first + fewEntries
}

// Overloaded implements peer.Follower. A short queue ends the delay, because only the leader's next
// request fills it again.
func (f *throttledFollower) Overloaded() bool {
	first, count := f.Queued()
	if count <= fewEntries || !f.hasBundles() {
		return false
	}
	commit := f.commit.Load()
	limit, ok := f.shard.log.Reach(first, commit, queueBytes)
	return ok && limit < commit
}
