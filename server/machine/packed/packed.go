// Package packed keeps a sequence of texts in one piece of memory. Small lists, hashes, sets and
// sorted sets use it.
//
//	length uvarint | text | length again, its bytes in reverse
//
// The second length makes it possible to walk backwards. A position is an offset in the bytes: 0 is
// the first element, and len(b) is just past the last. Texts that a function returns point into b,
// and are valid until b changes.
//
// Reader helps to decode encoded lists, hashes, sets and sorted sets.
package packed

import (
	"encoding/binary"

	"github.com/streamd/streamd/pages"
)

// Size returns the size in bytes of an element with a text of n bytes.
func Size(n int) int { return n + 2*UvarintSize(uint64(n)) }

// UvarintSize returns how many bytes n takes as a uvarint.
func UvarintSize(n uint64) int {
	size := 1
	for ; n >= 0x80; n >>= 7 {
		size++
	}
	return size
}

// Append appends an element.
func Append(b, text []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(text)))
	b = pages.Append(b, text)
	return appendReversed(b, len(text))
}

func appendReversed(b []byte, n int) []byte {
	if n < 0x80 {
		return append(b, byte(n))
	}
	var length [binary.MaxVarintLen64]byte
	for i := binary.PutUvarint(length[:], uint64(n)) - 1; i >= 0; i-- {
		b = append(b, length[i])
	}
	return b
}

// Next returns the element at a position, and the position of the next one. There must be an
// element.
func Next(b []byte, at int) (text []byte, next int) {
	if n := int(b[at]); n < 0x80 { // nearly all texts are short
		end := at + 1 + n
		return b[at+1 : end : end], end + 1
	}
	n, size := binary.Uvarint(b[at:])
	end := at + size + int(n)
	return b[at+size : end : end], end + size
}

// Prev returns the element before a position, and that element's position. The element must exist.
func Prev(b []byte, at int) (text []byte, prev int) {
	n, size, shift := 0, 0, 0
	for {
		size++
		c := b[at-size]
		n |= int(c&0x7f) << shift
		if c < 0x80 {
			break
		}
		shift += 7
	}
	end := at - size
	return b[end-n : end : end], end - n - size
}

// Insert puts an element at a position. It may move b to other memory.
func Insert(b []byte, at int, text []byte) []byte { return Replace(b, at, at, text) }

// Replace replaces the elements between two positions with one element. text must not be part of b.
func Replace(b []byte, from, to int, text []byte) []byte {
	size := Size(len(text))
	old := len(b)
	if grown := old + size - (to - from); grown <= cap(b) {
		b = b[:max(old, grown)]
		copy(b[from+size:], b[to:old])
		b = b[:grown]
	} else {
		bigger := make([]byte, grown, grown+grown/4)
		copy(bigger, b[:from])
		copy(bigger[from+size:], b[to:])
		b = bigger
	}
	Append(b[:from:from+size], text)
	return b
}

// Delete removes the elements between two positions.
func Delete(b []byte, from, to int) []byte { return append(b[:from], b[to:]...) }

// Count returns the number of elements in b, which may be damaged. ok is false if b is not a valid
// sequence.
func Count(b []byte) (n int, ok bool) {
	for at := 0; at < len(b); n++ {
		length, size := binary.Uvarint(b[at:])
		if size <= 0 || size > 1 && b[at+size-1] == 0 || length > uint64(len(b)-at) {
			return 0, false
		}
		end := at + size + int(length)
		if end+size > len(b) {
			return 0, false
		}
		for i := range size {
			if b[end+i] != b[at+size-1-i] {
				return 0, false
			}
		}
		at = end + size
	}
	return n, true
}
