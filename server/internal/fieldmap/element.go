package fieldmap

import (
	"encoding/binary"

	"github.com/streamd/streamd/pages"
	"github.com/streamd/streamd/server/machine/packed"
)

// Elements are stored one after the other:
//
//	length of the field uvarint | length of the value uvarint | field | value | deadline u64 LE
//
// A deadline of 0 stands for none. A small hash or a block that is not timed omits the deadline
// from all its elements.

const deadlineBytes = 8

// element is a field with its value. Both point into the bytes from which the element was read.
type element struct {
	field, value []byte
	deadlineMS   int64
}

// due reports whether the element has expired at nowMS.
func (e *element) due(nowMS int64) bool { return e.deadlineMS != 0 && e.deadlineMS <= nowMS }

// size returns how many bytes e takes.
func (e *element) size(timed bool) int {
	n := packed.UvarintSize(uint64(len(e.field))) + packed.UvarintSize(uint64(len(e.value))) + len(e.field) + len(e.value)
	if timed {
		n += deadlineBytes
	}
	return n
}

func appendElement(b []byte, e *element, timed bool) []byte {
	b = binary.AppendUvarint(b, uint64(len(e.field)))
	b = binary.AppendUvarint(b, uint64(len(e.value)))
	b = append(b, e.field...)
	b = pages.Append(b, e.value)
	if timed {
		b = binary.LittleEndian.AppendUint64(b, uint64(e.deadlineMS))
	}
	return b
}

// lengths returns the lengths of the field and the value of the element at a position, and where
// the field begins.
func lengths(b []byte, at int) (field, value, start int) {
	if f, v := b[at], b[at+1]; f|v < 0x80 { // nearly all lengths are below 128
		return int(f), int(v), at + 2
	}
	return longLengths(b, at)
}

func longLengths(b []byte, at int) (field, value, start int) {
	f, n := binary.Uvarint(b[at:])
	v, m := binary.Uvarint(b[at+n:])
	return int(f), int(v), at + n + m
}

// read returns the element at a position, and the position of the next one.
func read(b []byte, at int, timed bool) (e element, next int) {
	f, v, start := lengths(b, at)
	end := start + f + v
	e.field, e.value = b[start:start+f:start+f], b[start+f:end:end]
	if timed {
		e.deadlineMS = int64(binary.LittleEndian.Uint64(b[end:]))
		end += deadlineBytes
	}
	return e, end
}

// check is like read, but for bytes that may be damaged. ok is true only if b holds a complete
// element at `at`, exactly as appendElement writes it.
func check(b []byte, at int, timed bool) (e element, next int, ok bool) {
	f, n := binary.Uvarint(b[at:])
	if n <= 0 || n != packed.UvarintSize(f) {
		return e, 0, false
	}
	v, m := binary.Uvarint(b[at+n:])
	if m <= 0 || m != packed.UvarintSize(v) {
		return e, 0, false
	}
	left := uint64(len(b) - at - n - m)
	if timed {
		if left < deadlineBytes {
			return e, 0, false
		}
		left -= deadlineBytes
	}
	if f > left || v > left-f {
		return e, 0, false
	}
	e, next = read(b, at, timed)
	return e, next, e.deadlineMS >= 0
}

// retime returns a copy of elements with or without deadlines. `was` says whether b has deadlines,
// `is` whether the copy has them.
func retime(b []byte, was, is bool) []byte {
	room := len(b)
	if is {
		room += len(b) // a guess: most elements are longer than a deadline
	}
	to := make([]byte, 0, room)
	for at := 0; at < len(b); {
		var e element
		e, at = read(b, at, was)
		to = appendElement(to, &e, is)
	}
	return fit(to)
}

// splice replaces b[from:to] with size bytes, which the caller fills in. It copies b to new memory
// if keep is set, or if the capacity of b is too small or far too large.
func splice(b []byte, from, to, size int, keep bool) []byte {
	was := len(b)
	n := was + size - (to - from)
	if !keep && n <= cap(b) && (n > was || cap(b) <= 2*n+64) {
		if n != was {
			b = b[:max(was, n)]
			copy(b[from+size:], b[to:was])
		}
		return b[:n]
	}
	moved := room(n)
	copy(moved, b[:from])
	copy(moved[from+size:], b[to:])
	return moved
}

// room allocates n bytes. The capacity is rounded up to the allocator's size class, and long slices
// get a little extra.
func room(n int) []byte { return pages.Room(nil, n+n/32)[:n] }

// fit returns b, copied if much of its memory is unused.
func fit(b []byte) []byte {
	if cap(b)-len(b) <= len(b)/8+16 {
		return b
	}
	moved := room(len(b))
	copy(moved, b)
	return moved
}
