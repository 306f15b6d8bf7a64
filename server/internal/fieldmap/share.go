package fieldmap

import "slices"

// minShared is the fewest elements that share moves. Fewer are not worth the work.
const minShared = 3

// share moves elements of a full block to its emptier neighbour, if that has room. Blocks that are
// only ever split stay about a third empty. The caller must have called edit for s, and calls done
// for the result, which is s with its new sortKey.
func (l *large) share(s slot) slot {
	prev, next := l.neighbours(s)
	other := next // a missing neighbour is s itself, which is fuller than any other
	if len(prev.b.index) < len(next.b.index) {
		other = prev
	}
	n := (len(s.b.index) - len(other.b.index)) / 2
	if n < minShared || other.b.timed != s.b.timed || len(other.b.data)+len(s.b.data)/2 > maxBytes {
		return s
	}
	l.edit(&other)
	if other.less(s.sortKey) {
		s.b.moveTo(other.b, len(other.b.index), 0, n)
		s = l.move(s, border(other.b, s.b))
	} else {
		s.b.moveTo(other.b, 0, len(s.b.index)-n, len(s.b.index))
		other = l.move(other, border(s.b, other.b))
	}
	l.done(other)
	return s
}

// moveTo moves the elements from `from` up to `to` into another block, before its element i.
func (b *block) moveTo(other *block, i, from, to int) {
	moved, at := b.data[b.at(from):b.end(to-1)], len(other.data)
	if i < len(other.index) {
		at = other.at(i)
	}
	other.data = splice(other.data, at, at, len(moved), false)
	copy(other.data[at:], moved)
	other.index = slices.Insert(other.index, i, b.index[from:to]...)
	other.reindex()
	b.cut(from, to)
}
