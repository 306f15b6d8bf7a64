package flow

import (
	"math"
	"math/bits"
	"slices"
	"sort"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// unread is a list of entries in id order. Each entry has a position, by which the previous entry
// of its key refers to it. Positions ascend, begin above 0, and are not part of the state.
type unread struct {
	pages btrees.Map[uint64, *page]  // by position / pageSlots
	bases *btrees.Tree[pageBase]     // finds the page of an id
	far   btrees.Map[uint64, uint64] // links that do not fit into slot.next
	end   uint64                     // position of the next entry

	n       int64 // number of entries
	deleted int64 // slots with keyDeleted
	bytes   int64 // memory of the pages
	epoch   uint64

	// recent caches the pages that were written to, indexed by page number modulo its length. It
	// saves searches in the tree `pages`.
	recent []*page
}

// page has the slots of pageSlots positions, apart from those that compact has removed.
type page struct {
	base    stream.ID              // id of the page's first entry
	stored  [pageSlots / 64]uint64 // has a bit for each position that has a slot
	slots   slotList
	n       int32 // number of entries
	deleted int32 // slots with keyDeleted
	number  uint64
	epoch   uint64
}

type pageBase struct {
	id   stream.ID
	page uint64
}

// Special values of slot.key, which are not key numbers.
const (
	keyDone    keyNumber = iota // the entry has left the list
	keyDeleted                  // the entry has left, but the slot still links the entries of its key
	keyUnknown                  // the entry is not linked yet
)

const (
	pageSlots = 256
	pageBytes = 128 + 96 // a page without its slots, and its items in the trees
	// seqBits is how many bits of a packed id are for its second part. The ids of delayed entries
	// need 41.
	seqBits = 42
	seqMask = 1<<seqBits - 1
)

// farNext is the value of slot.next for a link that is in unread.far. Only tests change it.
var farNext uint64 = math.MaxUint32

func newUnread(epoch uint64) unread {
	return unread{bases: btrees.New(func(a, b pageBase) bool { return a.id.Less(b.id) }), end: pageSlots, epoch: epoch}
}

func (u *unread) copy() unread {
	c := *u
	c.pages, c.far, c.bases = *btrees.CopyMap(&u.pages), *btrees.CopyMap(&u.far), btrees.Copy(u.bases)
	c.epoch, c.recent = u.epoch+1, nil
	return c
}

// pack returns id, which is not below p.base, in one word. ok is false if it does not fit.
func (p *page) pack(id stream.ID) (packed uint64, ok bool) {
	ms := id.MS - p.base.MS
	return ms<<seqBits | id.Seq&seqMask, ms < 1<<(64-seqBits) && id.Seq>>seqBits == p.base.Seq>>seqBits
}

// idOf returns the id of slot i.
func (p *page) idOf(i int) stream.ID {
	id := p.slots.id(i)
	return stream.ID{MS: p.base.MS + id>>seqBits, Seq: p.base.Seq&^seqMask | id&seqMask}
}

// index returns how many slots of p are before a position.
func (p *page) index(at uint64) (i int) {
	at %= pageSlots
	for _, word := range p.stored[:at/64] {
		i += bits.OnesCount64(word)
	}
	return i + bits.OnesCount64(p.stored[at/64]&(1<<(at%64)-1))
}

// offset returns the position of slot i within p.
func (p *page) offset(i int) uint64 {
	w := 0
	for ; i >= bits.OnesCount64(p.stored[w]); w++ {
		i -= bits.OnesCount64(p.stored[w])
	}
	word := p.stored[w]
	for range i {
		word &= word - 1
	}
	return uint64(w*64 + bits.TrailingZeros64(word))
}

func (p *page) sizeBytes() int64 { return pageBytes + p.slots.sizeBytes() }

// cached returns a page if it is in u.recent, else nil.
func (u *unread) cached(number uint64) *page {
	if len(u.recent) > 0 {
		if p := u.recent[number&uint64(len(u.recent)-1)]; p != nil && p.number == number {
			return p
		}
	}
	return nil
}

// maxRecent bounds the length of unread.recent.
const maxRecent = 4096

// cache puts an owned page into u.recent.
func (u *unread) cache(p *page) {
	if n := len(u.recent); n < min(btrees.MapOf(&u.pages).Len(), maxRecent) {
		u.recent = make([]*page, max(2*n, 2))
	}
	u.recent[p.number&uint64(len(u.recent)-1)] = p
}

// pageOf returns the page of an entry's position, for reading.
func (u *unread) pageOf(at uint64) *page {
	p := u.cached(at / pageSlots)
	if p == nil {
		p, _ = btrees.MapOf(&u.pages).Get(at / pageSlots)
	}
	return p
}

// get returns the entry at a position.
func (u *unread) get(at uint64) (stream.ID, keyNumber) {
	p := u.pageOf(at)
	i := p.index(at)
	return p.idOf(i), p.slots.key(i)
}

// following returns the position that a slot links to, or 0.
func (u *unread) following(at uint64) (next uint64) {
	p := u.pageOf(at)
	if distance := uint64(p.slots.next(p.index(at))); distance == farNext {
		next, _ = btrees.MapOf(&u.far).Get(at)
	} else if distance != 0 {
		next = at + distance
	}
	return next
}

// getAll puts the ids at up to stream.SeekerIDs positions into ids. The slots are read in a loop of
// their own, so that their cache misses overlap.
func (u *unread) getAll(positions []uint64, ids []stream.ID) {
	var pages [stream.SeekerIDs]*page
	var slots [stream.SeekerIDs]int
	for i, at := range positions {
		p := u.pageOf(at)
		pages[i], slots[i] = p, p.index(at)
	}
	for i := range positions {
		ids[i] = pages[i].idOf(slots[i])
	}
}

// own returns a page for writing, nil if there is none with that number.
func (u *unread) own(number uint64) *page {
	if p := u.cached(number); p != nil {
		return p
	}
	p, _ := btrees.MapOf(&u.pages).Get(number)
	if p == nil {
		return nil
	}
	if p.epoch != u.epoch {
		c := *p
		c.slots.words, c.epoch = slices.Clone(p.slots.words), u.epoch
		u.bytes += c.sizeBytes() - p.sizeBytes()
		p = &c
		btrees.MapOf(&u.pages).Set(number, p)
	}
	u.cache(p)
	return p
}

// ownSlot returns the page of a position for writing, and the index of its slot.
func (u *unread) ownSlot(at uint64) (p *page, i int) {
	p = u.own(at / pageSlots)
	return p, p.index(at)
}

// setLink changes slot i of an owned page.
func (u *unread) setLink(p *page, i int, next uint32, key keyNumber) {
	u.bytes -= p.sizeBytes()
	p.slots.setLink(i, next, key)
	u.bytes += p.sizeBytes()
}

// push appends an entry and returns its position.
func (u *unread) push(id stream.ID, key keyNumber) (at uint64) {
	p, packed, fits := u.own(u.end/pageSlots), uint64(0), false
	if p != nil {
		packed, fits = p.pack(id)
	}
	if !fits {
		if last := u.own((u.end - 1) / pageSlots); last != nil {
			u.compact(last)
		}
		u.end = (u.end + pageSlots - 1) / pageSlots * pageSlots
		p = &page{base: id, number: u.end / pageSlots, epoch: u.epoch}
		packed, _ = p.pack(id)
		btrees.MapOf(&u.pages).Set(u.end/pageSlots, p)
		btrees.Of(u.bases).Set(pageBase{id, u.end / pageSlots})
		u.bytes += pageBytes
		u.cache(p)
	}
	at = u.end
	u.bytes -= p.sizeBytes()
	p.slots.push(packed, key)
	u.bytes += p.sizeBytes()
	p.stored[at%pageSlots/64] |= 1 << (at % 64)
	p.n++
	u.n++
	u.end++
	return at
}

// link makes the entry at `to` follow the entry at `from`.
func (u *unread) link(from, to uint64) {
	p, i := u.ownSlot(from)
	u.setLink(p, i, uint32(min(to-from, farNext)), p.slots.key(i))
	if to-from >= farNext {
		btrees.MapOf(&u.far).Set(from, to)
	}
}

// remove removes an entry or a deleted slot. It returns the position that the slot linked to, or 0.
func (u *unread) remove(at uint64) (next uint64) {
	p, i := u.ownSlot(at)
	if next = u.following(at); next >= at+farNext {
		btrees.MapOf(&u.far).Delete(at)
	}
	if p.slots.key(i) == keyDeleted {
		p.deleted--
		u.deleted--
	} else {
		p.n--
		u.n--
	}
	p.slots.mark(i, keyDone)
	u.tidy(at/pageSlots, p)
	return next
}

// markDeleted removes an entry, but keeps its slot as a link.
func (u *unread) markDeleted(at uint64) {
	p, i := u.ownSlot(at)
	p.slots.mark(i, keyDeleted)
	p.n, p.deleted = p.n-1, p.deleted+1
	u.n, u.deleted = u.n-1, u.deleted+1
}

// tidy frees an owned page that is empty, and shrinks it if more than half is unused.
func (u *unread) tidy(number uint64, p *page) {
	switch used := int(p.n + p.deleted); {
	case used == 0:
		u.drop(number, p)
	case 2*used < p.slots.len() && number != u.end/pageSlots:
		u.compact(p)
	}
}

// compact removes the slots that are done from an owned page, and packs the others.
func (u *unread) compact(p *page) {
	rest := p.slots.appendTo(make([]slot, 0, pageSlots))
	kept := rest[:0]
	for w, word := range p.stored {
		for ; word != 0; word, rest = word&(word-1), rest[1:] {
			if rest[0].key == keyDone {
				p.stored[w] &^= word & -word
			} else {
				kept = append(kept, rest[0])
			}
		}
	}
	u.bytes -= p.sizeBytes()
	p.slots = packSlots(kept)
	u.bytes += p.sizeBytes()
}

// drop removes a page with its entries.
func (u *unread) drop(number uint64, p *page) {
	if u.cached(number) != nil {
		u.recent[number&uint64(len(u.recent)-1)] = nil
	}
	btrees.MapOf(&u.pages).Delete(number)
	btrees.Of(u.bases).Delete(pageBase{id: p.base})
	u.n -= int64(p.n)
	u.bytes -= p.sizeBytes()
}

// forgetLinks frees the memory that only links need. The caller links all entries again.
func (u *unread) forgetLinks() {
	u.far = btrees.Map[uint64, uint64]{}
	if u.deleted == 0 {
		return
	}
	var numbers []uint64
	btrees.MapOf(&u.pages).Scan(func(number uint64, p *page) bool {
		if p.deleted > 0 {
			numbers = append(numbers, number)
		}
		return true
	})
	for _, number := range numbers {
		p := u.own(number)
		for i := range p.slots.len() {
			if p.slots.key(i) == keyDeleted {
				p.slots.mark(i, keyDone)
			}
		}
		p.deleted = 0
		u.tidy(number, p)
	}
	u.deleted = 0
}

// forgetDone prepares the list for ids that are lower than those of removed entries.
func (u *unread) forgetDone() {
	if number, _, ok := btrees.MapOf(&u.pages).Max(); ok {
		u.compact(u.own(number))
	}
}

// from returns the first entry at or after a position. at is 0 if there is none.
func (u *unread) from(start uint64) (at uint64, id stream.ID) {
	btrees.MapOf(&u.pages).Ascend(start/pageSlots, func(number uint64, p *page) bool {
		i := 0
		if number == start/pageSlots {
			i = p.index(start)
		}
		for ; i < p.slots.len(); i++ {
			if p.slots.key(i) >= keyUnknown {
				at, id = number*pageSlots+p.offset(i), p.idOf(i)
				return false
			}
		}
		return true
	})
	return at, id
}

// each visits all entries in id order.
func (u *unread) each(visit func(stream.ID, keyNumber)) {
	btrees.MapOf(&u.pages).Scan(func(_ uint64, p *page) bool {
		for i := range p.slots.len() {
			if key := p.slots.key(i); key >= keyUnknown {
				visit(p.idOf(i), key)
			}
		}
		return true
	})
}

// find returns the position of the entry id, 0 if it is not in the list.
func (u *unread) find(id stream.ID) (at uint64) {
	btrees.Of(u.bases).Descend(pageBase{id: id}, func(b pageBase) bool {
		p, _ := btrees.MapOf(&u.pages).Get(b.page)
		packed, fits := p.pack(id)
		i := sort.Search(p.slots.len(), func(i int) bool { return p.slots.id(i) >= packed })
		if fits && i < p.slots.len() && p.slots.id(i) == packed && p.slots.key(i) >= keyUnknown {
			at = b.page*pageSlots + p.offset(i)
		}
		return false
	})
	return at
}

func (p *page) lastID() stream.ID { return p.idOf(p.slots.len() - 1) }

// countUpTo counts the entries whose ids are not above `to`.
func (u *unread) countUpTo(to stream.ID) (n int64) {
	btrees.MapOf(&u.pages).Scan(func(_ uint64, p *page) bool {
		if !to.Less(p.lastID()) {
			n += int64(p.n)
			return true
		}
		for i := 0; !to.Less(p.idOf(i)); i++ {
			if p.slots.key(i) >= keyUnknown {
				n++
			}
		}
		return false
	})
	return n
}

// dropPagesUpTo removes the pages that have no id above `to`. No entry may be linked.
func (u *unread) dropPagesUpTo(to stream.ID) {
	for {
		number, p, ok := btrees.MapOf(&u.pages).Min()
		if !ok || to.Less(p.lastID()) {
			return
		}
		u.drop(number, p)
	}
}
