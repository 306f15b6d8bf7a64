package memwatch

import (
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"

	"github.com/streamd/streamd/server/internal/room"
)

// results tracks the large results that commands compute. A result is reserved only while it is
// built. Afterwards it is a value, a reply or garbage, and the next Fits measures it.
type results struct {
	building    atomic.Int64 // reserved bytes
	collections forcedCollections
}

// Fits reports whether a command may allocate size bytes now. It collects garbage if that is in the
// way. If the bytes do not fit, soon reports whether other results are being built.
func (w *Watch) Fits(size int64) (fits, soon bool) {
	if w.options.SharedHeap {
		return true, false
	}
	r, limit := &w.results, w.options.Limit()
	switch {
	case !room.ResultFits(limit, w.Used(), size):
		return false, r.building.Load() > 0
	case room.ResultFits(limit, inUse()+r.building.Load()+growingBytes.Load(), size):
		w.returnFreePages(size)
		return true, false
	case r.building.Load() > 0:
		return false, true
	}
	if !r.collections.makeRoom(func() bool { return room.ResultFits(limit, inUse()+growingBytes.Load(), size) }) {
		return false, false
	}
	w.returnFreePages(size)
	return true, false
}

// returnFreePages returns memory to the system if size bytes do not fit beside the free pages, which
// may be too scattered for them. The runtime skips that while it is busy collecting.
func (w *Watch) returnFreePages(size int64) {
	resident, collectorLimit := readResident()
	resident += w.results.building.Load() + growingBytes.Load()
	if resident+size > collectorLimit && size >= minScatteredBytes && !room.ResultFits(w.options.Limit(), resident, size) {
		debug.FreeOSMemory()
	}
}

// minScatteredBytes is the size from which an allocation may find no free pages in a row.
const minScatteredBytes = 4 << 20

// Build reserves bytes that Fits has granted, for a result that is built while other commands run.
func (w *Watch) Build(size int64) (release func()) {
	w.results.building.Add(size)
	w.reservations.bytes.Add(size)
	return func() {
		w.results.building.Add(-size)
		w.reservations.bytes.Add(-size)
	}
}

// growingBytes is the size of the buffers that are granted, but not yet made. The heap is one per
// process.
var growingBytes atomic.Int64

// ReserveBuffer is Reserve for a buffer that the caller makes next, and then reports with Made. It
// also measures the process, because requests can fill it between two ticks. Any goroutine may call
// it.
func (w *Watch) ReserveBuffer(size int) bool {
	if !w.Reserve(size) && !w.reserveAfterCollection(size) {
		return false
	}
	growingBytes.Add(int64(size))
	fits := func() bool {
		// Free pages count, because they may be too scattered for the buffer. Garbage within the
		// collector's own limit is no reason to collect.
		resident, collectorLimit := readResident()
		brink, _ := room.Brink(w.options.Limit())
		return w.options.SharedHeap || resident+w.results.building.Load()+growingBytes.Load() <= max(brink, collectorLimit)
	}
	if fits() {
		return true
	}
	debug.FreeOSMemory() // the buffers of earlier requests may be in the way
	if fits() {
		return true
	}
	Made(size)
	w.Release(size)
	return false
}

// Made reports that a buffer of ReserveBuffer exists, so that measurements include it.
func Made(size int) { growingBytes.Add(-int64(size)) }

// inUse returns the bytes that the runtime can neither reuse nor return to the system.
func inUse() int64 {
	s := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(s)
	return int64(s[0].Value.Uint64() - s[1].Value.Uint64() - s[2].Value.Uint64())
}
