package executor

import (
	"cmp"
	"maps"
	"slices"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/internal/coldread"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/stream"
)

// sieve finds the clients blocked in XREAD FILTER whose filters match the new entries of a stream.
// It reads each entry once for all of them.
//
// A single new entry is handled at once. If a command adds so many that a turn is not enough, the
// sieve goes on in the next ticks, and the next command of that client waits for it.
type sieve struct {
	filters filter.Index[*lineItem] // the items without a match
	sifted  stream.ID               // no entry up to this id matches those items
	hits    []hit                   // the items with a match, in the order in which they are served

	load load // loads the entries that are on disk

	newest  stream.ID                      // last entry of the stream when the sieve last ran
	authors map[*session.Session]stream.ID // clients that wait, and the last entry of each
}

// hit is an item whose filter has matched. If the item's turn has changed since, its client has
// left.
type hit struct {
	item *lineItem
	turn uint64
}

// sieveHost is the executor as sieves see it.
type sieveHost interface {
	// Retry runs a blocked read again, and reports whether it was served.
	Retry(w *waiter) bool
	// Author returns the client that makes the current changes, or nil.
	Author() *session.Session
}

// sieves is the part of the executor that runs the sieves of all keys.
type sieves struct {
	host   sieveHost
	meter  *budget.Meter
	tasks  *tasks
	parked *parking
	disk   *diskReads
	sooner func() // see Options.Sooner

	behind  []*line // lines whose sieves go on in the next tick
	matcher filter.Matcher
	memo    field.Memo
	cursor  stream.Cursor
	matched []*lineItem
}

// position returns the id after which the op of p reads.
func (p *lineItem) position() stream.ID { return readAfter(p.w.op, p.arg) }

// skipSifted moves the op of p behind the entries that the sieve has found not to match.
func (p *lineItem) skipSifted() {
	if op, to := p.w.op, p.line.sieve.sifted; p.item != nil && p.position().Less(to) {
		op.IDs[p.arg], op.Marks[p.arg] = to, 0
	}
}

// enterSieve adds the filter of p to the sieve of its line.
func (p *lineItem) enterSieve() {
	l := p.line
	if l.sieve == nil {
		l.sieve = &sieve{sifted: p.position()}
	} else if p.position().Less(l.sieve.sifted) {
		for _, other := range l.items {
			other.skipSifted()
		}
		l.sieve.sifted = p.position()
	}
	p.item = l.sieve.filters.Add(p.w.op.Filter, p)
}

func (p *lineItem) leaveSieve() {
	if p.item != nil {
		p.line.sieve.filters.Remove(p.item)
		p.item = nil
	}
}

// serve serves the clients of l whose filters match new entries, until the turn is used up.
func (x *sieves) serve(l *line, turn budget.Turn) {
	v, q := l.sieve, l.queue
	if q.shard.Halted() { // reopen wakes the key again
		return
	}
	o := q.shard.Machine.StreamAt(q.key.DB, []byte(q.key.Key))
	if o == nil {
		v.authors = nil
		return
	}
	newest, wasBehind := o.Stream.LastEntryID(), len(v.hits) > 0
	entries, more := 0, false
	if s := o.Stream; v.sifted.Less(s.LastBundledID()) {
		more = x.siftOnDisk(l, s, turn)
	} else {
		entries, more = x.sift(l, s, turn)
	}
	single := entries == 1 && !more && !wasBehind
	for first := true; len(v.hits) > 0 && (first || single || !turn.Over()); first = false {
		h := v.hits[0]
		v.hits = v.hits[1:]
		if h.item.turn != h.turn {
			continue
		}
		if !x.host.Retry(h.item.w) {
			h.item.enterSieve()
		}
	}
	if l.sieve == nil { // all clients were served
		return
	}
	if more || len(v.hits) > 0 {
		x.postpone(l, newest)
	} else {
		v.authors = nil
	}
	v.newest = newest
}

