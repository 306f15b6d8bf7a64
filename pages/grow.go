package pages

import (
	"runtime"
	"slices"
)

// copyPiece is how many bytes are copied at a time. The garbage collector may have to wait for the
// end of a copy, and the whole process waits with it.
const copyPiece = 1 << 20

// copyOne copies one piece. A goroutine can be preempted at calls of functions that are not
// inlined, but not within the built-in copy. Without this function a loop over pieces could hardly
// ever be preempted.
//
//go:noinline
func copyOne(dst, src []byte) { copy(dst, src) }

// Copy copies text of any size in pieces, so that the garbage collector can stop it in between.
// Only goroutines that need the same lock have to wait.
func Copy(dst, src []byte) int {
	if len(src) <= copyPiece {
		return copy(dst, src)
	}
	return copyPieces(dst, src)
}

func copyPieces(dst, src []byte) int {
	n := min(len(dst), len(src))
	for at := 0; at < n; at += copyPiece {
		copyOne(dst[at:n], src[at:min(at+copyPiece, n)])
	}
	return n
}

// Grow returns a copy of b with room for size bytes.
func Grow(b []byte, size int) []byte {
	grown := make([]byte, 0, size)
	for len(b) > 0 {
		n := min(len(b), copyPiece)
		grown, b = append(grown, b[:n]...), b[n:]
		if len(b) > 0 {
			runtime.Gosched() // yield to goroutines that answer clients
		}
	}
	return grown
}

// Room returns b with room for n more bytes, like slices.Grow. But slices.Grow copies b and clears
// the rest in one step, during which the garbage collector has to wait. Room avoids that for large
// sizes.
func Room(b []byte, n int) []byte {
	switch {
	case cap(b)-len(b) >= n:
		return b
	case len(b)+n <= copyPiece:
		return slices.Grow(b, n)
	}
	return Grow(b, max(len(b)+n, cap(b)+cap(b)/4))
}
