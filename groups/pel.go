package groups

import (
	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// Pending is one pending entry.
type Pending struct {
	ID      stream.ID
	Owner   *Consumer // nil: given back, nobody's
	SinceMS int64     // delivery time; of a retry, the time from which on it is due; 0 when NACKed
	Count   int64     // deliveries
	Retry   bool      // its delivery failed: it waits to be delivered again (PutRetry)
	Stuck   Stuck     // of a retry that waits for a place for its dead letter (PutStuck), since SinceMS
}

// NumPending returns the number of pending entries, NACKed ones included.
func (g *Group) NumPending() int64 { return g.pending }

// NumNacked returns the number of NACKed entries, which are in the zone. Retries that are nobody's are not among them.
func (g *Group) NumNacked() int64 {
	if g.zone == nil {
		return 0
	}
	return int64(btrees.MapOf(g.zone).Len())
}

// FirstPending returns the lowest pending id.
func (g *Group) FirstPending() (stream.ID, bool) {
	if seg := g.firstSegment(); seg != nil {
		return seg.firstID(), true
	}
	return stream.ID{}, false
}

// LastPending returns the highest pending id.
func (g *Group) LastPending() (stream.ID, bool) {
	if t := g.tail; t != nil && t.live > 0 {
		return t.lastID(), true
	}
	if seg := g.lastSealed(); seg != nil {
		return seg.lastID(), true
	}
	return stream.ID{}, false
}

// Get returns the pending entry of that id.
func (g *Group) Get(id stream.ID) (Pending, bool) {
	seg, i, found := g.locate(id)
	if !found {
		return Pending{}, false
	}
	e := seg.load(i)
	return g.unpack(&e), true
}

// holds tells whether id is pending.
func (g *Group) holds(id stream.ID) bool {
	if g.pending == 0 {
		return false
	}
	_, _, found := g.locate(id)
	return found
}

// unpack gives the caller's view of e.
func (g *Group) unpack(e *entry) Pending {
	if e.isStuck() {
		p := Pending{ID: e.id, SinceMS: e.since & (stuckFrom - 1), Count: e.count, Retry: true, Stuck: Stuck(e.since >> stuckShift)}
		if e.owner != 0 {
			p.Owner = g.consumer(e.owner)
		}
		return p
	}
	if e.owner == 0 {
		if e.kind == retry {
			return Pending{ID: e.id, SinceMS: e.since, Count: e.count, Retry: true}
		}
		return Pending{ID: e.id, Count: e.count}
	}
	return Pending{ID: e.id, Owner: g.consumer(e.owner), SinceMS: e.since, Count: e.count, Retry: e.kind == retry}
}

// Put makes id a pending entry of owner, or gives an existing one new values: delivery, claim, forced claim. The count is
// not negative.
func (g *Group) Put(id stream.ID, owner *Consumer, sinceMS, count int64) {
	g.mustOwn()
	if e := g.deliver(id, owner, sinceMS, count); g.ext == nil {
		g.put(&e)
	} else {
		g.update(&e)
	}
}

// deliver counts id as an entry of owner, and returns the entry for put.
func (g *Group) deliver(id stream.ID, owner *Consumer, sinceMS, count int64) entry {
	if g.consumer(owner.number) != owner {
		panic("groups: owner is no consumer of this group")
	}
	owner.gain(id)
	g.dataSince = min(g.dataSince, sinceMS)
	return entry{id: id, since: min(sinceMS, noSince-1), count: count, owner: owner.number}
}

// Nack takes the entry from its owner and puts it at the end of the NACKed zone with the given count, also when it is
// there already. It makes the entry if id is not pending.
func (g *Group) Nack(id stream.ID, count int64) {
	g.mustOwn()
	g.dataSince = 0
	g.update(&entry{id: id, since: g.appendZone(id), count: count})
}

// appendZone gives id the next place in the zone. An older place is given up by the caller.
func (g *Group) appendZone(id stream.ID) int64 {
	if g.zone == nil {
		g.zone = new(btrees.Map[uint64, stream.ID])
	}
	g.nextZone++
	btrees.MapOf(g.zone).Set(g.nextZone, id)
	g.charge(zoneBytes)
	return int64(g.nextZone)
}

// zoneBytes estimates what an entry of the zone takes there.
const zoneBytes = 32

// Ack removes a pending entry and tells whether there was one.
func (g *Group) Ack(id stream.ID) bool {
	g.mustOwn()
	seg, i, found := g.locate(id)
	if !found {
		return false
	}
	seg = g.own(seg)
	if owner := seg.owner(seg.slots[seg.head+i]); owner != 0 {
		if c := g.consumer(owner); c.low == id {
			c.low, _ = id.Next()
		}
	}
	g.forget(seg, i)
	seg.remove(i)
	g.pending--
	if g.home.index != nil {
		g.home.index.changePending(id, -1)
	}
	g.version++
	g.hint = i
	g.removed(seg, i > 0)
	g.forgetReceipt(id)
	if g.hasErrors() {
		g.forgetError(id)
	}
	if f := g.flowing(); f != nil {
		f.Forget(id)
		g.flowChanged(f)
	}
	return true
}

// UndoOfAck returns a function that undoes the next Ack(id), in the set of g or in a copy of it. It
// returns nil unless a consumer holds the entry, and the group has only what Redis's groups have.
func (g *Group) UndoOfAck(id stream.ID) func(*Set) {
	p, _ := g.Get(id)
	if g.ext != nil || p.Owner == nil {
		return nil
	}
	group, owner := g.name, p.Owner.name
	return func(x *Set) {
		g := x.Get(group)
		g.Put(p.ID, g.Consumer(owner), p.SinceMS, p.Count)
	}
}

// put writes e, whose owner already counts it.
func (g *Group) put(e *entry) {
	if t := g.tail; t != nil && t.live > 0 && t.epoch == g.epoch && t.pushPacked(e) {
		g.grown(e)
		return
	}
	seg, i, found := g.locate(e.id)
	if found {
		g.forgetReceipt(e.id)
		seg = g.own(seg)
		g.replace(seg, i, e)
		seg.stale++
		if seg.stale >= staleLimit {
			g.summarize(seg)
		}
		g.hint = i + 1
		return
	}
	g.grown(e)
	if g.isNewest(e.id) {
		g.push(e)
		return
	}
	g.insert(seg, i, e)
}

// grown counts e, which was not pending.
func (g *Group) grown(e *entry) {
	g.pending++
	g.version++
	if g.home.index != nil {
		g.home.index.changePending(e.id, 1)
	}
}

// replace gives the entry at i the values of e.
func (g *Group) replace(seg *segment, i int, e *entry) {
	p := seg.slots[seg.head+i]
	if !seg.repack(i, e) {
		g.forget(seg, i)
		g.store(seg, i, e)
		return
	}
	if seg != g.tail && seg != g.recent {
		g.recent = seg
	}
	g.consumer(p.meta>>ownerAt).pending--
	if seg.lowSince+int64(p.since) == seg.oldest[held] {
		seg.tight[held] = false
	}
	if e.since <= seg.oldest[held] {
		g.refile(seg, held, e.since)
		seg.tight[held] = true
	}
}

// forget takes the entry at i out of all counts; its slot is overwritten or removed next.
func (g *Group) forget(seg *segment, i int) {
	if seg != g.tail && seg != g.recent {
		g.recent = seg
	}
	if p := seg.slots[seg.head+i]; p.isHeld() {
		g.consumer(p.meta>>ownerAt).pending--
		if seg.lowSince+int64(p.since) == seg.oldest[held] {
			seg.tight[held] = false
		}
		return
	}
	e := seg.load(i)
	seg.release(i)
	if e.isNacked() {
		seg.unowned--
		btrees.MapOf(g.zone).Delete(uint64(e.since))
		g.charge(-zoneBytes)
		return
	}
	g.countRetry(&e, -1)
	if e.owner != 0 {
		g.consumer(e.owner).pending--
	}
	if e.since == seg.oldest[e.kind] {
		seg.tight[e.kind] = false
	}
}

// place writes e, whose key is given, into the free slot at i.
func (g *Group) place(seg *segment, i int, key uint64, e *entry) {
	p := &seg.slots[seg.head+i]
	*p = slot{ms: uint32(key >> 32), seq: uint32(key)}
	g.store(seg, i, e)
}

// store packs what is not the id into the slot at i and brings the summary up to date.
func (g *Group) store(seg *segment, i int, e *entry) {
	if seg.live == 1 && !e.isNacked() {
		seg.lowSince = e.since - sinceBack
	}
	had := cap(seg.wide)
	if !seg.store(i, e) {
		g.charge(wideBytes * int64(cap(seg.wide)-had))
	}
	if e.isNacked() {
		seg.unowned++
		return
	}
	if e.owner != 0 {
		seg.owners |= ownerBit(e.owner)
	}
	if e.since <= seg.oldest[e.kind] {
		g.refile(seg, e.kind, e.since)
		seg.tight[e.kind] = true
	}
}

// locate finds id. If it is not pending, seg and i say where it would be put; seg is nil when id is below all entries.
func (g *Group) locate(id stream.ID) (seg *segment, i int, found bool) {
	if t := g.tail; t != nil && t.live > 0 {
		if key, ok := t.keyOf(id); ok {
			if key >= t.slots[t.head].key() {
				i, found = t.find(key, g.hint)
				return t, i, found
			}
		} else if t.firstID().Less(id) {
			i, found = t.seek(id, g.hint) // above all of the tail, or between two of it and too far from either to fit
			return t, i, found
		}
	}
	if r := g.recent; r != nil {
		if key, ok := r.keyOf(id); ok && key >= r.slots[r.head].key() && key <= r.slots[r.head+r.live-1].key() {
			i, found = r.find(key, g.hint)
			return r, i, found
		}
	}
	if seg = g.floor(id); seg == nil {
		return nil, 0, false
	}
	i, found = seg.seek(id, g.hint)
	return seg, i, found
}

// isNewest tells whether id, which is not pending, is above all pending entries.
func (g *Group) isNewest(id stream.ID) bool {
	last, ok := g.LastPending()
	return !ok || last.Less(id)
}