// sift moves the items of l that new entries of s match to the hits. It examines at least one
// entry.
func (x *sieves) sift(l *line, s *stream.Stream, turn budget.Turn) (entries int, more bool) {
	v := l.sieve
	if !v.sifted.Less(s.LastEntryID()) {
		return 0, false
	}
	from, _ := v.sifted.Next()
	x.matcher.Memo, x.cursor = &x.memo, s.Scan(from, stream.MaxID)
	for more = x.cursor.Next(); more && (entries == 0 || !turn.Over()); more = x.cursor.Next() {
		x.memo.Reset()
		x.matched = v.filters.Match(x.matched[:0], &x.matcher, &x.cursor)
		slices.SortFunc(x.matched, func(a, b *lineItem) int { return cmp.Compare(a.turn, b.turn) })
		for _, p := range x.matched {
			if !p.position().Less(x.cursor.ID()) {
				continue
			}
			if p.w.op.Marks[p.arg] == 0 { // `+` asks for the newest match
				p.skipSifted()
			}
			p.leaveSieve()
			v.hits = append(v.hits, hit{p, p.turn})
		}
		x.meter.Spend(1 + x.matcher.TakeSteps() + len(x.matched))
		clear(x.matched)
		v.sifted, entries = x.cursor.ID(), entries+1
	}
	x.cursor = stream.Cursor{}
	return entries, more
}

// siftOnDisk is sift for entries in bundles. If it has to load a block, the load wakes the key.
func (x *sieves) siftOnDisk(l *line, s *stream.Stream, turn budget.Turn) (more bool) {
	v, key := l.sieve, l.queue.key
	if v.load.busy {
		return false
	}
	j, before := v.load.job, v.sifted
	v.load.job = nil
	if j == nil {
		j = x.disk.newJob()
	}
	switch err := x.disk.reader.Try(j, l.queue.shard.Machine, func() { _, more = x.sift(l, s, turn) }); {
	case err == nil:
		j.Forget()
	case v.sifted != before: // the next attempt needs other blocks
		return true
	case err == coldread.ErrNotLoaded:
		v.load.job = j
		x.disk.startLoad(&v.load, func() {
			x.parked.touched(key.DB, []byte(key.Key), machine.Ready)
			x.sooner()
		})
	default: // each client that needs the block gets the error from its own read
		for _, p := range l.items {
			if p.item != nil {
				p.skipSifted()
				p.leaveSieve()
				v.hits = append(v.hits, hit{p, p.turn})
			}
		}
		v.sifted = s.LastEntryID()
	}
	return more
}

// postpone leaves the rest of the work for l to the next tick.
func (x *sieves) postpone(l *line, newest stream.ID) {
	v := l.sieve
	if len(v.hits) == 0 {
		maps.DeleteFunc(v.authors, func(_ *session.Session, id stream.ID) bool { return !v.sifted.Less(id) })
	}
	if author := x.host.Author(); author != nil && newest != v.newest {
		if v.authors == nil {
			v.authors = map[*session.Session]stream.ID{}
		}
		v.authors[author] = newest
	}
	if !slices.Contains(x.behind, l) {
		x.behind = append(x.behind, l)
		x.sooner()
	}
}

// tick gives a turn to the sieves that are behind.
func (x *sieves) tick() {
	if len(x.behind) == 0 {
		return
	}
	for turn := x.meter.Begin(); len(x.behind) > 0 && !turn.Over(); x.meter.Spend(1) {
		l := x.behind[0]
		x.behind = slices.Delete(x.behind, 0, 1)
		if l.sieve != nil {
			x.serve(l, turn)
		}
	}
	x.tasks.resumeAll()
}

// outrunsReaders reports whether a command has to wait, because a sieve has yet to examine entries
// that its client has added. The command is then retried later.
func (x *sieves) outrunsReaders(c *call) bool {
	for _, l := range x.behind {
		if l.sieve != nil && !l.sieve.authors[c.s].IsZero() {
			x.tasks.waitForTick(c)
			return true
		}
	}
	return false
}
