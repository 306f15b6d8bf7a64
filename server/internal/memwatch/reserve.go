package memwatch

import (
	"sync/atomic"

	"github.com/streamd/streamd/server/internal/collector"
)

// reservations counts the large temporary uses of memory. Loops access it without the lock.
type reservations struct {
	bytes    atomic.Int64
	maxBytes atomic.Int64 // room.Budget.TemporaryBytes
	refused  atomic.Bool  // a reservation was refused since memory was last given back

	dataBytes   atomic.Int64 // keys and values when maxBytes was set
	forRequests collector.Throttle

	// A result is reserved only while it is built. Afterwards the next Ask measures what is left of it.
	building   atomic.Int64
	forResults collector.Throttle
}

// Reserve reports whether the process has memory for size more bytes. If so, they count as used
// until Release is called. Any goroutine may call it.
func (w *Watch) Reserve(size int) bool {
	r := &w.reservations
	reserved := r.bytes.Add(int64(size))
	if limit := r.maxBytes.Load(); limit == 0 || reserved < limit {
		return true
	}
	r.bytes.Add(int64(-size))
	r.refused.Store(true)
	return false
}

// Release ends a reservation, because its bytes are now garbage or belong to a value. Any goroutine
// may call it.
func (w *Watch) Release(size int) { w.reservations.bytes.Add(int64(-size)) }
