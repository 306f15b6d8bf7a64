package collector

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestAwaitCollectsNothingFarBelowTheLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 40))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	Await()
	runtime.ReadMemStats(&after)
	if after.NumForcedGC != before.NumForcedGC {
		t.Error("garbage was collected far below the limit")
	}
}

func TestWorthWaiting(t *testing.T) {
	const limit = 1000
	for name, c := range map[string]struct {
		heap Heap
		want bool
	}{
		"much garbage":              {Heap{All: 950, Live: 900}, true},
		"just collected":            {Heap{All: 910, Live: 900}, false},
		"GOMEMLIMIT below the data": {Heap{All: 3000, Live: 2000}, false},
	} {
		if got := c.heap.worthWaiting(limit); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
