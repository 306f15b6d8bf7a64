package zset

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"github.com/streamd/streamd/server/machine/packed"
)

// texts has the members with their scores, in slots of pages. The number of a slot stays the same
// as long as its text exists:
//
//	page number | slot within the page (the low slotBits bits)
//
//	a used slot     score u64 | length uvarint | text
//	a free slot     number + 1 of the page's next free slot u16, 0 for none
//
// All slots of a page have the same size. For each size there is a list of the pages with a free
// slot.
type texts struct {
	epoch  uint64
	pages  []*page
	vacant [classes]uint32 // for each size, the first page with a free slot
	used   int64           // bytes of used slots
	bytes  int64           // memory of the pages
	shared bool            // another set shares the slice `pages`
}

type page struct {
	epoch uint64 // the set's epoch when the page was made or copied
	b     []byte
	size  int    // size of a slot
	next  uint32 // the next page with a free slot, as its number + 1; 0: none
	cut   uint16 // slots that have ever been used
	live  uint16
	free  uint16 // a free slot below cut, as its number + 1; 0: none
}

const (
	slotBits  = 9
	pageBytes = 8 << 10 // size of a page, unless minSlots slots need more
	minSlots  = 8
	largest   = 64 << 10 // a larger slot has a page of its own

	fineClasses = 16 // sizes 8, 16, … 128; after that 8 sizes for each doubling
	classes     = fineClasses + 9*8 + 2
	alone       = classes - 1
)

// classOf returns the size class for n bytes, and the slot size of that class. Above 128 bytes, a
// slot is at most an eighth larger than n.
func classOf(n int) (class, size int) {
	switch {
	case n <= 8*fineClasses:
		class = (n + 7) / 8
		return class, 8 * class
	case n > largest:
		return alone, n
	}
	shift := bits.Len(uint(n-1)) - 4 // steps of 16 up to 256, of 32 up to 512 …
	steps := (n + 1<<shift - 1) >> shift
	return fineClasses + 8*(shift-4) + steps - 8, steps << shift
}

func (p *page) slots() int {
	if p.size > largest {
		return 1
	}
	return max(pageBytes/p.size, minSlots)
}

func (p *page) full() bool { return p.free == 0 && int(p.cut) == p.slots() }

func (x *texts) sizeBytes() int64 { return x.bytes + 64*int64(len(x.pages)) }

// own returns a page ready to be changed, copied if another set may use it.
func (x *texts) own(number uint32) *page {
	if x.shared {
		x.pages, x.shared = slices.Clone(x.pages), false
	}
	p := x.pages[number]
	if p.epoch != x.epoch {
		c := *p
		c.epoch, c.b = x.epoch, slices.Clone(p.b)
		x.bytes += int64(cap(c.b) - cap(p.b))
		x.pages[number] = &c
		return &c
	}
	return p
}

func (x *texts) add(score float64, text []byte) (id uint32) {
	need := scoreBytes + packed.UvarintSize(uint64(len(text))) + len(text)
	class, size := classOf(need)
	if x.vacant[class] == 0 {
		if x.shared {
			x.pages, x.shared = slices.Clone(x.pages), false
		}
		x.pages = append(x.pages, &page{epoch: x.epoch})
		x.vacant[class] = uint32(len(x.pages))
	}
	number := x.vacant[class] - 1
	p := x.own(number)
	if p.live == 0 {
		p.size = size
	}
	slot := x.take(p)
	if p.full() {
		x.vacant[class], p.next = p.next, 0
	}
	x.used += int64(size)
	b := p.b[slot*size:]
	binary.LittleEndian.PutUint64(b, math.Float64bits(score))
	copy(b[scoreBytes+binary.PutUvarint(b[scoreBytes:], uint64(len(text))):], text)
	return number<<slotBits | uint32(slot)
}

// take returns a free slot of a page and marks it as used.
func (x *texts) take(p *page) (slot int) {
	p.live++
	if p.free != 0 {
		slot = int(p.free) - 1
		p.free = binary.LittleEndian.Uint16(p.b[slot*p.size:])
		return slot
	}
	slot = int(p.cut)
	p.cut++
	if end := int(p.cut) * p.size; end > len(p.b) {
		b := make([]byte, min(max(2*len(p.b), end), p.slots()*p.size))
		copy(b, p.b)
		x.bytes += int64(cap(b) - cap(p.b))
		p.b = b
	}
	return slot
}

func (x *texts) remove(id uint32) {
	number, slot := id>>slotBits, int(id&(1<<slotBits-1))
	p := x.own(number)
	x.used -= int64(p.size)
	if p.full() {
		class, _ := classOf(p.size)
		p.next, x.vacant[class] = x.vacant[class], number+1
	}
	p.live--
	if p.live == 0 {
		x.bytes -= int64(cap(p.b))
		p.b, p.cut, p.free = nil, 0, 0
		return
	}
	binary.LittleEndian.PutUint16(p.b[slot*p.size:], p.free)
	p.free = uint16(slot + 1)
}

func (x *texts) slot(id uint32) []byte {
	p := x.pages[id>>slotBits]
	return p.b[int(id&(1<<slotBits-1))*p.size:]
}

func (x *texts) get(id uint32) (score float64, text []byte) {
	b := x.slot(id)
	score = math.Float64frombits(binary.LittleEndian.Uint64(b))
	b = b[scoreBytes:]
	if n := int(b[0]); n < 0x80 { // nearly all texts are short
		return score, b[1 : 1+n : 1+n]
	}
	n, size := binary.Uvarint(b)
	return score, b[size : size+int(n) : size+int(n)]
}

func (x *texts) text(id uint32) []byte {
	_, text := x.get(id)
	return text
}

func (x *texts) score(id uint32) float64 {
	return math.Float64frombits(binary.LittleEndian.Uint64(x.slot(id)))
}

func (x *texts) setScore(id uint32, score float64) {
	x.own(id >> slotBits)
	binary.LittleEndian.PutUint64(x.slot(id), math.Float64bits(score))
}
