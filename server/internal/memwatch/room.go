package memwatch

import "github.com/streamd/streamd/server/machine"

// Producers are refused at Most. Workers and timers go on, because they drain the server, so each
// kind of data that they add has a bound of its own. In the order in which a server meets them:
//
//	Crowded    finished entries go before KEEP is over
//	ErrorRoom  the errors of workers are cut
//	Tight      the history of TRACE gets shorter
//	Room       dead letters wait in their groups
//	Critical   groups with many pending entries get no new ones

const (
	// marginShare is the part of Most by which ops may exceed it. Producers can keep a server at
	// Most for long, and one letter that waits stops its key under KEYORDER.
	marginShare = 32
	// criticalShare is the percentage of its limit by which a full process may still grow.
	criticalShare = 4
	// minScriptBytes is what a script may take however full the process is.
	minScriptBytes = 4 << 20
)

// Crowded reports whether finished entries should make room. They stay within half of the process's
// limit, because a snapshot may keep as many again.
func (w *Watch) Crowded() bool {
	limit := w.Most() / 4 * 3
	if w.process.limit > 0 {
		limit = min(limit, w.process.limit/2)
	}
	return w.Most() > 0 && w.Used() > limit
}

// Tight reports whether writes are about to be refused, or are refused already.
func (w *Watch) Tight() bool { return w.Most() > 0 && w.Used() > w.Most()/16*15 }

// ErrorRoom returns the free bytes that the errors of workers may share. ok is false without a
// limit.
func (w *Watch) ErrorRoom() (bytes int64, ok bool) {
	return max(w.Most()/8*7-w.Used(), 0), w.Most() > 0
}

// Room returns machine.Op.RoomBytes for an op on a database of m: at least 1, or 0 without a limit.
func (w *Watch) Room(m *machine.Machine, db int) int64 {
	limit := w.Most()
	if limit == 0 {
		return 0
	}
	own, last := m.BytesOf(db), &w.heap.last
	if !last.farBelow(m, db, own, limit) {
		*last = memorySum{m, db, w.Used() - own, sumEvery}
	}
	return max(min(limit, 1<<62)+limit/marginShare-last.others-own, 1)
}

// Critical reports whether the process is so near its limit that even workers must add nothing.
// maxmemory does not count, because Redis serves workers above it.
func (w *Watch) Critical() bool {
	p := &w.process
	return p.nearFull && w.Used() > p.maxBytes+p.limit/100*criticalShare
}

// ScriptRoom returns how many bytes a script may take, and the size of the heap with them. Both are
// 0 if the process has no known limit. A script gets a quarter of the free memory, because a table
// needs three times its size while it grows.
func (w *Watch) ScriptRoom() (bytes, heapBytes int64) {
	p := &w.process
	if p.limit == 0 {
		return 0, 0
	}
	free := p.room.Load() - p.input.Load()
	bytes = max(free/4, minScriptBytes)
	return bytes, p.limit/100*inputShare - free + bytes
}
