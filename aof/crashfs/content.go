package crashfs

import (
	"bytes"
	"slices"
)

const pageBytes = 16 << 10

// content is the bytes of a file. It does not store pages of zeros, because most of a log's segment
// is zeros, and the race detector makes large allocations very slow.
type content struct {
	size  int64
	pages [][]byte // a page is followed by zeros up to pageBytes, and so is the last one
}

// zeros is never changed.
var zeros = make([]byte, 1<<20)

func isZero(b []byte) bool { return len(b) <= len(zeros) && bytes.Equal(b, zeros[:len(b)]) }

// keep returns a copy of b, or a slice of the shared zeros if b is all zeros. The caller must not
// change the result.
func keep(b []byte) []byte {
	if isZero(b) {
		return zeros[:len(b)]
	}
	return bytes.Clone(b)
}

func (c *content) clone() content {
	pages := slices.Clone(c.pages)
	for i := range pages {
		pages[i] = bytes.Clone(pages[i])
	}
	return content{c.size, pages}
}

// put applies a write to the content.
func (c *content) put(w write) {
	c.size = max(c.size, w.off+int64(len(w.data)))
	for off, b := int(w.off), w.data; len(b) > 0; {
		i, at := off/pageBytes, off%pageBytes
		n := min(len(b), pageBytes-at)
		if !isZero(b[:n]) {
			c.pages = extended(c.pages, i+1)
			c.pages[i] = extended(c.pages[i], at+n)
		}
		if i < len(c.pages) && at < len(c.pages[i]) {
			copy(c.pages[i][at:], b[:n])
		}
		off, b = off+n, b[n:]
	}
}

// extended returns s with at least n elements.
func extended[T any](s []T, n int) []T { return append(s, make([]T, max(n-len(s), 0))...) }

// readAt fills b from offset off, and returns how many of those bytes the file has.
func (c *content) readAt(b []byte, off int64) int {
	b = b[:max(0, min(int64(len(b)), c.size-off))]
	for done := 0; done < len(b); {
		i, at := (int(off)+done)/pageBytes, (int(off)+done)%pageBytes
		part := b[done:min(len(b), done+pageBytes-at)]
		done += len(part)
		if i < len(c.pages) && at < len(c.pages[i]) {
			part = part[copy(part, c.pages[i][at:]):]
		}
		clear(part)
	}
	return len(b)
}
