package executor

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/server/shard"
)

const (
	// leastGarbage is the amount of garbage that makes a run of the garbage collector worthwhile.
	leastGarbage = 32 << 20
	// longMark is the heap size above which the garbage collector's mark phase takes long enough
	// for clients to notice.
	longMark = 32 << 20
	// suddenGrowth is how much the heap of an idle server may grow between two checks.
	suddenGrowth = 32 << 20
)

// heapWatch holds measurements of Go's heap, and when memory was returned to the system.
type heapWatch struct {
	collecting atomic.Bool   // giveBack or watchMemory is running the garbage collector
	gaveBack   time.Duration // age at which memory was last returned to the system
	released   int64         // bytes of clients' buffers that were freed since gaveBack
	stays      atomic.Int64  // bytes that were live just after memory was last returned
	before     int64         // bytes on the heap at the last check
	last       memorySum
	marked     func() // end function from Options.Beside, see announceMarking; or nil
}

// Released counts bytes of client buffers that are no longer needed.
func (ex *Executor) Released(bytes int) { ex.heap.released += int64(bytes) }

// watchMemory records the peak, and runs the garbage collector once the heap has grown beyond
// maxmemory by an eighth. Go by itself would wait until the heap is twice as large as after the
// last run.
func (ex *Executor) watchMemory() {
	used := ex.usedMemory()
	ex.node.Stats.Memory(used)
	limit := ex.node.Settings.MaxMemory()
	if ex.options.SharedHeap || ex.heap.collecting.Load() {
		return
	}
	h := readHeap()
	ex.announceMarking(h)
	ex.watchProcess(used, h)
	if ex.giveBack(used, h); limit == 0 {
		return
	}
	if h.more() > leastGarbage && h.more() > h.live/8 && h.all-limit > limit/8 {
		ex.heap.collecting.Store(true)
		go func() {
			runtime.GC()
			ex.heap.collecting.Store(false)
		}()
	}
}

// announceMarking calls Options.Beside shortly before Go's garbage collector begins to mark a large
// heap, and calls the returned end function when marking is done. The collector may use all
// processors for up to 20 ms at a time, and the loops would wait.
func (ex *Executor) announceMarking(h goHeap) {
	// Go starts marking at the earliest when the heap has grown 70 % of the way from its live size
	// to its goal.
	begins := h.live + (h.goal-h.live)*7/10
	soon := h.all + max(3*(h.all-ex.heap.before), suddenGrowth)
	switch near := h.all > longMark && soon >= begins; {
	case near && ex.heap.marked == nil:
		ex.heap.marked = ex.options.Beside()
	case !near && ex.heap.marked != nil:
		ex.heap.marked()
		ex.heap.marked = nil
	}
}

// giveBackEvery is the shortest time between two returns of memory to the system.
const giveBackEvery = 10 * time.Second

// giveBack returns memory to the system in three cases. First, most of the data that survived the
// last garbage collection has been deleted since. Second, clients have freed more buffer memory
// than the state uses. Third, much was written and the writes have stopped. Go by itself would need
// minutes for that on an idle server.
func (ex *Executor) giveBack(used int64, h goHeap) {
	calm := h.all >= ex.heap.before && h.all-ex.heap.before < leastGarbage/512 && !ex.importsKeys()
	ex.heap.before = h.all
	if ex.age-ex.heap.gaveBack < giveBackEvery {
		return
	}
	deleted := h.live >= 2*leastGarbage && h.live >= 4*used && h.live > ex.heap.stays.Load()+leastGarbage
	written := calm && h.more()+h.free > max(leastGarbage/2, h.live/8)
	if !deleted && !written && ex.heap.released < max(2*leastGarbage, used) && !ex.process.lacks() {
		return
	}
	ex.heap.gaveBack, ex.heap.released = ex.age, 0
	ex.process.refused.Store(false)
	ex.heap.collecting.Store(true)
	go func() {
		end := ex.options.Beside()
		debug.FreeOSMemory()
		end()
		ex.heap.stays.Store(readHeap().live) // includes buffers and the log's cache
		ex.heap.collecting.Store(false)
	}()
}

// importsKeys reports whether the keys of a Redis are arriving. The heap then stands still only
// while the import waits for the disk or the network.
func (ex *Executor) importsKeys() bool {
	return slices.ContainsFunc(ex.shards, func(sh *shard.Shard) bool { return sh.Machine.Source().Partial })
}

// goHeap holds Go's figures about its heap.
type goHeap struct {
	all  int64 // bytes on the heap, garbage included
	live int64 // live bytes after the last run of the garbage collector
	free int64 // bytes that could be returned to the system
	goal int64 // size at which the next run of the garbage collector should be done
}

// more returns how much was allocated since the last run of the garbage collector, garbage
// included.
func (h goHeap) more() int64 { return h.all - h.live }

func readHeap() goHeap {
	s := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/free:bytes"}, {Name: "/gc/heap/goal:bytes"}}
	metrics.Read(s)
	return goHeap{int64(s[0].Value.Uint64()), int64(s[1].Value.Uint64()), int64(s[2].Value.Uint64()), int64(s[3].Value.Uint64())}
}
