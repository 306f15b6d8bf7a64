package bitmap

import "math"

// Integer is a BITFIELD integer type of 1 to 64 bits. The highest bit is stored first.
type Integer struct {
	Bits   int // at most 63 if unsigned
	Signed bool
}

// Overflow says what happens to a number that does not fit in an Integer.
type Overflow uint8

// Ways to handle an overflow.
const (
	Wrap     Overflow = iota // keeps the low bits
	Saturate                 // takes the nearest number that fits
	Fail                     // changes nothing
)

// Get reads the integer at a bit offset.
func (t Integer) Get(b []byte, at int64) int64 {
	n := uint64(0)
	for left := t.Bits; left > 0; {
		c, take := byte(0), min(left, 8-int(at&7))
		if at>>3 < int64(len(b)) {
			c = b[at>>3]
		}
		n = n<<take | uint64(c<<(at&7)>>(8-take))
		left, at = left-take, at+int64(take)
	}
	return t.low(n)
}

// Put writes the low bits of n at a bit offset. The whole integer must lie within b.
func (t Integer) Put(b []byte, at, n int64) {
	for left := t.Bits; left > 0; {
		take := min(left, 8-int(at&7))
		left -= take
		free := 8 - int(at&7) - take
		mask := byte(0xff) >> (8 - take) << free
		c := &b[at>>3]
		*c = *c&^mask | byte(uint64(n)>>left)<<free&mask
		at += int64(take)
	}
}

// low returns the number that the low bits of n stand for.
func (t Integer) low(n uint64) int64 {
	unused := 64 - t.Bits
	if t.Signed {
		return int64(n<<unused) >> unused
	}
	return int64(n << unused >> unused)
}

// Add returns n+by, wrapped or saturated to fit t. ok is false if the sum overflows and o is Fail.
// As in Redis, n counts as too large if t is unsigned and n is negative, and also if n lies so far
// below t that the distance to t's largest number overflows.
func (t Integer) Add(n, by int64, o Overflow) (sum int64, ok bool) {
	lower, upper := int64(0), int64(math.MaxInt64>>(64-t.Bits))
	if t.Signed {
		lower = -upper - 1
	} else {
		upper = upper<<1 | 1
	}
	nearest := int64(0)
	switch {
	case n > upper, n < 0 && !t.Signed, n < lower && upper-n < 0, by > 0 && uint64(by) > uint64(upper-n):
		nearest = upper
	case n < lower, by < 0 && uint64(-by) > uint64(n-lower):
		nearest = lower
	default:
		return n + by, true
	}
	if o == Saturate {
		return nearest, true
	}
	return t.low(uint64(n + by)), o == Wrap
}
