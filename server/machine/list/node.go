package list

import (
	"bytes"

	"github.com/streamd/streamd/pages"
	"github.com/streamd/streamd/server/machine/packed"
)

// nodeBytes is the maximum size of a node, unless the node has a single long element.
const nodeBytes = 8 << 10

// node has a few elements, packed in b[from:]. There may be room before and after them.
type node struct {
	b     []byte
	epoch uint64 // the list's epoch when b was made; if the list has a later one, b may be shared
	from  uint32
	n     uint32
	redis uint32 // size of the elements in a listpack
}

func (nd *node) size() int { return len(nd.b) - int(nd.from) }

func (nd *node) sums() sums { return sums{int(nd.n), nd.size(), int(nd.redis)} }

// fits reports whether an element of size bytes should be pushed into this node, not into a new
// one. If the push would move the existing elements, the node must also have room left for many
// more.
func (nd *node) fits(size int, front bool) bool {
	held := nd.size()
	if nd.n == 0 || held+size <= nodeBytes*3/4 {
		return true
	}
	room := cap(nd.b) - len(nd.b)
	if front {
		room = int(nd.from)
	}
	return held+size <= nodeBytes && size <= room
}

// push adds an element. text must not be part of the same node.
func (nd *node) push(text []byte, front bool, epoch uint64) {
	size := packed.Size(len(text))
	if nd.epoch != epoch || front && int(nd.from) < size || !front && cap(nd.b)-len(nd.b) < size {
		nd.move(size, front, epoch)
	}
	if front {
		at := int(nd.from) - size
		packed.Append(nd.b[at:at:nd.from], text)
		nd.from = uint32(at)
	} else {
		nd.b = packed.Append(nd.b, text)
	}
	nd.n++
	nd.redis += uint32(redisBytes(text))
}

// move moves the elements so that there is room for size bytes at one end, in memory that nobody
// shares.
func (nd *node) move(size int, front bool, epoch uint64) {
	held, to := nd.b[nd.from:], nd.b[:cap(nd.b)]
	if need := len(held) + size; nd.epoch != epoch || len(to) < need+need/4 {
		room := need
		if len(held) > 0 {
			room = max(need, min(2*need, nodeBytes))
		}
		to = pages.Room(nil, room)
		to = to[:cap(to)]
	}
	from := 0
	if front {
		from = len(to) - len(held)
	}
	copy(to[from:], held)
	nd.b, nd.from, nd.epoch = to[:from+len(held)], uint32(from), epoch
}

// own copies the elements if they are shared, so that they can be changed in place.
func (nd *node) own(epoch uint64) {
	if nd.epoch != epoch {
		nd.move(0, false, epoch)
	}
}

// fit frees unused room if there is much.
func (nd *node) fit(epoch uint64) {
	if held := nd.size(); cap(nd.b)-held > held/8+64 {
		nd.b, nd.from, nd.epoch = append([]byte(nil), nd.b[nd.from:]...), 0, epoch
	}
}

// pop removes the first or last element. Its bytes stay valid until something is pushed.
func (nd *node) pop(front bool) (text []byte) {
	if front {
		var next int
		text, next = packed.Next(nd.b, int(nd.from))
		nd.from = uint32(next)
	} else {
		var at int
		text, at = packed.Prev(nd.b, len(nd.b))
		nd.b = nd.b[:at]
	}
	nd.n--
	nd.redis -= uint32(redisBytes(text))
	return text
}

// place returns the position of the i-th element in b. If i is the number of elements, it returns
// the end of b.
func (nd *node) place(i int) int {
	if i > int(nd.n)/2 {
		at := len(nd.b)
		for range int(nd.n) - i {
			_, at = packed.Prev(nd.b, at)
		}
		return at
	}
	at := int(nd.from)
	for range i {
		_, at = packed.Next(nd.b, at)
	}
	return at
}

// find returns the index of the first element that is equal to text, -1 if there is none.
func (nd *node) find(text []byte) int {
	for i, at := 0, int(nd.from); at < len(nd.b); i++ {
		var e []byte
		if e, at = packed.Next(nd.b, at); bytes.Equal(e, text) {
			return i
		}
	}
	return -1
}

// replace puts text at index i. With n = 1 it replaces the element there, with n = 0 it inserts.
func (nd *node) replace(i, n int, text []byte, epoch uint64) {
	nd.own(epoch)
	from := nd.place(i)
	to := from
	if n > 0 {
		var old []byte
		old, to = packed.Next(nd.b, from)
		nd.redis -= uint32(redisBytes(old))
	}
	nd.b = packed.Replace(nd.b, from, to, text)
	nd.n += uint32(1 - n)
	nd.redis += uint32(redisBytes(text))
}

// remove removes up to limit elements that are equal to text, the last ones if last is set. It
// returns how many.
func (nd *node) remove(text []byte, limit int, last bool, epoch uint64) int {
	matches := 0
	for at := int(nd.from); at < len(nd.b) && (last || matches < limit); {
		var e []byte
		if e, at = packed.Next(nd.b, at); bytes.Equal(e, text) {
			matches++
		}
	}
	removed := min(matches, limit)
	if removed == 0 {
		return 0
	}
	nd.own(epoch)
	to := int(nd.from)
	for at, seen := to, 0; at < len(nd.b); {
		e, next := packed.Next(nd.b, at)
		if bytes.Equal(e, text) {
			seen++
			if seen > matches-removed && seen <= matches {
				at = next
				continue
			}
		}
		to += copy(nd.b[to:], nd.b[at:next])
		at = next
	}
	nd.b = nd.b[:to]
	nd.n -= uint32(removed)
	nd.redis -= uint32(removed * redisBytes(text))
	return removed
}

// split returns the elements of nd in one or more nodes, none of which is too large.
func (nd node) split(epoch uint64) []node {
	if nd.n <= 1 || nd.size() <= nodeBytes {
		return []node{nd}
	}
	at, n, redis := int(nd.from), uint32(0), 0
	for half := at + nd.size()/2; ; n++ {
		text, next := packed.Next(nd.b, at)
		if n > 0 && (next > half || next == len(nd.b)) {
			break
		}
		at = next
		redis += redisBytes(text)
	}
	first := node{b: append([]byte(nil), nd.b[nd.from:at]...), epoch: epoch, n: n, redis: uint32(redis)}
	second := node{b: append([]byte(nil), nd.b[at:]...), epoch: epoch, n: nd.n - n, redis: nd.redis - first.redis}
	return append(first.split(epoch), second.split(epoch)...)
}
