package memwatch

import (
	"testing"

	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/settings"
)

func TestSnapshotUndoesNoScript(t *testing.T) {
	const used, limit = 600 << 20, 1 << 30
	h := &savingHost{}
	w := New(h, settings.New(), Options{Limit: func() int64 { return limit }})
	boundWith := func(otherMiB int64) int64 {
		heap := collector.Heap{Live: used + otherMiB<<20}
		w.watchSnapshots(used, heap.Live)
		w.watchProcess(used, heap)
		return ScriptDataBytes(w, room.TakesJob)
	}
	idle := boundWith(10)
	h.writing = true
	if saving := boundWith(100); saving != idle {
		t.Errorf("%d bytes beside a snapshot, and %d without", saving, idle)
	}
	h.writing = false
	if stale := boundWith(101); stale != idle {
		t.Errorf("%d bytes just after a snapshot, and %d before", stale, idle)
	}
	if lasting := boundWith(50); lasting != idle-40<<20 {
		t.Errorf("%d bytes beside 40 MiB of connections, and %d without", lasting, idle)
	}
}
