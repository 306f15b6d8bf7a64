package memwatch

import (
	"io"
	"runtime"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

// Go's memory limit is soft. Once collections take half of the processors' time, Go lets the heap
// outgrow it, until the system kills the process. A replay cannot refuse an op, and a full server
// goes on serving workers. So both wait for the collector when they outrun it.

// limitCheckedMS is when AwaitCollector last found no reason to wait. The heap is one per process.
var limitCheckedMS atomic.Int64

// AwaitCollector collects garbage if the process has outgrown Go's memory limit. It is cheap
// otherwise. Code that applies a log calls it between ops.
func AwaitCollector() {
	nowMS := time.Now().UnixMilli()
	if limitCheckedMS.Load() == nowMS {
		return
	}
	resident, limit := readResident()
	if resident > limit && readHeap().worthWaiting(limit) {
		runtime.GC()
		return
	}
	limitCheckedMS.Store(nowMS)
}

// lastResident is the last result of readResident.
var lastResident atomic.Int64

// readResident returns the bytes that Go holds of the system's memory, and Go's limit for them.
func readResident() (resident, limit int64) {
	s := []metrics.Sample{
		{Name: "/gc/gomemlimit:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(s)
	limit = int64(s[0].Value.Uint64())
	resident = int64(s[1].Value.Uint64() - s[2].Value.Uint64())
	lastResident.Store(resident)
	return resident, limit
}

// CollectIfFull calls AwaitCollector if the process is full. That stops all commands for a moment.
func (w *Watch) CollectIfFull() {
	if w.process.full {
		AwaitCollector()
	}
}

// minGainShare is the least part of the limit that must be allocated between two waits.
const minGainShare = 50

// worthWaiting reports whether a collection helps a process that is above Go's memory limit. If the
// live bytes alone exceed the limit, GOMEMLIMIT is far below what the system allows.
func (h goHeap) worthWaiting(limit int64) bool {
	return h.live < limit && h.more() > limit/minGainShare
}

// forcedCollections throttles the collections for requests that lack memory, so that clients that
// retry cannot keep the server collecting.
type forcedCollections struct {
	notBeforeNS atomic.Int64 // Unix time
}

// makeRoom collects garbage, and reports whether the request fits then. After a failure it reports
// false for four times as long as that collection took.
func (f *forcedCollections) makeRoom(fits func() bool) bool {
	begun := time.Now()
	if begun.UnixNano() < f.notBeforeNS.Load() {
		return false
	}
	runtime.GC()
	if fits() {
		return true
	}
	f.notBeforeNS.Store(begun.Add(5 * time.Since(begun)).UnixNano())
	return false
}

// ThrottledReader returns a reader of a snapshot that calls AwaitCollector before each read.
func ThrottledReader(r io.Reader) io.Reader { return throttledReader{r} }

type throttledReader struct{ r io.Reader }

// Read implements io.Reader.
func (t throttledReader) Read(p []byte) (int, error) {
	AwaitCollector()
	return t.r.Read(p)
}
