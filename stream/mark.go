package stream

import "slices"

// Mark holds the values that one Append changes, so that Unappend can restore them. It costs far
// less than a Clone, after which the stream would also copy its newest nodes.
type Mark struct {
	lastID, lastLive, tailLast ID
	tailBytes, tailIndex       int
	forms                      ring
	masterForm                 int32
	newest                     node
}

// MarkBefore fills m before fields are appended with this id. It returns false if Unappend could
// not undo that: the entry might open a block or a node, or the stream has extensions or IDMP ids.
func (s *Stream) MarkBefore(m *Mark, id ID, fields [][]byte, lim Limits) bool {
	b := s.tail
	if b == nil || s.ext != nil || s.idmp.byAge != nil || !b.last.Less(id) {
		return false
	}
	n := s.nodes.newest()
	size, packed, _ := entrySize(fields)
	if n == nil || n.full(int64(size), lim) || len(b.buf)+packed+formSize(fields) > int(b.limit) {
		return false
	}
	m.lastID, m.lastLive = s.lastID, s.lastLive
	m.tailLast, m.tailBytes, m.tailIndex = b.last, len(b.buf), len(b.index)
	m.forms, m.masterForm, m.newest = s.forms, s.masterForm, *n
	return true
}

// Unappend undoes the Append that followed MarkBefore. s is the stream as that Append left it, or a
// Clone that was made then.
func (s *Stream) Unappend(m *Mark) {
	b := s.tail
	s.packed -= int64(len(b.buf) - m.tailBytes)
	s.memory -= b.memory()
	// A copy of the stream may still read the entry, so the next one must not overwrite it.
	b.buf, b.index = slices.Clip(b.buf[:m.tailBytes]), slices.Clip(b.index[:m.tailIndex])
	s.memory += b.memory()
	b.last = m.tailLast
	b.count--
	b.live--

	c := s.nodes.own(len(s.nodes.chunks)-1, s.epoch)
	c.recs[len(c.recs)-1] = m.newest
	c.live--

	s.lastID, s.lastLive, s.forms, s.masterForm = m.lastID, m.lastLive, m.forms, m.masterForm
	s.length--
	s.added--
}
