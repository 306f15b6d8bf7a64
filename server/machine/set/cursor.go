package set

import (
	"iter"
	"strconv"

	"github.com/streamd/streamd/server/machine/packed"
)

// Cursor walks the members of a set in their order. The set must not change meanwhile. Walk an
// image if it may change.
type Cursor struct {
	s    *Set
	rank int // rank of the next member
	left int // members that Next has yet to reach
	// at locates the next member. For formInts it is an index, for formFew a byte offset, and for
	// formMany an index in leaf.
	at   int
	leaf *node // for formMany
	text []byte
	buf  [20]byte // for the text of an integer
}

// Members returns a cursor positioned before the first member.
func (s *Set) Members() Cursor { return s.From(0) }

// From returns a cursor positioned before the member with the given rank, from 0 to Len.
func (s *Set) From(rank int) Cursor {
	c := Cursor{s: s, rank: rank, left: s.Len() - rank, at: rank}
	switch {
	case s.form == formFew:
		c.at = 0
		for range rank {
			_, c.at = packed.Next(s.small, c.at)
		}
	case s.form == formMany && c.left > 0:
		c.leaf, c.at = s.tree.at(rank)
	}
	return c
}

// Left returns how many members Next has yet to reach.
func (c *Cursor) Left() int { return c.left }

// Next moves to the next member. It returns false if there is none.
func (c *Cursor) Next() bool {
	if c.left == 0 {
		return false
	}
	c.left--
	c.rank++
	switch c.s.form {
	case formInts:
		c.text = nil // Text fills it when it is needed
		c.at++
	case formFew:
		c.text, c.at = packed.Next(c.s.small, c.at)
	default:
		if c.at == c.leaf.n {
			c.leaf, c.at = c.s.tree.at(c.rank - 1)
		}
		c.text = c.leaf.text(c.at)
		c.at++
	}
	return true
}

// Text returns the current member. It is valid until Next is called again.
func (c *Cursor) Text() []byte {
	if c.s.form == formInts {
		return strconv.AppendInt(c.buf[:0], c.number(), 10)
	}
	return c.text
}

// number returns the current member of an intset (formInts).
func (c *Cursor) number() int64 {
	if c.s.form != formInts {
		return 0
	}
	return c.s.ints().at(c.at - 1)
}

// Scan serves one SSCAN call. c walks about count members, starting at the SSCAN cursor `cursor`.
// next is the cursor for the next call, or 0 after the last member. A member that exists throughout
// the scan is visited at least once. A small set is always visited whole.
func (s *Set) Scan(cursor uint64, count int64) (c Cursor, next uint64) {
	if s.form != formMany {
		return s.Members(), 0
	}
	if cursor >= 1<<32 {
		c = s.From(s.Len())
		return c, 0
	}
	from := s.tree.rankOf(uint32(cursor))
	c = s.From(from)
	if int64(c.left) <= count {
		return c, 0
	}
	// Members with the same hash stay together.
	leaf, at := s.tree.at(from + int(max(count, 1)) - 1)
	last := leaf.low[at]
	if last == 1<<32-1 {
		return c, 0
	}
	c.left = s.tree.rankOf(last+1) - from
	if c.left == s.Len()-from {
		return c, 0
	}
	return c, uint64(last) + 1
}

// All iterates over the members. Each member is valid only until the next iteration.
func (s *Set) All() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for c := s.Members(); c.Next() && yield(c.Text()); {
		}
	}
}
