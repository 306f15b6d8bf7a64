package groups

import "github.com/streamd/streamd/internal/btrees"

// OldestSince returns the smallest SinceMS of all pending entries, or 0 if one of them is NACKed.
// It returns false if nothing is pending.
func (g *Group) OldestSince() (ms int64, ok bool) {
	if g.NumNacked() > 0 {
		return 0, true
	}
	oldest := min(g.oldest(held), g.oldest(retry))
	return oldest, oldest != noSince
}

// oldest returns the smallest time of all entries of a kind, noSince if there are none. Afterwards
// the method bound returns the exact time too, unless the group is read-only.
func (g *Group) oldest(k kind) int64 {
	oldest := noSince
	if t := g.liveTail(); t != nil {
		oldest = g.exactOldest(t, k)
	}
	if g.age[k] != nil {
		for item, ok := btrees.Of(g.age[k]).Min(); ok && item.oldest < oldest; item, ok = g.sealedAfter(k, item) {
			oldest = min(oldest, g.exactOldest(g.floor(item.first), k))
		}
	}
	return oldest
}

// bound returns a lower bound for the times of all entries of a kind, noSince if there are none.
func (g *Group) bound(k kind) int64 {
	bound := noSince
	if t := g.liveTail(); t != nil {
		bound = t.oldest[k]
	}
	if g.age[k] != nil {
		if item, ok := btrees.Of(g.age[k]).Min(); ok {
			bound = min(bound, item.oldest)
		}
	}
	return bound
}

// boundOfAll returns a lower bound for the times of all entries that are not NACKed.
func (g *Group) boundOfAll() int64 { return min(g.bound(held), g.bound(retry)) }

// exactOldest returns the smallest time of a kind in seg.
func (g *Group) exactOldest(seg *segment, k kind) int64 {
	if seg.tight[k] {
		return seg.oldest[k]
	}
	if g.epoch == g.home.epoch && !g.home.frozen {
		seg = g.own(seg)
		g.summarize(seg)
		return seg.oldest[k]
	}
	oldest, _ := seg.exact()
	return oldest[k]
}

// mayTighten reports whether the summary of seg may be updated although its entries do not change.
func (g *Group) mayTighten(seg *segment) bool {
	return seg.epoch == g.epoch && g.epoch == g.home.epoch
}

// sealedAfter returns the item that follows item in an age tree. item itself may have been removed.
func (g *Group) sealedAfter(k kind, item agedSegment) (next agedSegment, ok bool) {
	btrees.Of(g.age[k]).Ascend(item, func(other agedSegment) bool {
		if other == item {
			return true
		}
		next, ok = other, true
		return false
	})
	return next, ok
}
