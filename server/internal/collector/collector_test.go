package collector

import (
	"io/fs"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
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

func TestNoOtherPackageForcesCollections(t *testing.T) {
	forces := regexp.MustCompile(`\b(runtime\.GC|debug\.FreeOSMemory)\b`)
	server := os.DirFS("../..")
	var found []string
	err := fs.WalkDir(server, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(server, path)
		if forces.Match(text) {
			found = append(found, path)
		}
		return err
	})
	if err != nil || !slices.Equal(found, []string{"internal/collector/collector.go"}) {
		t.Errorf("collections are forced in %q (%v)", found, err)
	}
}

func TestThrottleMeasuresAfterACollection(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	var throttle Throttle
	fits := throttle.Retry(Collect, func() bool {
		runtime.ReadMemStats(&after)
		return true
	})
	if !fits || after.NumForcedGC == before.NumForcedGC {
		t.Errorf("fits: %v, after %d collections", fits, after.NumForcedGC-before.NumForcedGC)
	}
}
