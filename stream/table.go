package stream

import (
	"math/bits"
	"slices"

	"github.com/streamd/streamd/internal/btrees"
)

// table maps ids to values of a fixed width, in the order of the ids. The items are in pages
// without pointers, so an item takes little more than its own bytes. Copies of a table share the
// pages, and a writer copies a page whose epoch is not its own.
//
// No result depends on how the items are spread over the pages.
type table struct {
	width     int // bytes of a value
	pageItems int // items of a full page

	sealed   *btrees.Tree[tableItem] // nil until there is a page before the tail
	tail     *tablePage              // has the highest ids; may be empty, and is nil at first
	sealedTo ID                      // no sealed page covers a higher id
	soonest  *btrees.Tree[pageTime]  // has the sealed pages if the values are deadlines, else nil
	sealedMS int64                   // time of the first item of soonest; Forever if it has none

	// recent is the sealed page that locate has found last, nil if pages have come or gone since.
	// It is the page for all ids from recentFrom to its end.
	recent     *tablePage
	recentFrom ID
	recentAt   int // index that locate has returned last; only a guess

	n      int64
	memory int64
	epoch  uint64
}

// tableItem is a sealed page in the tree.
type tableItem struct {
	to   ID
	page *tablePage
}

type tablePage struct {
	to     ID // the page covers the ids up to this one that no earlier page covers
	ids    []ID
	values []byte
	start  int   // items before this one were removed
	minMS  int64 // in a table of deadlines, no item has an earlier one
	epoch  uint64
}

// tablePageBytes is the size of an empty page with its items in the trees.
const tablePageBytes = 96 + 80

func (p *tablePage) len() int { return len(p.ids) - p.start }

func (p *tablePage) memory() int64 { return tablePageBytes + int64(16*cap(p.ids)+cap(p.values)) }

// search returns the index of the first item from id on.
func (p *tablePage) search(id ID) (i int, found bool) {
	i, end := p.start, len(p.ids)
	if i == end || p.ids[end-1].Less(id) {
		return end, false
	}
	if !p.ids[i].Less(id) {
		return i, p.ids[i] == id
	}
	// The processor cannot predict comparisons of hashes, so this search has no branch on them.
	for n := end - i; n > 1; n -= n / 2 {
		middle := &p.ids[i+n/2]
		_, below := bits.Sub64(middle.Seq, id.Seq, 0)
		_, below = bits.Sub64(middle.MS, id.MS, below)
		i += n / 2 & -int(below)
	}
	i++
	return i, p.ids[i] == id
}

func (t *table) fork() table {
	t.epoch++
	c := *t
	if t.sealed != nil {
		c.sealed = btrees.Copy(t.sealed)
	}
	if t.soonest != nil {
		c.soonest = btrees.Copy(t.soonest)
	}
	return c
}

func (t *table) value(p *tablePage, i int) []byte { return p.values[i*t.width:][:t.width] }

// pageFor returns the page that has id or would get it. The table must have a tail.
func (t *table) pageFor(id ID) *tablePage {
	p := t.tail
	if t.sealed != nil && !t.sealedTo.Less(id) {
		btrees.Of(t.sealed).Ascend(tableItem{to: id}, func(x tableItem) bool {
			p = x.page
			return false
		})
	}
	return p
}

// locate returns the page for an id, and the result of its search. Changes often follow each other
// at one position, so it caches that position. The table must have a tail.
func (t *table) locate(id ID) (p *tablePage, i int, found bool) {
	p = t.recent
	if p == nil || id.Less(t.recentFrom) || p.to.Less(id) {
		if p = t.pageFor(id); p != t.tail {
			t.recent, t.recentFrom = p, id
		}
	} else {
		i = t.recentAt
		if p.start <= i && i < len(p.ids) && p.ids[i] == id {
			return p, i, true
		}
	}
	t.recentAt, found = p.search(id)
	return p, t.recentAt, found
}

// get returns the value of an id for reading.
func (t *table) get(id ID) (value []byte, ok bool) {
	if t.n == 0 {
		return nil, false
	}
	p := t.pageFor(id)
	if i, found := p.search(id); found {
		return t.value(p, i), true
	}
	return nil, false
}

// eachPage visits the pages from the one for an id on.
func (t *table) eachPage(from ID, visit func(*tablePage) bool) {
	more := t.n > 0
	if more && t.sealed != nil {
		btrees.Of(t.sealed).Ascend(tableItem{to: from}, func(x tableItem) bool {
			more = visit(x.page)
			return more
		})
	}
	if more {
		visit(t.tail)
	}
}

// each visits the items from an id on. visit must not change the table.
func (t *table) each(from ID, visit func(id ID, value []byte) bool) {
	t.eachPage(from, func(p *tablePage) bool {
		for i, _ := p.search(from); i < len(p.ids); i++ {
			if !visit(p.ids[i], t.value(p, i)) {
				return false
			}
		}
		return true
	})
}

// countFrom counts the items from an id on.
func (t *table) countFrom(from ID) (n int64) {
	t.eachPage(from, func(p *tablePage) bool {
		i, _ := p.search(from)
		n += int64(len(p.ids) - i)
		return true
	})
	return n
}

// firstPage returns the page with the lowest id. The table must not be empty.
func (t *table) firstPage() *tablePage {
	if t.sealed != nil {
		if x, ok := btrees.Of(t.sealed).Min(); ok {
			return x.page
		}
	}
	return t.tail
}

// first returns the lowest id.
func (t *table) first() (id ID, ok bool) {
	if t.n == 0 {
		return id, false
	}
	p := t.firstPage()
	return p.ids[p.start], true
}

