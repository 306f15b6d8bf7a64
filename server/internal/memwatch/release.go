package memwatch

import (
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/server/internal/collector"
)

// minGarbage is the amount of garbage that makes a run of the garbage collector worthwhile.
const minGarbage = 32 << 20

// heapWatch holds measurements of Go's heap, and when memory was returned to the system.
type heapWatch struct {
	collecting atomic.Bool   // collect is running the garbage collector
	gaveBack   time.Duration // uptime at which memory was last returned to the system
	released   int64         // bytes of clients' buffers that were freed since gaveBack
	stays      atomic.Int64  // bytes that were live just after memory was last returned
	before     int64         // bytes on the heap at the last check
	aim        int64         // see AimAt
	last       memorySum
}

// Released counts bytes of client buffers that are no longer needed.
func (w *Watch) Released(bytes int) { w.heap.released += int64(bytes) }

// AimAt makes Tick keep the heap near a size, as it does for maxmemory; 0: no size. Blocks that
// pass through the cache produce much garbage, which is cheap to collect.
func (w *Watch) AimAt(heapBytes int64) { w.heap.aim = heapBytes }

// Tick measures the heap, and runs the garbage collector once the heap has grown beyond maxmemory
// by an eighth. Go by itself would wait until the heap is twice as large as after the last run.
// used is the result of Used, and age is the server's uptime.
func (w *Watch) Tick(used int64, age time.Duration) {
	limit := w.settings.MaxMemory()
	if aim := w.heap.aim; limit == 0 || aim > 0 && aim < limit {
		limit = aim
	}
	if w.options.SharedHeap {
		return
	}
	collecting := w.heap.collecting.Load()
	h := collector.ReadHeap()
	measure := w.watchSnapshots(used, h.Live)
	if collecting {
		return
	}
	w.pages.measure(used, h)
	w.watchProcess(used, h)
	w.giveBack(used, h, age)
	if measure || limit > 0 && h.More() > minGarbage && h.More() > h.Live/8 && h.All-limit > limit/8 {
		w.collect(collector.Collect)
	}
}

// collect runs a collection on a goroutine of its own.
func (w *Watch) collect(run func()) {
	w.heap.collecting.Store(true)
	go func() {
		run()
		w.heap.collecting.Store(false)
	}()
}

// giveBackEvery is the shortest time between two returns of memory to the system.
const giveBackEvery = 10 * time.Second

// giveBack returns memory to the system in three cases. First, most of the data that survived the
// last garbage collection has been deleted since. Second, clients have freed more buffer memory
// than the state uses. Third, much was written and the writes have stopped. Go by itself would need
// minutes for that on an idle server.
func (w *Watch) giveBack(used int64, h collector.Heap, age time.Duration) {
	calm := h.All >= w.heap.before && h.All-w.heap.before < minGarbage/512 && !w.host.ImportsKeys()
	w.heap.before = h.All
	if age-w.heap.gaveBack < giveBackEvery {
		return
	}
	deleted := h.Live >= 2*minGarbage && h.Live >= 4*used && h.Live > w.heap.stays.Load()+minGarbage
	written := calm && h.More()+h.Free > max(minGarbage/2, h.Live/8)
	lacks := w.process.full || Fragmented(w) || w.reservations.refused.Load()
	if !deleted && !written && w.heap.released < max(2*minGarbage, used) && !lacks {
		return
	}
	w.heap.gaveBack, w.heap.released = age, 0
	w.reservations.refused.Store(false)
	w.collect(func() {
		collector.Release()
		w.heap.stays.Store(collector.ReadHeap().Live) // includes buffers and the log's cache
	})
}
