package stream

// SeekerIDs is how many ids a Seeker takes at a time.
const SeekerIDs = 16

// Seeker finds entries that are scattered over a long stream. The search for one entry has a dozen
// cache misses in a row. A Seeker takes each step for all ids in turn, so that their misses
// overlap. Any change of the stream invalidates its results.
type Seeker struct {
	found   [SeekerIDs]idSearch
	next, n int
	loaded  byte // keeps the compiler from dropping the reads that fill the cache
}

// idSearch is the search for one id.
type idSearch struct {
	id, before ID
	b          *block // nil: Cursor.Start has to search
	low, high  int    // the entry is in one of these runs
	probe      int    // the run that is looked at next
	off        int
}

// cacheLine is the unit in which memory is read.
const cacheLine = 64

// Find searches for up to SeekerIDs ids. It looks only at blocks in memory.
func (k *Seeker) Find(s *Stream, ids []ID) {
	k.Reset()
	k.n = len(ids)
	all := k.found[:k.n]
	for i, id := range ids {
		all[i].id = id
		if s.first.Less(id) {
			all[i].b = s.floor(id)
		}
	}
	for i := range all {
		if x := &all[i]; x.b != nil {
			x.high = len(x.b.index)
			x.probe = min(max(x.b.guess(x.id)/indexEvery, 1), x.high)
		}
	}
	for guessed := true; k.narrow(all, guessed); guessed = false {
	}
	k.loadRuns(all)
	for i := range all {
		if x := &all[i]; x.b != nil {
			x.walk()
		}
	}
}

// guess estimates how many entries of b come before id, which is not below b.base.
func (b *block) guess(id ID) int {
	count := uint64(b.count)
	switch {
	case !id.Less(b.last):
		return int(count)
	case id.MS == b.base.MS:
		return int(min(id.Seq-b.base.Seq, count))
	case id.MS == b.last.MS:
		return int(count - 1 - min(b.last.Seq-id.Seq, count-1))
	}
	return int(float64(id.MS-b.base.MS) / float64(b.last.MS-b.base.MS) * float64(count))
}

// narrow takes one step of each search for a run, and reports whether any needs another. After a
// guess, a search tries the neighbour. From then on it is a binary search.
func (k *Seeker) narrow(all []idSearch, guessed bool) (more bool) {
	loaded := k.loaded
	for i := range all {
		if x := &all[i]; x.low < x.high {
			loaded += x.b.buf[x.b.index[x.probe-1]]
		}
	}
	k.loaded = loaded
	for i := range all {
		x := &all[i]
		if x.low == x.high {
			continue
		}
		if x.id.Less(x.b.idOf(x.b.group(x.probe))) {
			x.high, x.probe = x.probe-1, x.probe-1
		} else {
			x.low, x.probe = x.probe, x.probe+1
		}
		if !guessed {
			x.probe = (x.low + x.high + 1) / 2
		}
		more = more || x.low < x.high
	}
	return more
}

// loadRuns reads the names of the fields, and the offsets in each run at which entries of equal
// size would begin.
func (k *Seeker) loadRuns(all []idSearch) {
	loaded := k.loaded
	for i := range all {
		x := &all[i]
		if x.b == nil {
			continue
		}
		x.off, loaded = x.b.group(x.low), loaded+x.b.buf[x.b.form]
		run := x.b.buf[x.off:x.b.group(x.low+1)]
		each := len(run) / indexEvery
		if first := x.b.idOf(x.off); first.MS == x.id.MS && x.id.Seq-first.Seq < indexEvery-2 {
			run = run[:each*int(x.id.Seq-first.Seq+2)]
		}
		for at := 0; at < len(run); at += max(each, cacheLine) {
			loaded += run[at]
		}
	}
	k.loaded = loaded
}

// walk goes from the start of the run to the entry.
func (x *idSearch) walk() {
	x.off, x.before = x.b.seekFrom(x.off, x.id)
	if x.off < int(x.b.start) {
		x.b = nil
	}
}

// Left returns how many of the ids Start has not reached yet.
func (k *Seeker) Left() int { return k.n - k.next }

// Start makes c the cursor of s.Scan(id, id). It is quick for the ids of Find, in their order.
func (k *Seeker) Start(c *Cursor, s *Stream, id ID) {
	*c = Cursor{}
	for i := k.next; i < k.n; i++ {
		if x := &k.found[i]; x.id == id {
			k.next = i + 1
			if x.b != nil {
				c.s, c.bound, c.b, c.next, c.id = s, id, x.b, x.off, x.before
				return
			}
			break
		}
	}
	c.Start(s, id, id)
}

// Reset forgets what Find has found.
func (k *Seeker) Reset() {
	clear(k.found[:k.n])
	k.next, k.n = 0, 0
}
