package cluster

import (
	"errors"
	"slices"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/internal/journal"
)

// A replica whose state does not fit into memory has a group.Lack that may last for days. Each
// attempt to end it fills the memory, and each snapshot burdens the leader. So the replica tries
// only if the state may fit. Otherwise it asks for a snapshot only to shorten its log.

func lacksMemory(lack *group.Lack) bool { return lack != nil && errors.Is(lack, journal.ErrNoMemory) }

// MakeRoom frees the state if a leader's request does not fit beside it.
func (f *throttledFollower) MakeRoom(bytes int) {
	exhausted := f.shard.node.options.MemoryExhausted
	if exhausted != nil && exhausted(int64(bytes)) {
		f.Suspend(journal.ErrNoMemory)
		exhausted(int64(bytes)) // collects that state
	}
}

// awaitMemory returns when the replica no longer lacks memory, or is no longer needed.
func (s *bundledShard) awaitMemory() {
	n := s.node
	n.logger.Error("the shard does not fit into this node's memory: the replica stores entries and votes, "+
		"but applies none until the node has more memory or the shard less data", "group", s.id)
	defer s.wanted.Store(0)
	tried, wait := time.Now(), lackPause
	snapshot, logBytes := s.snapshotIndex(), s.log.Bytes()
	for lacksMemory(s.group.Lack()) && n.pause(lackPause) && !s.away() {
		newest := s.snapshotIndex()
		fits := s.mayFit()
		due := fits && time.Since(tried) >= wait
		if newest > snapshot {
			s.group.IfUnloaded(s.shortenLog)
			logBytes = s.log.Bytes()
		}
		if due || fits && newest > snapshot {
			s.group.Retry()
			tried = time.Now()
			wait = min(2*wait, maxRebuildBackoff)
		}
		snapshot = newest
		logBytes = min(logBytes, s.log.Bytes())
		long := s.log.Bytes()-logBytes > max(4*tidyBytes, s.log.SnapshotBytes())
		if (due || long) && s.wanted.Load() <= newest {
			s.wanted.Store(s.group.Raft().CommitIndex())
		}
	}
	if s.group.Lack() == nil {
		n.logger.Info("this replica applies entries again", "group", s.id)
	}
}

// neededSnapshot returns groupState.Needs for a replica that lacks memory.
func (s *bundledShard) neededSnapshot(lack *group.Lack) uint64 {
	if wanted := s.wanted.Load(); wanted >= lack.Index && wanted > s.durable.Load().index {
		return wanted
	}
	return 0
}

// shortenLog drops the entries that an adopted snapshot replaces, and that Raft will not read again.
func (s *bundledShard) shortenLog(committed uint64) {
	if end := min(committed, s.snapshotIndex(), s.group.Raft().AppliedIndex()); end > 1 {
		_ = s.log.DeleteRange(0, end-1) // a disk failure stops the node
	}
}

// mayFit reports false if this node is known to be too small for the state. It asks all replicas,
// because an attempt is least welcome during an election.
func (s *bundledShard) mayFit() bool {
	n := s.node
	placed := n.host.committed.Load().shard(s.id)
	return placed == nil || !slices.ContainsFunc(placed.Replicas, func(id string) bool {
		return n.alive(id) && tooSmall(int(s.id)-shardGroup, *n.capacity.Load(), n.watch.said(id).Room)
	})
}

// tooSmall reports whether a node has no room for a larger node's state of a shard.
func tooSmall(at int, own, larger facts.Room) bool {
	if at >= len(larger.Shards) || own.MemoryLimit == 0 || own.MemoryLimit >= larger.MemoryLimit {
		return false
	}
	bytes := larger.Shards[at].Memory
	for other, size := range own.Shards {
		if other != at {
			bytes += size.Memory
		}
	}
	return bytes > own.Max.Memory
}
