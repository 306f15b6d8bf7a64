package cluster

import (
	"sync/atomic"

	"github.com/streamd/streamd/cluster/group"
)

// A follower with bundles may wait for its disk, or for a file from a peer. Meanwhile Raft would
// queue 128 batches of committed entries, and then stop answering heartbeats. So Raft learns of
// commits only as fast as they are applied, and the other entries wait in the log. If many wait
// there, the leader is slowed down.
const (
	// queueBytes bounds the entries that Raft queues, by their size in the log.
	queueBytes = 16 << 20
	// queueEntries is the length at which Raft's queue gets no further entries.
	queueEntries = 64
	// fewEntries is how many entries may always be queued, whatever their sizes.
	fewEntries = 4
)

// throttledFollower is a peer.Follower.
type throttledFollower struct {
	*group.Group
	shard  *bundledShard
	commit atomic.Uint64 // the last commit index that the leader has sent
}

// hasBundles reports whether the node has bundles. Nodes without bundles are not throttled.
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
