package rdb

import (
	"encoding/binary"
	"math"
	"strconv"

	"github.com/streamd/streamd/resp"
)

// A listpack is a list of texts and numbers: its size and their number in front, ff behind. An element is its head, its bytes, and the
// length of both once more, by which Redis walks backwards. A text that is a number is kept as one.
//
//	0nnnnnnn              0 … 127
//	10nnnnnn              a text of up to 63 bytes
//	110nnnnn n            13 bits with a sign
//	1110nnnn n            a text of up to 4095 bytes
//	f0 n n n n            a text
//	f1 f2 f3 f4           16, 24, 32 and 64 bits with a sign
const (
	packHead = 6
	packEnd  = 0xff
	packMany = math.MaxUint16 // elements: more than fit
)

// packer writes a listpack behind what is in b.
type packer struct {
	b        []byte
	from     int
	elements int
}

func newPacker(b []byte) packer { return packer{b: append(b, make([]byte, packHead)...), from: len(b)} }

func (p *packer) number(n int64) {
	from := len(p.b)
	switch {
	case n >= 0 && n <= 127:
		p.b = append(p.b, byte(n))
	case n >= -4096 && n <= 4095:
		p.b = append(p.b, 0xc0|byte(n>>8)&0x1f, byte(n))
	case n == int64(int16(n)):
		p.b = binary.LittleEndian.AppendUint16(append(p.b, 0xf1), uint16(n))
	case n >= -1<<23 && n < 1<<23:
		p.b = append(p.b, 0xf2, byte(n), byte(n>>8), byte(n>>16))
	case n == int64(int32(n)):
		p.b = binary.LittleEndian.AppendUint32(append(p.b, 0xf3), uint32(n))
	default:
		p.b = binary.LittleEndian.AppendUint64(append(p.b, 0xf4), uint64(n))
	}
	p.close(from)
}

func (p *packer) text(text []byte) {
	if n, ok := resp.ParseInt(text); ok {
		p.number(n)
		return
	}
	from := len(p.b)
	switch n := len(text); {
	case n < 1<<6:
		p.b = append(p.b, 0x80|byte(n))
	case n < 1<<12:
		p.b = append(p.b, 0xe0|byte(n>>8), byte(n))
	default:
		p.b = binary.LittleEndian.AppendUint32(append(p.b, 0xf0), uint32(n))
	}
	p.b = append(p.b, text...)
	p.close(from)
}

// close writes the length behind an element: seven bits a byte, the highest first, all but that one marked.
func (p *packer) close(from int) {
	n := len(p.b) - from
	size := backLength(n)
	for i := size - 1; i >= 0; i-- {
		b := byte(n>>(7*i)) & 0x7f
		if i < size-1 {
			b |= 0x80
		}
		p.b = append(p.b, b)
	}
	p.elements++
}

// backLength is the size of the length behind an element of n bytes. Redis takes a byte too many at some bounds.
func backLength(n int) int {
	size := 1
	for n > 127 && n >= 1<<(7*size)-1 && size < 5 {
		size++
	}
	return size
}

// finish ends the listpack and returns all that was written.
func (p *packer) finish() []byte {
	p.b = append(p.b, packEnd)
	binary.LittleEndian.PutUint32(p.b[p.from:], uint32(len(p.b)-p.from))
	binary.LittleEndian.PutUint16(p.b[p.from+4:], uint16(min(p.elements, packMany)))
	return p.b
}

// unpacker takes elements off a listpack. Once one was asked for that is not there, or not of that type, bad is set.
type unpacker struct {
	reader
	digits []byte // room for the texts of numbers
}

func unpack(b []byte) unpacker {
	n := len(b) - 1
	if n < packHead || uint64(binary.LittleEndian.Uint32(b)) != uint64(len(b)) || b[n] != packEnd {
		return unpacker{reader: reader{bad: true}}
	}
	return unpacker{reader: reader{b: b[packHead:n]}}
}

// unpack begins a listpack in the value of r.
func (r *reader) unpack(b []byte) unpacker {
	u := unpack(b)
	u.noShort = r.noShort
	return u
}

// next returns the next element: a text, or nil and a number.
func (u *unpacker) next() (text []byte, n int64) {
	head := u.byte()
	size := 1
	switch {
	case head < 0x80:
		n = int64(head)
	case head < 0xc0:
		text = u.take(uint64(head & 0x3f))
		size += len(text)
	case head < 0xe0:
		n = int64(head&0x1f)<<8 | int64(u.byte())
		n = n << 51 >> 51
		size = 2
	case head < 0xf0:
		text = u.take(uint64(head&0x0f)<<8 | uint64(u.byte()))
		size = 2 + len(text)
	case head == 0xf0:
		if b := u.take(4); b != nil {
			text = u.take(uint64(binary.LittleEndian.Uint32(b)))
		}
		size = 5 + len(text)
	case head <= 0xf4:
		width := [...]int{2, 3, 4, 8}[head-0xf1]
		var whole [8]byte
		copy(whole[8-width:], u.take(uint64(width)))
		n = int64(binary.LittleEndian.Uint64(whole[:])) >> (64 - 8*width)
		size += width
	default:
		u.fail()
	}
	back := backLength(size)
	if back > 2 && u.atShortLength(size, back) {
		u.short = true
		back--
	}
	u.take(uint64(back))
	return text, n
}

// atShortLength reports whether the length behind an element of size bytes lacks one of its usual
// back bytes. Redis 8.8 to 8.10 and Valkey 9.1 begin it with 7f at the bounds, and others with 00.
func (u *unpacker) atShortLength(size, back int) bool {
	return !u.noShort && size == 1<<(7*(back-1))-1 && len(u.b) > 0 && u.b[0] == 0x7f
}

func (u *unpacker) number() int64 {
	text, n := u.next()
	if text != nil {
		u.fail()
	}
	return n
}

// text returns an element as text, which is valid as long as the listpack.
func (u *unpacker) text() []byte {
	text, n := u.next()
	if text != nil {
		return text
	}
	from := len(u.digits)
	u.digits = strconv.AppendInt(u.digits, n, 10)
	return u.digits[from:]
}
