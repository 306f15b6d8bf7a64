package list

import "github.com/streamd/streamd/resp"

// Limit is list-max-listpack-size: the maximum size of a list that is a listpack. A positive limit
// is a number of elements, and 0 counts as 1. The limits -1 to -5 stand for 4, 8, 16, 32 and 64
// KiB, and smaller ones count as -5.
type Limit int

// DefaultLimit is the default of Redis.
const DefaultLimit Limit = -2

// safeBytes bounds the bytes of a listpack if the limit is a number of elements.
const safeBytes = 8 << 10

// listpackBytes is the size of a listpack without elements.
const listpackBytes = 7

func (l Limit) bytes() int { return 4 << 10 << (min(-int(l), 5) - 1) }

// exceeded reports whether a listpack with n elements and this size would be too large.
func (l Limit) exceeded(n, bytes int) bool {
	if l < 0 {
		return bytes > l.bytes()
	}
	return bytes > safeBytes || n > max(int(l), 1)
}

// half reports whether a quicklist has become short enough to be a listpack again. The threshold is
// half the limit, so that a list does not change back and forth.
func (l Limit) half(n, bytes int) bool {
	if l < 0 {
		return bytes <= l.bytes()/2
	}
	return bytes <= safeBytes && n <= max(int(l), 1)/2
}

// redisBytes returns the size that an element has in a listpack, which stores integers as numbers.
func redisBytes(text []byte) int {
	n := len(text)
	if n > 0 && n <= 20 && (text[0] <= '9') {
		if i, ok := resp.ParseInt(text); ok {
			return numberBytes(i)
		}
	}
	switch {
	case n < 1<<6:
		n++
	case n < 1<<12:
		n += 2
	default:
		n += 5
	}
	size := 1 // size of the length field after the element
	for n > 127 && n >= 1<<(7*size)-1 && size < 5 {
		size++
	}
	return n + size
}

func numberBytes(n int64) int {
	switch {
	case n >= 0 && n <= 127:
		return 2
	case n >= -4096 && n <= 4095:
		return 3
	case n == int64(int16(n)):
		return 4
	case n >= -1<<23 && n < 1<<23:
		return 5
	case n == int64(int32(n)):
		return 6
	}
	return 10
}

// Encoding returns the answer of OBJECT ENCODING.
func (l *List) Encoding() string {
	if l.quick {
		return "quicklist"
	}
	return "listpack"
}

// SetEncoding restores an earlier result of Encoding, when a change is undone.
func (l *List) SetEncoding(name string) { l.quick = name == "quicklist" }

// grow decides, before texts are added, whether the list becomes a quicklist. As in Redis, only the
// lengths of the new texts count, not their size in a listpack.
func (l *List) grow(limit Limit, texts ...[]byte) {
	if l.quick {
		return
	}
	bytes := listpackBytes
	for _, text := range texts {
		bytes += len(text)
	}
	now := l.sums()
	l.quick = limit.exceeded(now.n+len(texts), now.redis+bytes)
}

// shrink decides, after elements were removed, whether the list becomes a listpack again. Redis
// does that only if the quicklist has a single node. This package does not track Redis's node
// boundaries, so it uses the size of the whole list instead.
func (l *List) shrink(limit Limit) {
	if l.quick {
		now := l.sums()
		l.quick = !limit.half(now.n, now.redis+listpackBytes)
	}
}

// Settle sets the encoding that Redis chooses for a list that is loaded as a whole, rather than
// pushed element by element.
func (l *List) Settle(limit Limit) {
	now := l.sums()
	l.quick = limit.exceeded(now.n, now.redis+listpackBytes)
}
