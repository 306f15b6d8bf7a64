// Package bitmap reads, changes and combines bit strings for the bitmap commands. Bit 0 is the
// highest bit of the first byte, and bits past the end read as 0.
package bitmap

import (
	"encoding/binary"
	"math/bits"
)

// Get returns the bit at a bit offset.
func Get(b []byte, at int64) int {
	if at>>3 >= int64(len(b)) {
		return 0
	}
	return int(b[at>>3]>>(7-at&7)) & 1
}

// Set changes the bit at a bit offset, which must be within b.
func Set(b []byte, at int64, bit int) {
	mask := byte(0x80) >> (at & 7)
	if bit == 0 {
		b[at>>3] &^= mask
	} else {
		b[at>>3] |= mask
	}
}

// Count returns how many bits are 1.
func Count(b []byte) int64 {
	n := 0
	for ; len(b) >= 32; b = b[32:] {
		n += bits.OnesCount64(binary.LittleEndian.Uint64(b)) +
			bits.OnesCount64(binary.LittleEndian.Uint64(b[8:])) +
			bits.OnesCount64(binary.LittleEndian.Uint64(b[16:])) +
			bits.OnesCount64(binary.LittleEndian.Uint64(b[24:]))
	}
	for _, c := range b {
		n += bits.OnesCount8(c)
	}
	return int64(n)
}

// CountRange counts the 1 bits between the offsets first and last, inclusive. Both offsets must be
// within b.
func CountRange(b []byte, first, last int64) int64 {
	if first > last {
		return 0
	}
	n := Count(b[first>>3 : last>>3+1])
	n -= int64(bits.OnesCount8(b[first>>3] &^ (0xff >> (first & 7))))
	return n - int64(bits.OnesCount8(b[last>>3]&(0x7f>>(last&7))))
}

// Find returns the offset of the first bit that equals `bit`, or -1 if there is none. It searches
// the offsets first to last, which must both be within b.
func Find(b []byte, bit int, first, last int64) int64 {
	if first > last {
		return -1
	}
	flip := byte(0xff)
	if bit == 1 {
		flip = 0
	}
	at := first >> 3
	c := (b[at] ^ flip) & (0xff >> (first & 7))
	if c == 0 {
		at++
		at += int64(skip(b[at:last>>3+1], flip))
		if at > last>>3 {
			return -1
		}
		c = b[at] ^ flip
	}
	if found := at<<3 + int64(bits.LeadingZeros8(c)); found <= last {
		return found
	}
	return -1
}

// skip returns how many bytes at the start of b are equal to c, which is 0 or 0xff.
func skip(b []byte, c byte) int {
	word, at := uint64(c)*0x0101010101010101, 0
	for ; len(b)-at >= 32; at += 32 {
		p := b[at : at+32]
		if binary.LittleEndian.Uint64(p) != word || binary.LittleEndian.Uint64(p[8:]) != word ||
			binary.LittleEndian.Uint64(p[16:]) != word || binary.LittleEndian.Uint64(p[24:]) != word {
			break
		}
	}
	for at < len(b) && b[at] == c {
		at++
	}
	return at
}
