package list

import (
	"slices"

	"github.com/streamd/streamd/server/machine/packed"
)

// List is a list of texts.
//
// Only one goroutine may use a List while it changes. Elements that a method returns are valid
// until the list changes, or forever if Keep was called before the change.
type List struct {
	tail  node  // the last elements; empty only if the list is
	rest  *rest // the elements before the tail; nil if there never were any
	epoch uint64
	quick bool // Redis would use a quicklist
}

// New returns an empty list.
func New() *List { return &List{} }

// sums holds the count and total size of a group of elements.
type sums struct {
	n     int
	bytes int // size in package packed
	redis int // size in a listpack
}

func (s *sums) add(t sums) { s.n, s.bytes, s.redis = s.n+t.n, s.bytes+t.bytes, s.redis+t.redis }
func (s *sums) sub(t sums) { s.n, s.bytes, s.redis = s.n-t.n, s.bytes-t.bytes, s.redis-t.redis }

func (l *List) sums() sums {
	s := l.tail.sums()
	if l.rest != nil {
		s.add(l.rest.sums)
	}
	return s
}

// Len returns the number of elements.
func (l *List) Len() int {
	if l.rest == nil {
		return int(l.tail.n)
	}
	return int(l.tail.n) + l.rest.n
}

// Overhead that SizeBytes adds to the size of the elements.
const (
	listBytes   = 80
	restBytes   = 96
	perFullNode = 48 + nodeBytes/64 // includes the average unused room
)

// SizeBytes estimates the memory that l takes.
func (l *List) SizeBytes() int64 {
	size := listBytes + cap(l.tail.b)
	if r := l.rest; r != nil {
		size += restBytes + cap(r.spare) + r.bytes + (r.bytes/nodeBytes+1)*perFullNode
	}
	return int64(size)
}

// Freeze returns an image of l in constant time. Another goroutine may read the image while l
// changes.
func (l *List) Freeze() *List { return l.Clone() }

// Clone returns a copy of l, in constant time. Both can be changed.
func (l *List) Clone() *List {
	l.epoch++
	c := *l
	return &c
}

// Keep makes sure that later changes of the list do not overwrite the memory of its present
// elements.
func (l *List) Keep() { l.epoch++ }

// alone reports whether the tail has all elements.
func (l *List) alone() bool { return l.rest == nil || l.rest.n == 0 }

// Push adds texts at the front or back, one after the other. The texts must not be elements of l.
func (l *List) Push(limit Limit, front bool, texts ...[]byte) {
	l.grow(limit, texts...)
	for _, text := range texts {
		l.push(text, front)
	}
}

func (l *List) push(text []byte, front bool) {
	size := packed.Size(len(text))
	switch {
	case (!front || l.alone()) && l.tail.fits(size, front):
	case front:
		l.own().pushFront(text, size)
		return
	default:
		r := l.own()
		l.tail.fit(l.epoch)
		r.append(l.tail)
		l.tail = r.fresh(size, front)
	}
	l.tail.push(text, front, l.epoch)
}

// Join adds the elements of another list at the front or back, in their order. The other list must
// not be used any more: long elements move without being copied.
func (l *List) Join(front bool, other *List) {
	l.quick = l.quick || other.quick
	nodes := []node{}
	if !other.alone() {
		for _, p := range other.rest.parts {
			nodes = append(nodes, p.nodes...)
		}
	}
	nodes = append(nodes, other.tail)
	for i := range nodes {
		nodes[i].epoch = l.epoch
	}
	r := l.own()
	if front && l.Len() > 0 {
		for _, nd := range slices.Backward(nodes) {
			r.prepend(nd)
		}
		return
	}
	for _, nd := range nodes {
		if l.tail.n > 0 {
			l.tail.fit(l.epoch)
			r.append(l.tail)
		}
		l.tail = nd
	}
}

// End returns the first or last element. The list must not be empty.
func (l *List) End(front bool) []byte {
	nd := &l.tail
	if front && !l.alone() {
		nd = &l.rest.parts[0].nodes[0]
	}
	var text []byte
	if front {
		text, _ = packed.Next(nd.b, int(nd.from))
	} else {
		text, _ = packed.Prev(nd.b, len(nd.b))
	}
	return text
}

// Pop removes the first or last element and returns it. The list must not be empty.
func (l *List) Pop(limit Limit, front bool) []byte {
	var text []byte
	if front && !l.alone() {
		text = l.own().popFront()
	} else {
		text = l.tail.pop(front)
		l.refill()
	}
	l.shrink(limit)
	return text
}

// refill fills an empty tail with the last node of the rest, and frees memory that the tail does
// not need.
func (l *List) refill() {
	switch {
	case l.alone():
		if cap(l.tail.b) > 1<<10 && l.tail.size() < cap(l.tail.b)/8 {
			l.tail.fit(l.epoch)
			l.rest = nil
		}
	case l.tail.n == 0:
		r := l.own()
		r.keep(l.tail)
		l.tail = r.takeLast()
	}
}

// Drop removes up to n elements at the front or back.
func (l *List) Drop(limit Limit, front bool, n int) {
	n = min(n, l.Len())
	for n > 0 {
		if front && !l.alone() {
			n -= l.own().dropFront(n)
			continue
		}
		if all := int(l.tail.n); n >= all {
			n -= all
			l.tail = node{epoch: l.epoch}
		}
		for ; n > 0 && l.tail.n > 0; n-- {
			l.tail.pop(front)
		}
		if l.tail.n == 0 && !l.alone() {
			l.tail = l.own().takeLast()
		}
	}
	l.refill()
	l.shrink(limit)
}
