package memwatch

import (
	"sync/atomic"

	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/internal/room"
)

// results tracks the large results that commands compute. A result is reserved only while it is
// built. Afterwards it is a value, a reply or garbage, and the next Fits measures it.
type results struct {
	building    atomic.Int64 // reserved bytes
	collections collector.Throttle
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
	case room.ResultFits(limit, collector.ReadProcess().InUse+r.building.Load()+growingBytes.Load(), size):
		w.returnFreePages(size)
		return true, false
	case r.building.Load() > 0:
		return false, true
	}
	if !r.collections.Retry(func() bool { return room.ResultFits(limit, collector.ReadProcess().InUse+growingBytes.Load(), size) }) {
		return false, false
	}
	w.returnFreePages(size)
	return true, false
}

// returnFreePages returns memory to the system if size bytes do not fit beside the free pages, which
// may be too scattered for them. The runtime skips that while it is busy collecting.
func (w *Watch) returnFreePages(size int64) {
	p := collector.ReadProcess()
	resident := p.Resident + w.results.building.Load() + growingBytes.Load()
	if resident+size > p.Limit && size >= minScatteredBytes && !room.ResultFits(w.options.Limit(), resident, size) {
		collector.Run(collector.Pages)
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
		p := collector.ReadProcess()
		brink, _ := room.Brink(w.options.Limit())
		return w.options.SharedHeap || p.Resident+w.results.building.Load()+growingBytes.Load() <= max(brink, p.Limit)
	}
	if fits() || collector.Retry(collector.Pages, fits) { // the buffers of earlier requests may be in the way
		return true
	}
	Made(size)
	w.Release(size)
	return false
}

// Made reports that a buffer of ReserveBuffer exists, so that measurements include it.
func Made(size int) { growingBytes.Add(-int64(size)) }
