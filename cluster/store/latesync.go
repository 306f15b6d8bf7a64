package store

import (
	"fmt"
	"sync"

	"github.com/hashicorp/raft"
)

// A leader syncs an entry while its followers write and sync theirs. So a commit takes as long as
// the slower of the two, not as long as both together (Ongaro, Consensus: Bridging Theory and
// Practice, 10.2.1). Raft v1.8.0 does not support this: once StoreLogs returns, it sends the
// entries and counts its own node among those that have them. So StoreLogs returns before the sync,
// and the transport calls Sync between sending the entries and handing Raft the follower's answer.
// While there is another voter, nothing is committed without such an answer.

// lateSyncs lists the writes of a group's log that may not be synced yet.
type lateSyncs struct {
	allowed func() bool // reports whether an entry may be synced after StoreLogs; nil: never

	mu     sync.Mutex
	writes []lateWrite // oldest first; the first ones may be synced already
}

// lateWrite is one write: the index of its last entry, and its position among all writes of the
// node.
type lateWrite struct{ last, position uint64 }

// SyncLater lets StoreLogs return before the entries are synced, whenever allowed returns true. It
// must be called before Raft starts. From then on, Raft may get the answer of a follower only after
// Sync has returned for the entries that the answer is about. The same goes for the answers that
// this node gives as a follower. StoreLogs calls allowed after each write.
func (g *GroupLog) SyncLater(allowed func() bool) { g.late.allowed = allowed }

// leavesSync reports whether StoreLogs may return without syncing the write that ends at position.
// An entry that changes the members is always synced first, because it changes the quorum, and this
// node alone may be the new quorum.
func (g *GroupLog) leavesSync(logs []*raft.Log, position uint64) bool {
	if g.late.allowed == nil || !g.late.allowed() {
		return false
	}
	for _, l := range logs {
		if l.Type != raft.LogCommand {
			return false
		}
	}
	synced := g.logs.log.Synced()
	g.late.mu.Lock()
	defer g.late.mu.Unlock()
	writes := g.late.writes
	// The newest synced write stays in the list, so that Sync need not wait for its entries.
	for len(writes) > 1 && writes[1].position <= synced {
		writes = writes[1:]
	}
	for len(writes) > 0 && writes[len(writes)-1].last >= logs[0].Index { // replaced by logs
		writes = writes[:len(writes)-1]
	}
	g.late.writes = append(writes, lateWrite{logs[len(logs)-1].Index, position})
	return true
}

// Sync returns once the entries up to an index are durable.
func (g *GroupLog) Sync(index uint64) error {
	g.late.mu.Lock()
	position := uint64(0)
	for _, w := range g.late.writes {
		position = w.position
		if w.last >= index {
			break
		}
	}
	g.late.mu.Unlock()
	if err := g.logs.log.Sync(position); err != nil {
		return g.logs.failed(fmt.Errorf("sync entry %d of group %d: %w", index, g.id, err))
	}
	return g.logs.fail.Err()
}
