package groups

import "github.com/streamd/streamd/stream"

// ReturnedMS is the due time of a returned entry. Such a retry has not failed: it was sent back, or
// its consumer was deleted. `>` delivers it even in a group without VISIBILITY.
const ReturnedMS = 0

// HasReturned reports whether the group has a retry that is due at ReturnedMS.
func (g *Group) HasReturned() bool { return g.ext != nil && g.ext.returned > 0 }

// PutRetry records that the delivery of entry id has failed. The entry may be delivered again from
// dueMS on. owner is the last consumer that had it, or nil if no consumer is responsible for it. If
// id is not pending, PutRetry adds it.
func (g *Group) PutRetry(id stream.ID, owner *Consumer, dueMS, count int64) {
	g.putRetry(id, owner, min(dueMS, stuckFrom-1), count)
}

// putRetry does the work of PutRetry and PutStuck.
func (g *Group) putRetry(id stream.ID, owner *Consumer, since, count int64) {
	g.mustOwn()
	e := entry{id: id, since: since, count: count, kind: retry}
	if owner != nil {
		if g.consumer(owner.number) != owner {
			panic("groups: owner is no consumer of this group")
		}
		owner.gain(id)
		e.owner = owner.number
	}
	g.dataSince = min(g.dataSince, e.since)
	g.countRetry(&e, 1)
	g.update(&e)
}

// NumRetries counts the entries that wait for another delivery.
func (g *Group) NumRetries() int64 {
	if g.ext == nil {
		return 0
	}
	return g.ext.retries
}

// FirstRetry returns the earliest time at which an entry is to be delivered again. Stuck entries do
// not count.
func (g *Group) FirstRetry() (dueMS int64, ok bool) {
	if g.NumRetries() == g.NumStuck() {
		return 0, false
	}
	return g.oldest(retry), true
}

// ByDue calls visit for each entry whose next delivery is due at maxMS or earlier, until visit
// returns false. The entries come in the order of their due times, then of their ids. visit may
// acknowledge its entry, Put it, or PutRetry it with a time after maxMS. Nothing else in the group
// may change.
func (g *Group) ByDue(maxMS int64, visit func(Pending) bool) {
	if g.NumRetries() > 0 {
		g.byTime(retry, maxMS, visit)
	}
}

// HeldBound returns a lower bound for the delivery times of held entries, in constant time. ok is
// false if no entry is held.
func (g *Group) HeldBound() (sinceMS int64, ok bool) {
	if g.pending == g.NumNacked()+g.NumRetries() {
		return 0, false
	}
	return g.bound(held), true
}

// OldestHeld returns the delivery time of the entry that a consumer has owned the longest. ok is
// false if no entry is held.
func (g *Group) OldestHeld() (sinceMS int64, ok bool) {
	if _, any := g.HeldBound(); !any {
		return 0, false
	}
	return g.oldest(held), true
}

// ByHeld calls visit for each entry that was delivered at maxSinceMS or earlier and is still held,
// until visit returns false. The entries come in the order of their delivery times, then of their
// ids. visit may make the same changes as in ByDue, and may pass any time to PutRetry. Afterwards
// HeldBound is above maxSinceMS, unless such an entry is left.
func (g *Group) ByHeld(maxSinceMS int64, visit func(Pending) bool) {
	if g.bound(held) > maxSinceMS {
		return
	}
	g.byTime(held, maxSinceMS, visit)
	g.oldest(held)
}

// ReleaseOwned turns all entries of c into retries without an owner. They are due at dueMS, and
// their delivery count goes down by one, because they were not processed. If strict returns true,
// entries whose delivery has already failed keep their due time and count. strict is not called
// until such an entry is found. ReleaseOwned returns the number of entries.
func (g *Group) ReleaseOwned(c *Consumer, dueMS int64, strict func() bool) int64 {
	g.mustOwn()
	n := c.pending
	for at := g.PendingsOf(c, stream.MinID); c.pending > 0 && at.Next(); {
		p := at.Pending()
		switch {
		case p.Stuck != 0:
			g.PutStuck(p.ID, nil, p.SinceMS, p.Count, p.Stuck)
		case p.Retry && strict():
			g.PutRetry(p.ID, nil, p.SinceMS, p.Count)
		default:
			g.PutRetry(p.ID, nil, dueMS, max(p.Count-1, 0))
		}
	}
	return n
}
