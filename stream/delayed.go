package stream

import (
	"math"
	"slices"
	"sort"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/pages"
)

const (
	// PromisedSeq is the first seq in the ids of delayed entries. The ids that `*` makes never get
	// that far.
	PromisedSeq = 1 << 40
	// maxPromised bounds the number of ids promised to delayed entries, because clients in Java and
	// JavaScript need a seq below 2^53.
	maxPromised = 1<<53 - PromisedSeq
)

// delayQueue holds the delayed entries that a stream has in memory, ordered by the ids promised for
// them. The entries are stored in pages. Copies of a stream share the pages, as they share blocks.
type delayQueue struct {
	pages    *btrees.Tree[delayItem] // nil until there is a page
	epoch    uint64
	promised uint64 // number of seqs given out, from PromisedSeq on; the id of a cancelled entry is not used again
	first    ID     // lowest id; 0-0 if there is none
	n        int64
	memory   int64 // bytes of the pages
}

// delayItem is a page in the tree. The ids of its entries are at least `from`, and lower than the
// next page's `from`.
type delayItem struct {
	from ID
	page *delayPage
}

func (q *delayQueue) fork() delayQueue {
	q.epoch++
	c := *q
	if q.pages != nil {
		c.pages = btrees.Copy(q.pages)
	}
	return c
}

// PromiseID returns the id for an entry that is due at dueMS. No other delayed entry of the stream
// ever has the same id. The stream may already have an entry with a higher, explicit id. PromiseID
// returns false if no ids are left.
func (s *Stream) PromiseID(dueMS uint64) (ID, bool) {
	promised := uint64(0)
	if s.ext != nil {
		promised = s.ext.delayed.promised
	}
	return ID{dueMS, PromisedSeq + promised}, promised < maxPromised && dueMS <= math.MaxInt64 && s.lastID != MaxID
}

// Delay stores an entry until it is due. Until then it is not part of the stream. The id must come
// from PromiseID. note is stored with the entry.
func (s *Stream) Delay(id ID, fields [][]byte, note []byte) {
	q := &s.extend().delayed
	q.promised = max(q.promised, id.Seq-PromisedSeq+1)
	q.add(id, fields, note)
}

// NumDelayed counts the delayed entries.
func (s *Stream) NumDelayed() int64 {
	if s.ext == nil {
		return 0
	}
	if l := s.ext.delayDisk; l != nil {
		return s.ext.delayed.n + l.live
	}
	return s.ext.delayed.n
}

// DelayedBytes returns the memory of the delayed entries. Those in bundles count with their index.
func (s *Stream) DelayedBytes() int64 {
	if s.ext == nil {
		return 0
	}
	if l := s.ext.delayDisk; l != nil {
		return s.ext.delayed.memory + l.memory
	}
	return s.ext.delayed.memory
}

// FirstDelayed returns the id of the delayed entry that is due first.
func (s *Stream) FirstDelayed() (id ID, ok bool) {
	if s.ext == nil {
		return ID{}, false
	}
	if s.FirstDelayedIsOnDisk() {
		return s.ext.delayDisk.first, true
	}
	return s.ext.delayed.first, s.ext.delayed.n > 0
}

// DelayedEntry is a delayed entry with all that is stored about it.
type DelayedEntry struct {
	ID     ID
	Fields [][]byte
	Note   []byte
	Terms  Terms
}

// TakeDelayed removes the delayed entry that is due first. The result is valid until the next call
// of TakeDelayed or CancelDelayed.
func (s *Stream) TakeDelayed() (e DelayedEntry, ok bool) {
	if s.NumDelayed() == 0 {
		return e, false
	}
	if s.FirstDelayedIsOnDisk() {
		return s.takeFromDisk(), true
	}
	q := &s.ext.delayed
	x := q.front()
	at := x.page.at(x.page.buf, int(x.page.start))
	e.Fields, e.Note = appendTexts(nil, x.page.texts(at)) // a reused slice would retain the page
	q.remove(x, at)
	e.ID, e.Terms = at.id, s.takeDelayedTerms(at.id)
	return e, true
}

