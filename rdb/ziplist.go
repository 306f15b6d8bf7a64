package rdb

import (
	"encoding/binary"
	"strconv"
)

// A ziplist is the predecessor of the listpack, which replaced it in 7.0. Its header has its size,
// the position of its last element, and the number of elements. The last byte is ff. An element has
// the size of the element before it, a head, and its bytes.
//
//	00nnnnnn              a text of up to 63 bytes
//	01nnnnnn n            a text of up to 16383 bytes
//	80 n n n n            a text
//	c0 d0 e0 f0 fe        16, 32, 64, 24 and 8 bits with a sign
//	f1 … fd               0 … 12
const (
	zipHead = 10
	zipFar  = 0xfe // the size of the previous element follows in four bytes
)

// unzip returns the texts of a ziplist. They share the memory of b. ok is false if b is not a valid
// ziplist.
func unzip(b []byte) (texts [][]byte, ok bool) {
	n := len(b) - 1
	if n < zipHead || uint64(binary.LittleEndian.Uint32(b)) != uint64(len(b)) || b[n] != packEnd {
		return nil, false
	}
	r := reader{b: b[zipHead:n]}
	var digits []byte
	for len(r.b) > 0 {
		if r.byte() == zipFar {
			r.take(4)
		}
		text, number := r.zipped()
		if text == nil {
			from := len(digits)
			digits = strconv.AppendInt(digits, number, 10)
			text = digits[from:len(digits):len(digits)]
		}
		texts = append(texts, text)
	}
	return texts, !r.bad
}

// zipped reads one element. The caller has already read the size of the previous element. It
// returns a text, or nil and a number.
func (r *reader) zipped() (text []byte, n int64) {
	head := r.byte()
	width := 0
	switch {
	case head < 0x40:
		return r.take(uint64(head)), 0
	case head < 0x80:
		return r.take(uint64(head&0x3f)<<8 | uint64(r.byte())), 0
	case head == 0x80:
		if b := r.take(4); b != nil {
			return r.take(uint64(binary.BigEndian.Uint32(b))), 0
		}
	case head == 0xc0:
		width = 2
	case head == 0xd0:
		width = 4
	case head == 0xe0:
		width = 8
	case head == 0xf0:
		width = 3
	case head == 0xfe:
		width = 1
	case head > 0xf0 && head < 0xfe:
		return nil, int64(head&0x0f) - 1
	default:
		r.fail()
	}
	var whole [8]byte
	copy(whole[8-width:], r.take(uint64(width)))
	return nil, int64(binary.LittleEndian.Uint64(whole[:])) >> (64 - 8*width)
}
