package store

import "cmp"

// keepBytes bounds the size of the entries that Keep retains. The bound is four times the
// snapshot's size if that is more.
const keepBytes = 1 << 30

// Keep makes DeleteRange retain the entries from an index on, for a node that catches up. Index 0
// ends the retention.
func (g *GroupLog) Keep(from uint64) { g.kept.Store(from) }

// LimitTrail sets how many bytes of entries DeleteRange retains apart from those of Keep. 0 restores
// the default.
func (g *GroupLog) LimitTrail(bytes int64) { g.maxTrail.Store(bytes) }

// keptBegin returns the first entry that stays in the log after a snapshot of the given size. The
// caller holds mu.
func (g *GroupLog) keptBegin(snapshotBytes int64) uint64 {
	begin := g.trailBegin(cmp.Or(g.maxTrail.Load(), max(trailBytes, snapshotBytes)))
	from := g.kept.Load()
	if from == 0 || from >= begin || g.reach(from, g.last(), max(keepBytes, 4*snapshotBytes)) < g.last() {
		return begin
	}
	return from
}

// Reach returns the first index at which the entries after `after` exceed the given size, or upTo
// if that is lower. It does not wait for the disk: ok is false while the log is being written.
func (g *GroupLog) Reach(after, upTo uint64, bytes int64) (index uint64, ok bool) {
	if !g.mu.TryRLock() {
		return 0, false
	}
	defer g.mu.RUnlock()
	return g.reach(after, upTo, bytes), true
}

func (g *GroupLog) reach(after, upTo uint64, bytes int64) uint64 {
	for index := max(after+1, g.first); index < min(upTo, g.first+uint64(len(g.places))); index++ {
		bytes -= g.places[index-g.first].Size
		if bytes < 0 {
			return index
		}
	}
	return upTo
}