// MoveDelayed makes a delayed entry due at the time of the id `to`, which must come from PromiseID.
// The entry keeps its name, and its deadline keeps its distance from the due time.
func (s *Stream) MoveDelayed(id, to ID) {
	fields, note := s.delayedTexts(id)
	s.removeDelayed(id)
	terms := s.takeDelayedTerms(id)
	if terms.DeadlineMS != 0 && terms.DeadlineMS != Forever {
		terms.DeadlineMS = min(max(terms.DeadlineMS-int64(id.MS), 0)+int64(to.MS), Forever)
	}
	s.Delay(to, fields, note)
	s.SetDelayedTerms(to, terms)
}

// DelayedFields returns a copy of the fields of a delayed entry, nil if there is no such entry.
func (s *Stream) DelayedFields(id ID) (fields [][]byte) {
	fields, _ = s.delayedTexts(id)
	return fields
}

// IsDelayed reports whether id belongs to a delayed entry.
func (s *Stream) IsDelayed(id ID) bool {
	if _, _, ok := s.findDelayed(id); ok {
		return true
	}
	b, _ := s.delayDisk().find(id)
	return b != nil
}

// findDelayed looks for a delayed entry in memory.
func (s *Stream) findDelayed(id ID) (x delayItem, at delayPos, ok bool) {
	if s.ext == nil || s.ext.delayed.n == 0 || id.Less(s.ext.delayed.first) || id.Seq < PromisedSeq {
		return x, at, false
	}
	x, _ = s.ext.delayed.floor(id)
	at, ok = x.page.find(id)
	return x, at, ok
}

// CancelDelayed removes a delayed entry, and reports whether it existed. It reads no bundle.
func (s *Stream) CancelDelayed(id ID) bool {
	ok := s.removeDelayed(id)
	if ok {
		s.takeDelayedTerms(id)
	}
	return ok
}

// removeDelayed is CancelDelayed, but leaves the terms.
func (s *Stream) removeDelayed(id ID) bool {
	if x, at, ok := s.findDelayed(id); ok {
		s.ext.delayed.remove(x, at)
		return true
	}
	b, i := s.delayDisk().find(id)
	if b != nil {
		s.removeDelayedRow(b, i)
	}
	return b != nil
}

// EachDelayed calls visit for the delayed entries from an id on, in the order in which they are
// due, until visit returns false.
func (s *Stream) EachDelayed(from ID, visit func(id ID, fields [][]byte) bool) {
	new(DelayedWalk).Each(s, from, visit)
}

// each visits the entries from an id on, in order. It changes nothing, so it may be used with an
// image.
func (q *delayQueue) each(from ID, visit func(p *delayPage, at delayPos) bool) {
	var places []delayPos
	first, _ := q.floor(from)
	btrees.Of(q.pages).Ascend(first, func(x delayItem) bool {
		places = x.page.positions(places[:0])
		for _, at := range places {
			if !at.id.Less(from) && !visit(x.page, at) {
				return false
			}
		}
		return true
	})
}

// floor returns the page where id belongs. ok is false if id is below all pages.
func (q *delayQueue) floor(id ID) (x delayItem, ok bool) {
	if q.pages == nil {
		return x, false
	}
	if x, ok = btrees.Of(q.pages).Max(); ok && !id.Less(x.from) { // with equal delays, the ids come in order
		return x, true
	}
	x, ok = delayItem{}, false
	btrees.Of(q.pages).Descend(delayItem{from: id}, func(found delayItem) bool {
		x, ok = found, true
		return false
	})
	return x, ok
}

func (q *delayQueue) add(id ID, fields [][]byte, note []byte) {
	if q.n == 0 || id.Less(q.first) {
		q.first = id
	}
	q.n++
	texts := textsSize(fields, note)
	for {
		x, ok := q.floor(id)
		if !ok {
			x = q.before(id)
		}
		size := delayHead + texts
		if int(x.page.used)+size > maxDelayPage && x.page.n > 0 {
			q.split(x, id, size)
			continue
		}
		putTexts(q.roomFor(x, size).add(id, texts), fields, note)
		return
	}
}

