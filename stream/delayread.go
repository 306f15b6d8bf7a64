package stream

import (
	"container/heap"
	"iter"
	"slices"

	"github.com/streamd/streamd/internal/btrees"
)

// A read that misses a block asks for the blocks of the next entries too, within these bounds.
const (
	wantedMS     = 1000 // of entries that are taken
	wantedBytes  = 2 << 20
	wantedListed = 256 // entries of a list
)

// diskEntry is the position of a delayed entry in a bundle.
type diskEntry struct {
	delayRow
	b *delayBundle
	i int
}

// delayMerge yields the live entries of several bundles in the order of their ids. It is a heap
// with the next entry of each.
type delayMerge []diskEntry

func (h delayMerge) Len() int           { return len(h) }
func (h delayMerge) Less(i, j int) bool { return h[i].id.Less(h[j].id) }
func (h delayMerge) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *delayMerge) Push(x any)        { *h = append(*h, x.(diskEntry)) }

func (h *delayMerge) Pop() any {
	*h = (*h)[:len(*h)-1]
	return nil
}

// open adds the entries of b from an id on.
func (h *delayMerge) open(b *delayBundle, from ID) {
	if !b.last.Less(from) {
		i := b.liveFrom(b.search(from))
		heap.Push(h, diskEntry{b.row(i), b, i})
	}
}

// next removes and returns the lowest entry.
func (h *delayMerge) next() diskEntry {
	e := (*h)[0]
	if i := e.b.liveFrom(e.i + 1); i < e.b.to {
		(*h)[0] = diskEntry{e.b.row(i), e.b, i}
		heap.Fix(h, 0)
	} else {
		heap.Pop(h)
	}
	return e
}

// delayWalk walks the delayed entries on disk in order. It opens a bundle when it gets there.
type delayWalk struct {
	l        *delayDisk
	from     ID
	opened   delayMerge
	unopened *delayBundle // the first one; nil: none
}

// walk starts a walk at an id. l may be nil.
func (l *delayDisk) walk(from ID) (w delayWalk) {
	if l == nil {
		return w
	}
	w = delayWalk{l: l, from: from}
	btrees.Of(l.byHead).Scan(func(x headItem) bool {
		if from.Less(x.first) {
			w.unopened = x.b
			return false
		}
		w.opened.open(x.b, from)
		return true
	})
	return w
}

// peek returns the next entry, unless its id is above last. opened.next passes it.
func (w *delayWalk) peek(last ID) (e diskEntry, ok bool) {
	if b := w.unopened; b != nil && (len(w.opened) == 0 || b.first.Less(w.opened[0].id)) {
		w.opened.open(b, w.from)
		w.unopened = w.l.after(b.first)
	}
	if len(w.opened) == 0 || last.Less(w.opened[0].id) {
		return e, false
	}
	return w.opened[0], true
}

// read appends the fields of an entry to dst, and returns its note. The results are valid until the
// next use of c.
func (l *delayDisk) read(e diskEntry, c *Cursor, dst [][]byte) (fields [][]byte, note []byte) {
	d := l.source.Directory(e.b.name)
	n := blockOf(d, e.i)
	c.bound = MaxID
	c.enterAt(l.source.Block(d, n), e.i-int(d.blocks[n].ordinal), nil)
	if !c.Next() || c.id != e.id {
		panic("stream: a bundle of delayed entries differs from its index")
	}
	fields = c.Fields(dst)
	if last := len(fields) - 1; e.noted {
		return fields[:last-1], fields[last]
	}
	return fields, nil
}

// want is Stream.Want for up to count entries in a range. Call it with defer.
func (l *delayDisk) want(first, last ID, count int) {
	src, ok := l.source.(BatchSource)
	if !ok || !src.Missed() {
		return
	}
	var blocks []WantedBlock
	listed := map[*listedBlock]bool{}
	w := l.walk(first)
	for size := int64(0); count > 0 && size < wantedBytes; count-- {
		e, more := w.peek(last)
		if !more {
			break
		}
		w.opened.next()
		size += e.bytes
		d := src.WantDirectory(e.b.name)
		if d == nil {
			continue
		}
		if n := blockOf(d, e.i); !listed[&d.blocks[n]] {
			listed[&d.blocks[n]] = true
			blocks = append(blocks, WantedBlock{Directory: d, N: n})
		}
	}
	src.Want(blocks, 0)
}

// WantOverdue is Want for the delayed entries up to nowMS, of which TakeDelayed asks only for the
// first second. Call it with defer.
func (s *Stream) WantOverdue(nowMS uint64) {
	if l := s.delayDisk(); l != nil && l.first.MS+wantedMS < nowMS {
		l.want(l.first, ID{nowMS, MaxID.Seq}, MostBundleEntries)
	}
}

