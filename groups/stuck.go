package groups

import "github.com/streamd/streamd/stream"

// Stuck says why a retry is stuck. A stuck retry has no due time: its delivery has failed for good,
// and its dead letter cannot be stored. 0: the retry is not stuck.
type Stuck uint8

// Bits of Stuck. StuckDead is always set.
const (
	StuckDead  Stuck = 1 << iota // the entry is to become a dead letter
	StuckFatal                   // XNACK FATAL was sent: the delivery count does not matter
	StuckLone                    // only new options help, not a change to the dead-letter stream
)

// A stuck entry is stored as a retry with an impossibly late due time: the bits from stuckShift on
// are its Stuck, and the bits below are the time when it got stuck. So it never appears among the
// entries that are due, and code that does not know of stuck entries keeps it.
const (
	stuckShift = 58
	stuckFrom  = int64(StuckDead) << stuckShift
	loneFrom   = int64(StuckLone) << stuckShift
)

// PutStuck records that entry id has been stuck since sinceMS, whether it is pending or not. owner
// is the last consumer that had it, or nil.
func (g *Group) PutStuck(id stream.ID, owner *Consumer, sinceMS, count int64, why Stuck) {
	g.putRetry(id, owner, min(max(sinceMS, 0), stuckFrom-1)|int64(why|StuckDead)<<stuckShift, count)
}

// NumStuck counts the stuck entries, which NumRetries includes.
func (g *Group) NumStuck() int64 {
	if g.ext == nil {
		return 0
	}
	return g.ext.stuck
}

// EachStuck calls visit for the stuck entries, the longest stuck first, until visit returns false.
// If lone is true it visits only the entries with StuckLone, otherwise only the entries without it.
// visit may make the same changes as in ByDue, and may pass any time to PutRetry.
func (g *Group) EachStuck(lone bool, visit func(Pending) bool) {
	if g.NumStuck() == 0 {
		return
	}
	from, to := stuckFrom, loneFrom
	if lone {
		from, to = loneFrom, noSince
	}
	w := newWalk(g, to-1)
	w.sorted, w.moves = true, true
	w.after, w.started = position{from - 1, stream.MaxID}, true
	w.begin(retry)
	for w.collect() && w.visit(visit) {
	}
	w.end()
}

// isStuck reports whether e is a stuck entry.
func (e *entry) isStuck() bool { return e.kind == retry && e.since >= stuckFrom }

// countRetry updates the counters if e is a retry that was added (n = 1) or is about to be removed
// (n = -1).
func (g *Group) countRetry(e *entry, n int64) {
	if e.kind != retry {
		return
	}
	x := g.extend()
	x.retries += n
	if e.since == ReturnedMS {
		x.returned += n
	}
	if e.isStuck() {
		x.stuck += n
		g.home.stuck += n
	}
}
