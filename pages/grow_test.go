package pages

import (
	"bytes"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

func TestRoom(t *testing.T) {
	for _, size := range []int{0, 1, copyPiece, copyPiece + 1, 3*copyPiece + 5} {
		b := bytes.Repeat([]byte("abc"), size/3+1)[:size:size]
		got := Room(b, 100)
		if !bytes.Equal(got, b) || cap(got)-len(got) < 100 {
			t.Errorf("%d bytes became %d with room for %d", size, len(got), cap(got)-len(got))
		}
		if size > 0 && &got[0] == &b[0] {
			t.Errorf("%d bytes were not moved", size)
		}
		if again := Room(got, 100); &again[:1][0] != &got[:1][0] {
			t.Errorf("%d bytes moved although there was room", size)
		}
	}
}

func TestCopy(t *testing.T) {
	for _, size := range []int{0, 1, copyPiece, copyPiece + 1, 3*copyPiece + 5} {
		src := bytes.Repeat([]byte("abc"), size/3+1)[:size]
		dst := make([]byte, size+10)
		if n := Copy(dst, src); n != size || !bytes.Equal(dst[:size], src) || dst[size] != 0 {
			t.Errorf("%d of %d bytes were copied", n, size)
		}
		if n := Copy(dst[:size/2], src); n != size/2 {
			t.Errorf("%d bytes were copied to room for %d", n, size/2)
		}
	}
}

// TestCopyStops: the runtime can stop a goroutine in the middle of a long copy, so the garbage
// collector does not have to wait for its end. With one processor, the test runs only while the
// copying goroutine is stopped.
func TestCopyStops(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	from := make([]byte, 64<<20)
	to := make([]byte, len(from))
	var ended atomic.Bool
	var copier sync.WaitGroup
	defer copier.Wait()
	defer ended.Store(true)
	copier.Go(func() {
		defer ended.Store(true)
		for i := 0; i < 400 && !ended.Load(); i++ {
			from[0]++
			from[len(from)-1]++
			Copy(to, from)
		}
	})
	for stops := 0; stops < 5; runtime.Gosched() {
		if ended.Load() {
			t.Fatalf("the copies were interrupted only %d times", stops)
		}
		if endsDiffer(to) {
			stops++
		}
	}
}

// endsDiffer reports whether the first and the last byte of b differ. A stopped goroutine may be
// writing to b.
//
//go:norace
func endsDiffer(b []byte) bool { return b[0] != b[len(b)-1] }
