package memwatch

import (
	"runtime"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/pages"
	"github.com/streamd/streamd/server/internal/room"
)

// results tracks the large results that commands compute. A result is reserved only while it is
// built. Afterwards it is a value, a reply or garbage, and the next Fits measures it.
type results struct {
	building     int64     // reserved bytes
	collectAfter time.Time // Fits forces no collection before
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
		return false, r.building > 0
	case room.ResultFits(limit, inUse()+r.building+growingBytes.Load(), size):
		return true, false
	case r.building > 0:
		return false, true
	case time.Now().Before(r.collectAfter):
		return false, false
	}
	begun := time.Now()
	runtime.GC()
	fits = room.ResultFits(limit, inUse()+growingBytes.Load(), size)
	if !fits { // clients that retry must not keep the server collecting
		r.collectAfter = time.Now().Add(4 * time.Since(begun))
	}
	return fits, false
}

// Build reserves bytes that Fits has granted, for a result that is built while other commands run.
func (w *Watch) Build(size int64) (release func()) {
	w.results.building += size
	w.reservations.bytes.Add(size)
	return func() {
		w.results.building -= size
		w.reservations.bytes.Add(-size)
	}
}

// growingBytes is the size of the buffers that Grow is making. The heap is one per process.
var growingBytes atomic.Int64

// Grow is pages.Grow for reserved bytes. It collects garbage first if that is in the way, such as the
// buffers of earlier requests. Any goroutine may call it.
func Grow(b []byte, size int) []byte {
	growing := growingBytes.Add(int64(size))
	defer growingBytes.Add(-int64(size))
	limit := []metrics.Sample{{Name: "/gc/gomemlimit:bytes"}}
	metrics.Read(limit)
	if inUse()+growing > int64(limit[0].Value.Uint64()) {
		runtime.GC()
	}
	return pages.Grow(b, size)
}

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
