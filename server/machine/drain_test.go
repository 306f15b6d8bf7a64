package machine

import (
	"runtime"
	"strings"
	"testing"

	"github.com/streamd/streamd/stream"
)

// heapAtByte measures the heap when so many bytes were written to it.
type heapAtByte struct {
	left int
	live int64
}

func (h *heapAtByte) Write(p []byte) (int, error) {
	h.left -= len(p)
	if h.left <= 0 && h.live == 0 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		h.live = int64(stats.HeapAlloc)
	}
	return len(p), nil
}

// TestSnapshotFreesWhatItHasWritten: only the image has the values, as if clients had replaced all.
func TestSnapshotFreesWhatItHasWritten(t *testing.T) {
	const values, size = 16_000, 1000
	value := strings.Repeat("v", size)
	add := on(XAdd, "key", "f", value)
	add.Flags, add.IDs = AddAutoID, []stream.ID{{}}
	for name, op := range map[string]Op{"stream": add, "list": on(ListPush, "key", value)} {
		m := New(1)
		for range values {
			m.Apply(&op, nil)
		}
		img := m.Freeze()
		for !img.Step(10) {
		}
		var keys Taken
		img.Take(&keys)
		early, late := &heapAtByte{}, &heapAtByte{left: values * size * 3 / 4}
		enc := NewEncoder(late, img)
		m.remove(m.Find(0, op.Key))
		m.settle()
		_, _ = early.Write(nil)
		if err := enc.Drain(&keys); err != nil {
			t.Fatal(err)
		}
		if freed := early.live - late.live; late.live == 0 || freed < values*size*2/3 {
			t.Errorf("%s: %d bytes are freed after three quarters of %d", name, freed, values*size)
		}
	}
}
