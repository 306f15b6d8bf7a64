package fieldmap

import (
	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/internal/btrees"
)

// Cursor walks the elements of a hash or of an image. The hash must not change meanwhile. A Cursor
// may be copied.
type Cursor struct {
	element
	data   []byte // elements being walked; for a large hash, the current block
	at     int
	timed  bool
	blocks *btrees.Tree[slot]
	block  int // number of the next block
}

// Cursor returns a cursor before the first element.
func (t *T) Cursor() Cursor {
	if t.large != nil {
		return Cursor{blocks: t.large.blocks}
	}
	return Cursor{data: t.small, timed: t.timed}
}

// Next moves to the next element. It returns false if there is none.
func (c *Cursor) Next() bool {
	for c.at == len(c.data) {
		if c.blocks == nil {
			return false
		}
		s, ok := btrees.Of(c.blocks).GetAt(c.block)
		if !ok {
			return false
		}
		c.data, c.timed, c.at = s.b.data, s.b.timed, 0
		c.block++
	}
	c.element, c.at = read(c.data, c.at, c.timed)
	return true
}

// Field returns the field of the element under the cursor.
func (c *Cursor) Field() []byte { return c.field }

// Value returns the value of the element under the cursor.
func (c *Cursor) Value() []byte { return c.value }

// DeadlineMS returns the deadline of the element under the cursor, 0 for none.
func (c *Cursor) DeadlineMS() int64 { return c.deadlineMS }

// Due reports whether the deadline of the element under the cursor has passed at nowMS.
func (c *Cursor) Due(nowMS int64) bool { return c.due(nowMS) }

// scanShift leaves 53 bits of a hash for the cursor of Scan, because clients may keep the cursor as
// a floating-point number.
const scanShift = 64 - 53

// Scan visits about count elements and returns the cursor for the next call, 0 at the end. The
// first cursor is 0. The cursor is a lower bound for the hashes of the fields still to visit. So an
// element that exists throughout the scan is visited once, even if other elements are added or
// removed. A small hash is visited as a whole, as in Redis.
func (t *T) Scan(cursor uint64, count int, visit func(c *Cursor)) (next uint64) {
	if t.large == nil {
		for c := t.Cursor(); c.Next(); {
			visit(&c)
		}
		return 0
	}
	if cursor >= 1<<53 {
		return 0
	}
	last := cursor // cursor of the element visited last
	from := t.large.seek(cursor<<scanShift, nil)
	btrees.Of(t.large.blocks).Ascend(from, func(s slot) bool {
		c := Cursor{data: s.b.data, timed: s.b.timed}
		if i := s.b.first(cursor << scanShift); i < len(s.b.index) {
			c.at = s.b.at(i)
		} else {
			c.at = len(c.data)
		}
		for c.Next() {
			at := xxh3.Hash(c.field) >> scanShift
			if at < cursor {
				continue
			}
			if count <= 0 && at != last {
				next = at
				return false
			}
			visit(&c)
			last = at
			count--
		}
		return true
	})
	return next
}

// Places returns the number of positions that At accepts. In a large hash some positions are empty.
func (t *T) Places() int {
	if t.large != nil {
		return btrees.Of(t.large.blocks).Len() * maxElements
	}
	return t.Len()
}

// At returns the element at a position. found is false if the position is empty.
func (t *T) At(place int) (field, value []byte, found bool) {
	var e element
	if t.large != nil {
		s, _ := btrees.Of(t.large.blocks).GetAt(place / maxElements)
		place %= maxElements
		if place >= len(s.b.index) {
			return nil, nil, false
		}
		e = s.b.element(place)
		return e.field, e.value, true
	}
	at := 0
	for range place + 1 {
		e, at = read(t.small, at, t.timed)
	}
	return e.field, e.value, true
}