// own returns a page for writing.
func (t *table) own(p *tablePage) *tablePage {
	if p.epoch == t.epoch {
		return p
	}
	c := *p
	t.recent = nil
	c.epoch, c.ids, c.values = t.epoch, append(make([]ID, 0, cap(p.ids)), p.ids...), append(make([]byte, 0, cap(p.values)), p.values...)
	if p == t.tail {
		t.tail = &c
	} else {
		btrees.Of(t.sealed).Set(tableItem{c.to, &c})
	}
	return &c
}

// resize moves the items of an owned page to the start of buffers with the given room.
func (t *table) resize(p *tablePage, room int) {
	ids, values := p.ids[:0], p.values[:0]
	if room != cap(ids) {
		ids, values = make([]ID, 0, room), make([]byte, 0, room*t.width)
	}
	t.memory -= p.memory()
	p.ids, p.values, p.start = append(ids, p.ids[p.start:]...), append(values, p.values[p.start*t.width:]...), 0
	t.memory += p.memory()
}

// put adds an item if id has none. It returns the item's value for writing, and its page.
func (t *table) put(id ID) (value []byte, p *tablePage) {
	if t.tail == nil {
		t.beginTail(0)
	}
	p, i, found := t.locate(id)
	p = t.own(p)
	if found {
		return t.value(p, i), p
	}
	if len(p.ids) == cap(p.ids) || len(p.ids) >= t.pageItems {
		t.makeRoom(p, i)
		return t.put(id)
	}
	t.n++
	p.ids = slices.Insert(p.ids, i, id)
	p.values = p.values[:len(p.values)+t.width]
	copy(p.values[(i+1)*t.width:], p.values[i*t.width:])
	return t.value(p, i), p
}

func (t *table) beginTail(room int) {
	t.tail = &tablePage{minMS: Forever, epoch: t.epoch, ids: make([]ID, 0, room), values: make([]byte, 0, room*t.width)}
	t.memory += t.tail.memory()
}

// makeRoom makes room for an item before index i of an owned page.
func (t *table) makeRoom(p *tablePage, i int) {
	n, appends := p.len(), p == t.tail && i == len(p.ids)
	switch {
	case len(p.ids) < t.pageItems && appends:
		t.resize(p, min(max(2*n, cap(p.ids), 2), t.pageItems))
	case len(p.ids) < t.pageItems || 2*n <= t.pageItems:
		t.resize(p, min(n+n/8+4, t.pageItems))
	case appends:
		t.seal(p)
		t.beginTail(t.pageItems)
	default:
		half := p.start + n/2
		lower := &tablePage{ids: p.ids[p.start:half], values: p.values[p.start*t.width : half*t.width], minMS: p.minMS, epoch: t.epoch}
		t.memory += lower.memory()
		t.resize(lower, n/2+4)
		t.seal(lower)
		p.start = half
		t.resize(p, p.len()+4)
	}
}

// seal puts a page into the trees.
func (t *table) seal(p *tablePage) {
	if t.sealed == nil {
		t.sealed = btrees.New(func(a, b tableItem) bool { return a.to.Less(b.to) })
	}
	p.to, t.recent = p.ids[len(p.ids)-1], nil
	btrees.Of(t.sealed).Set(tableItem{p.to, p})
	if t.sealedTo.Less(p.to) {
		t.sealedTo = p.to
	}
	if t.soonest != nil {
		btrees.Of(t.soonest).Set(pageTime{p.minMS, p.to})
		t.noteSoonest()
	}
}

// drop removes a sealed page with its items.
func (t *table) drop(p *tablePage) {
	t.n, t.memory = t.n-int64(p.len()), t.memory-p.memory()
	t.recent = nil
	btrees.Of(t.sealed).Delete(tableItem{to: p.to})
	if t.soonest != nil {
		btrees.Of(t.soonest).Delete(pageTime{p.minMS, p.to})
		t.noteSoonest()
	}
}

// remove removes the item of an id, and reports whether there was one. It copies the value to
// `was`, which may be nil.
func (t *table) remove(id ID, was []byte) bool {
	if t.n == 0 {
		return false
	}
	p, i, found := t.locate(id)
	if !found {
		return false
	}
	copy(was, t.value(p, i))
	p = t.own(p)
	t.n--
	if i-p.start < p.len()/2 {
		copy(p.ids[p.start+1:], p.ids[p.start:i])
		copy(p.values[(p.start+1)*t.width:], p.values[p.start*t.width:i*t.width])
		p.start++
	} else {
		p.ids, p.values = append(p.ids[:i], p.ids[i+1:]...), append(p.values[:i*t.width], p.values[(i+1)*t.width:]...)
	}
	t.tidy(p)
	return true
}

// tidy frees memory after items were removed from an owned page.
func (t *table) tidy(p *tablePage) {
	switch n := p.len(); {
	case p == t.tail && n == 0:
		p.ids, p.values, p.start, p.minMS = p.ids[:0], p.values[:0], 0, Forever
	case p == t.tail:
	case n == 0:
		t.drop(p)
	case 4*n < cap(p.ids) && p != t.firstPage(): // the first page is likely to go soon
		t.resize(p, n)
	}
}

// removeUpTo removes the items up to an id, a page at a time.
func (t *table) removeUpTo(to ID) {
	for t.n > 0 {
		p := t.firstPage()
		i, found := p.search(to)
		if found {
			i++
		}
		if i == len(p.ids) && p != t.tail {
			t.drop(p)
			continue
		}
		if i > p.start {
			p = t.own(p)
			t.n, p.start = t.n-int64(i-p.start), i
			t.tidy(p)
		}
		return
	}
}