// roomFor returns the page in x, after it has made sure that the queue owns the page and that its
// last piece has room for size bytes.
func (q *delayQueue) roomFor(x delayItem, size int) *delayPage {
	p := x.page
	if p.epoch == q.epoch && len(p.buf)+size <= cap(p.buf) {
		return p
	}
	more := int(p.used) / 8 // add little room, because only a few entries may follow
	if last, _ := btrees.Of(q.pages).Max(); last.page == p {
		more = int(p.used) // new entries mostly go to the last page
	}
	more = max(size, min(more, maxDelayPage-int(p.used)), minPiece)
	if p.front || len(p.full) == maxPieces {
		return q.rebuild(x, more)
	}
	q.memory -= p.memory()
	if p.epoch != q.epoch {
		c := *p
		c.epoch, c.shared, c.full = q.epoch, true, slices.Clip(p.full)
		p = &c
		btrees.Of(q.pages).Set(delayItem{x.from, p})
	}
	if len(p.buf) > 0 {
		p.full = append(p.full, p.buf)
	}
	p.buf = slices.Grow([]byte(nil), more)
	q.memory += p.memory()
	return p
}

// rebuild turns the page in x into one piece, with room for size more bytes.
func (q *delayQueue) rebuild(x delayItem, size int) *delayPage {
	p := x.page.part(x.page.positions(nil), size, q.epoch)
	p.front = x.page.front
	q.replace(x, p)
	return p
}

// before extends the range of the first page down to id, and returns that page.
func (q *delayQueue) before(id ID) delayItem {
	if q.pages == nil {
		less := func(a, b delayItem) bool { return a.from.Less(b.from) }
		q.pages = btrees.New(less)
	}
	x, ok := btrees.Of(q.pages).PopMin()
	if !ok {
		x.page = &delayPage{base: id.MS, epoch: q.epoch, sorted: true}
		q.memory += x.page.memory()
	}
	x.from = id
	btrees.Of(q.pages).Set(x)
	return x
}

// split divides a full page before an entry with id, of at most size bytes, is added to it.
func (q *delayQueue) split(x delayItem, id ID, size int) {
	p, right := x.page, &delayPage{base: id.MS, epoch: q.epoch, sorted: true}
	if p.last.Less(id) {
		if last, _ := btrees.Of(q.pages).Max(); last.page == p && size < maxDelayPage/4 {
			right.buf = pages.NewBuffer(maxDelayPage) // the new page will be filled as well
		}
	} else {
		places := p.positions(nil)
		middle := len(places) / 2
		if size > maxDelayPage/4 || places[len(places)-1].id.Less(id) {
			middle = sort.Search(len(places), func(i int) bool { return id.Less(places[i].id) })
		}
		if middle < len(places) {
			id = places[middle].id
			right = p.part(places[middle:], 0, q.epoch)
			left := p.part(places[:middle], 0, q.epoch)
			left.front = p.front
			q.replace(x, left)
		}
	}
	q.memory += right.memory()
	btrees.Of(q.pages).Set(delayItem{id, right})
}

// replace replaces the page in x by p.
func (q *delayQueue) replace(x delayItem, p *delayPage) {
	q.memory += p.memory() - x.page.memory()
	btrees.Of(q.pages).Set(delayItem{x.from, p})
}

// drop removes the page in x.
func (q *delayQueue) drop(x delayItem) {
	q.memory -= x.page.memory()
	btrees.Of(q.pages).Delete(x)
}

// front sorts the entries of the first page, and returns that page.
func (q *delayQueue) front() delayItem {
	x, _ := btrees.Of(q.pages).Min()
	if p := x.page; !p.front || p.epoch != q.epoch {
		x.page = q.rebuild(x, 0)
		x.page.front = true
	}
	return x
}

// remove removes an entry from its page.
func (q *delayQueue) remove(x delayItem, at delayPos) {
	p := x.page
	q.n--
	if p.n == 1 {
		q.drop(x)
	} else {
		if p.epoch != q.epoch || p.shared || !p.front && p.memory() > 2*int64(p.used)+minPiece+delayPageBytes {
			p = q.rebuild(x, 0)
			at, _ = p.find(at.id)
		}
		p.drop(at)
	}
	if at.id == q.first {
		q.findFirst()
	}
}

func (q *delayQueue) findFirst() {
	q.first = (ID{})
	if q.n > 0 {
		p := q.front().page
		q.first = p.at(p.buf, int(p.start)).id
	}
}
