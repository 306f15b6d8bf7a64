package memwatch

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"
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
	last       memorySum
}

// Released counts bytes of client buffers that are no longer needed.
func (w *Watch) Released(bytes int) { w.heap.released += int64(bytes) }

// Tick measures the heap, and runs the garbage collector once the heap has grown beyond maxmemory
// by an eighth. Go by itself would wait until the heap is twice as large as after the last run.
// used is the result of Used, and age is the server's uptime.
func (w *Watch) Tick(used int64, age time.Duration) {
	limit := w.settings.MaxMemory()
	if aim := w.bundles.heap; limit == 0 || aim > 0 && aim < limit {
		limit = aim
	}
	if w.options.SharedHeap {
		return
	}
	collecting := w.heap.collecting.Load()
	h := readHeap()
	measure := w.watchSnapshots(used, h.live)
	if collecting {
		return
	}
	w.watchProcess(used, h)
	w.giveBack(used, h, age)
	if measure || limit > 0 && h.more() > minGarbage && h.more() > h.live/8 && h.all-limit > limit/8 {
		w.collect(runtime.GC)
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
func (w *Watch) giveBack(used int64, h goHeap, age time.Duration) {
	calm := h.all >= w.heap.before && h.all-w.heap.before < minGarbage/512 && !w.host.ImportsKeys()
	w.heap.before = h.all
	if age-w.heap.gaveBack < giveBackEvery {
		return
	}
	deleted := h.live >= 2*minGarbage && h.live >= 4*used && h.live > w.heap.stays.Load()+minGarbage
	written := calm && h.more()+h.free > max(minGarbage/2, h.live/8)
	lacks := w.process.full || w.reservations.refused.Load()
	if !deleted && !written && w.heap.released < max(2*minGarbage, used) && !lacks {
		return
	}
	w.heap.gaveBack, w.heap.released = age, 0
	w.reservations.refused.Store(false)
	w.collect(func() {
		debug.FreeOSMemory()
		w.heap.stays.Store(readHeap().live) // includes buffers and the log's cache
	})
}

// goHeap holds Go's figures about its heap.
type goHeap struct {
	all     int64 // bytes on the heap, garbage included
	live    int64 // live bytes after the last run of the garbage collector
	free    int64 // bytes that could be returned to the system
	scanned int64 // bytes on the heap that may contain pointers
}

// more returns how much was allocated since the last run of the garbage collector, garbage
// included.
func (h goHeap) more() int64 { return h.all - h.live }

func readHeap() goHeap {
	s := []metrics.Sample{
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/gc/scan/heap:bytes"},
	}
	metrics.Read(s)
	return goHeap{
		all:     int64(s[0].Value.Uint64()),
		live:    int64(s[1].Value.Uint64()),
		free:    int64(s[2].Value.Uint64()),
		scanned: int64(s[3].Value.Uint64()),
	}
}

// LiveHeap returns the bytes that were live after the last run of the garbage collector.
func LiveHeap() int64 { return readHeap().live }