// takeFromDisk is TakeDelayed if the first entry is in a bundle.
func (s *Stream) takeFromDisk() (e DelayedEntry) {
	l := s.ext.delayDisk
	b := l.head()
	e.ID = b.first
	defer l.want(e.ID, ID{e.ID.MS + wantedMS, MaxID.Seq}, MostBundleEntries)
	e.Fields, e.Note = l.read(diskEntry{b.row(b.from), b, b.from}, &Cursor{}, nil)
	s.removeDelayedRow(b, b.from)
	e.Terms = s.takeDelayedTerms(e.ID)
	return e
}

// eachDelayed visits the delayed entries in memory and on disk, from an id on and in order. It
// changes nothing, so it may be used with an image. w is new, or has stopped at that id.
func (s *Stream) eachDelayed(w *delayWalk, from ID, inPage func(*delayPage, delayPos) bool, onDisk func(diskEntry) bool) {
	if s.NumDelayed() == 0 {
		return
	}
	if w.l == nil {
		*w = s.ext.delayDisk.walk(from)
	}
	more := true
	upTo := func(last ID) bool {
		for more {
			e, ok := w.peek(last)
			if !ok {
				break
			}
			more = onDisk(e)
			w.opened.next() // not after an aborted read
		}
		return more
	}
	if q := &s.ext.delayed; q.n > 0 {
		q.each(from, func(p *delayPage, at delayPos) bool {
			more = upTo(at.id) && inPage(p, at)
			return more
		})
	}
	upTo(MaxID)
}

// DelayedWalk keeps the place in the bundles between the parts of a long list. It is for one stream,
// which does not change meanwhile. The zero value begins anywhere.
type DelayedWalk struct{ walk delayWalk }

// Each is s.EachDelayed. from follows the last entry that an earlier call has visited.
func (w *DelayedWalk) Each(s *Stream, from ID, visit func(id ID, fields [][]byte) bool) {
	s.eachDelayedEntry(&w.walk, from, func(id ID, fields [][]byte, _ []byte) bool { return visit(id, fields) })
}

// eachDelayedEntry is EachDelayed with the notes.
func (s *Stream) eachDelayedEntry(w *delayWalk, from ID, visit func(id ID, fields [][]byte, note []byte) bool) {
	var fields [][]byte
	var note []byte
	var c Cursor
	inPage := func(p *delayPage, at delayPos) bool {
		fields, note = appendTexts(fields[:0], p.texts(at))
		return visit(at.id, fields, note)
	}
	s.eachDelayed(w, from, inPage, func(e diskEntry) bool {
		l := s.ext.delayDisk
		defer l.want(e.id, MaxID, wantedListed)
		fields, note = l.read(e, &c, fields[:0])
		return visit(e.id, fields, note)
	})
}

// DelayedIDs yields the ids of the delayed entries from an id on, in order. It reads no bundle.
func (s *Stream) DelayedIDs(from ID) iter.Seq[ID] {
	return func(yield func(ID) bool) {
		inPage := func(_ *delayPage, at delayPos) bool { return yield(at.id) }
		s.eachDelayed(&delayWalk{}, from, inPage, func(e diskEntry) bool { return yield(e.id) })
	}
}

// delayedTexts returns a copy of the fields and the note of a delayed entry, nil if there is none.
func (s *Stream) delayedTexts(id ID) (fields [][]byte, note []byte) {
	if x, at, ok := s.findDelayed(id); ok {
		return appendTexts(nil, slices.Clone(x.page.texts(at)))
	}
	if b, i := s.delayDisk().find(id); b != nil {
		fields, note = s.ext.delayDisk.read(diskEntry{b.row(i), b, i}, &Cursor{}, nil)
		texts := make([]byte, textsSize(fields, note))
		putTexts(texts, fields, note)
		return appendTexts(fields[:0], texts)
	}
	return nil, nil
}

// withDelayedInMemory returns an extension like that of s, whose delayed entries are all in pages.
// It is only for reading, until s changes.
func (s *Stream) withDelayedInMemory() *extension {
	x := *s.ext
	if x.delayDisk != nil {
		x.delayDisk = nil
		x.delayed = delayQueue{promised: x.delayed.promised}
		s.eachDelayedEntry(&delayWalk{}, MinID, func(id ID, fields [][]byte, note []byte) bool {
			x.delayed.add(id, fields, note)
			return true
		})
	}
	return &x
}
