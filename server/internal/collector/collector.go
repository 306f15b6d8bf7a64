// Package collector measures the memory of the process, and forces garbage collections. No other
// package of the server forces one. Any goroutine may call it.
package collector

import (
	"io"
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"time"
)

// Collect frees the garbage.
func Collect() { runtime.GC() }

// Release is Collect, and then returns the free pages to the system.
func Release() { debug.FreeOSMemory() }

// Retry calls Collect or Release for a request that did not fit, and measures again.
func Retry(collect func(), fits func() bool) bool {
	collect()
	return fits()
}

// Throttle keeps clients that repeat a request from keeping the server collecting.
type Throttle struct {
	notBeforeNS atomic.Int64 // Unix time
}

// Retry is the function Retry. After a failure it reports false for four times as long as that
// collection took.
func (t *Throttle) Retry(collect func(), fits func() bool) bool {
	begun := time.Now()
	if begun.UnixNano() < t.notBeforeNS.Load() {
		return false
	}
	if Retry(collect, fits) {
		return true
	}
	t.notBeforeNS.Store(begun.Add(5 * time.Since(begun)).UnixNano())
	return false
}

// Go's memory limit is soft. Once collections take half of the processors' time, Go lets the heap
// outgrow it, until the system kills the process. A replay cannot refuse an op, and a full server
// goes on serving workers. So both wait for the collector when they outrun it.

// limitCheckedMS is when Await last found no reason to wait. The heap is one per process.
var limitCheckedMS atomic.Int64

// Await collects garbage if the process has outgrown Go's memory limit. It is cheap otherwise. Code
// that applies a log calls it between ops.
func Await() { AwaitAbove(0) }

// AwaitAbove is Await for a process that may hold so many bytes, even beyond that limit.
func AwaitAbove(bytes int64) {
	nowMS := time.Now().UnixMilli()
	if limitCheckedMS.Load() == nowMS {
		return
	}
	if p := ReadProcess(); p.Resident > max(p.Limit, bytes) && ReadHeap().worthWaiting(p.Limit) {
		Collect()
		return
	}
	limitCheckedMS.Store(nowMS)
}

// MinGainShare is the least part of the limit that is worth a wait for a collection.
const MinGainShare = 50

// worthWaiting reports whether a collection helps a process that is above Go's memory limit. If the
// live bytes alone exceed the limit, GOMEMLIMIT is far below what the system allows.
func (h Heap) worthWaiting(limit int64) bool {
	return h.Live < limit && h.More() > limit/MinGainShare
}

// ThrottledReader returns a reader of a snapshot that calls Await before each read.
func ThrottledReader(r io.Reader) io.Reader { return throttledReader{r} }

type throttledReader struct{ r io.Reader }

// Read implements io.Reader.
func (t throttledReader) Read(p []byte) (int, error) {
	Await()
	return t.r.Read(p)
}
