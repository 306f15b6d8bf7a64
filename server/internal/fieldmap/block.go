package fieldmap

import (
	"bytes"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/streamd/streamd/pages"
)

// Thresholds for splitting and joining blocks. A block is split when it has more than maxElements
// elements, or when it has at least two elements and exceeds maxBytes. A block with fewer than
// minElements is joined to a neighbour, unless the result would soon be split again.
const (
	maxElements = 63 // with the one that makes it split, an index then takes 512 bytes
	minElements = 16
	maxBytes    = 8 << 10
)

// block is a piece of a large hash. Its elements are sorted by the XXH3 hash of their field, then
// by the field itself.
type block struct {
	epoch uint64 // the hash's epoch when the block was made or copied
	// index has one entry per element. The upper 32 bits are the upper 32 bits of the field's XXH3
	// hash. The lower 32 bits are the element's offset in data.
	index []uint64
	data  []byte
	dueMS int64 // deadline under which the block is listed in large.due, 0 for none
	timed bool  // the elements have deadlines
}

func (b *block) at(i int) int { return int(uint32(b.index[i])) }

// end returns where element i ends.
func (b *block) end(i int) int {
	if i+1 < len(b.index) {
		return b.at(i + 1)
	}
	return len(b.data)
}

func (b *block) element(i int) element {
	e, _ := read(b.data, b.at(i), b.timed)
	return e
}

func (b *block) field(i int) []byte {
	f, _, start := lengths(b.data, b.at(i))
	return b.data[start : start+f]
}

// find returns the index of a field, or the index at which it would be inserted.
func (b *block) find(hash uint64, field []byte) (i int, found bool) {
	i = b.first(hash)
	for ; i < len(b.index) && b.index[i]>>32 == hash>>32; i++ {
		is := b.field(i)
		if string(is) == string(field) {
			return i, true
		}
		if h := xxh3.Hash(is); h > hash || h == hash && bytes.Compare(is, field) > 0 {
			break
		}
	}
	return i, false
}

// first returns the index of the first element whose hash is at least `hash`. It compares only the
// upper 32 bits.
func (b *block) first(hash uint64) int {
	key := hash >> 32 << 32
	low, high := 0, len(b.index)
	for low < high {
		if middle := int(uint(low+high) >> 1); b.index[middle] < key {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}

// insert inserts e at index i.
func (b *block) insert(i int, hash uint64, e *element) {
	if e.deadlineMS != 0 {
		b.addDeadlines()
	}
	at := len(b.data)
	if i < len(b.index) {
		at = b.at(i)
	}
	if len(b.index) == cap(b.index) { // append would double the capacity
		b.index = append(make([]uint64, 0, len(b.index)+len(b.index)/8+4), b.index...)
	}
	b.index = slices.Insert(b.index, i, hash>>32<<32|uint64(at))
	b.put(i, at, at, e)
}

// put replaces the bytes between two positions with e, which becomes element i.
func (b *block) put(i, from, to int, e *element) {
	size := e.size(b.timed)
	b.data = splice(b.data, from, to, size, false)
	appendElement(b.data[from:from:from+size], e, b.timed)
	b.shift(i+1, size-(to-from))
}

// shift adds `by` to the positions of all elements from i on.
func (b *block) shift(i, by int) {
	for ; i < len(b.index); i++ {
		b.index[i] += uint64(by) // `by` may be negative, but positions never go negative
	}
}

// cut removes the elements with indexes from `from` up to, but not including, `to`.
func (b *block) cut(from, to int) {
	if from == to {
		return
	}
	start, end := b.at(from), b.end(to-1)
	b.data = splice(b.data, start, end, 0, false)
	b.index = slices.Delete(b.index, from, to)
	b.shift(from, start-end)
}

// addDeadlines adds room for a deadline to each element, unless the block already has that room.
func (b *block) addDeadlines() {
	if !b.timed {
		b.retime(true)
	}
}

func (b *block) retime(timed bool) {
	b.data = retime(b.data, b.timed, timed)
	b.timed = timed
	b.reindex()
}

// reindex computes the positions of all elements again.
func (b *block) reindex() {
	at := 0
	for i, x := range b.index {
		b.index[i] = x>>32<<32 | uint64(at)
		_, at = read(b.data, at, b.timed)
	}
}

// soonest returns the earliest deadline, 0 if there is none.
func (b *block) soonest() (ms int64) {
	for at := 0; b.timed && at < len(b.data); {
		var e element
		e, at = read(b.data, at, true)
		if e.deadlineMS != 0 && (ms == 0 || e.deadlineMS < ms) {
			ms = e.deadlineMS
		}
	}
	return ms
}

// expire removes up to limit expired elements and returns how many it removed. If gone is not nil,
// expire calls it with each removed field.
func (b *block) expire(nowMS int64, limit int, gone func(field []byte)) (n int) {
	kept, to := b.index[:0], 0
	for i, x := range b.index {
		at, end := b.at(i), b.end(i)
		if e, _ := read(b.data, at, true); n < limit && e.due(nowMS) {
			n++
			if gone != nil {
				gone(e.field)
			}
			continue
		}
		kept = append(kept, x>>32<<32|uint64(to))
		to += copy(b.data[to:], b.data[at:end])
	}
	b.index, b.data = kept, fit(b.data[:to])
	return n
}

// full reports whether b must be split.
func (b *block) full() bool {
	return len(b.index) > maxElements || len(b.data) > maxBytes && len(b.index) > 1
}

// alone reports whether b contains just one element, which is longer than maxBytes. No other
// element is put into such a block, so that the long element never has to be moved.
func (b *block) alone() bool { return len(b.index) == 1 && len(b.data) > maxBytes }

// split removes the upper half of b and returns it as a new block.
func (b *block) split(roomy bool) *block {
	i := len(b.index) / 2
	if len(b.data) > maxBytes {
		i = 1
		for i+1 < len(b.index) && b.at(i+1) <= len(b.data)/2 {
			i++
		}
	} else if roomy && cap(b.data) <= len(b.data)+len(b.data)/4 {
		return b.cutOffWithRoom(i)
	}
	return b.cutOff(i)
}

// cutOffWithRoom is like cutOff, but both parts can fill up again without new memory.
func (b *block) cutOffWithRoom(i int) *block {
	at := b.at(i)
	upper := &block{
		epoch: b.epoch, timed: b.timed,
		index: append(make([]uint64, 0, len(b.index)), b.index[i:]...), data: append(pages.Room(nil, len(b.data)), b.data[at:]...),
	}
	upper.shift(0, -at)
	b.data, b.index = b.data[:at], b.index[:i]
	return upper
}

// cutOff removes the elements from i on and returns them as a new block.
func (b *block) cutOff(i int) *block {
	at := b.at(i)
	upper := &block{epoch: b.epoch, timed: b.timed, index: slices.Clone(b.index[i:]), data: room(len(b.data) - at)}
	copy(upper.data, b.data[at:])
	upper.shift(0, -at)
	lower := room(at)
	copy(lower, b.data)
	b.data, b.index = lower, slices.Clone(b.index[:i])
	return upper
}

// join appends the elements of upper to b. upper must not be used any more.
func (b *block) join(upper *block) {
	data := upper.data
	if b.timed != upper.timed {
		b.addDeadlines()
		if !upper.timed {
			data = retime(data, false, true)
		}
	}
	joined := room(len(b.data) + len(data))
	copy(joined, b.data)
	copy(joined[len(b.data):], data)
	b.data = joined
	b.index = append(b.index, upper.index...)
	b.reindex()
}
