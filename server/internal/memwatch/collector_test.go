package memwatch

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestAwaitCollectorSparesARoomyProcess(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 40))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	AwaitCollector()
	runtime.ReadMemStats(&after)
	if after.NumForcedGC != before.NumForcedGC {
		t.Error("garbage was collected far below the limit")
	}
}

func TestWorthWaiting(t *testing.T) {
	const limit = 1000
	for name, c := range map[string]struct {
		heap goHeap
		want bool
	}{
		"much garbage":              {goHeap{all: 950, live: 900}, true},
		"just collected":            {goHeap{all: 910, live: 900}, false},
		"GOMEMLIMIT below the data": {goHeap{all: 3000, live: 2000}, false},
	} {
		if got := c.heap.worthWaiting(limit); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
