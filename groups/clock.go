package groups

import "math"

// restart gives more time to deliveries made before atMS. Each delivery time moves forward by
// extraMS, but not beyond atMS.
type restart struct{ atMS, extraMS int64 }

const (
	maxRestarts  = 16 // most restarts that a group stores one by one
	restartBytes = 16
)

// Restart gives more time to entries that were delivered before atMS. HeldSince then moves their
// delivery times forward by extraMS, but not beyond atMS. Several calls add up.
func (g *Group) Restart(atMS, extraMS int64) {
	g.mustOwn()
	if extraMS <= 0 {
		return
	}
	x := g.extend()
	if n := len(x.restarts); n == maxRestarts {
		// Merge the two oldest. A delivery before either restart gets the extra time of both,
		// because too much time is safer than too little.
		a, b := x.restarts[0], x.restarts[1]
		x.restarts[1] = restart{max(a.atMS, b.atMS), later(a.extraMS, b.extraMS)}
		x.restarts = append(x.restarts[:0], x.restarts[1:]...)
	} else {
		g.charge(restartBytes)
	}
	x.restarts = append(x.restarts, restart{atMS, extraMS})
}

// HeldSince returns the time from which VISIBILITY counts for an entry that was delivered at
// sinceMS. A later sinceMS never gives an earlier result.
func (g *Group) HeldSince(sinceMS int64) int64 {
	if g.ext == nil {
		return sinceMS
	}
	for _, r := range g.ext.restarts {
		if sinceMS < r.atMS {
			sinceMS = min(later(sinceMS, r.extraMS), r.atMS)
		}
	}
	return sinceMS
}

// later returns ms + extraMS, or the largest int64 if that overflows. extraMS is not negative.
func later(ms, extraMS int64) int64 {
	if ms > math.MaxInt64-extraMS {
		return math.MaxInt64
	}
	return ms + extraMS
}
