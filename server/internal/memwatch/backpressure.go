package memwatch

import (
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/server/internal/collector"
)

// A snapshot retains the data that clients delete before it has written them. If producers outran
// the snapshot, a queue would be in memory twice. So once a snapshot retains much data, back
// pressure limits the busiest producers to its rate of progress.
const (
	// Back pressure is on while snapshots keep more than minKept bytes, and more than 1/keptShare
	// of the data.
	minKept   = 64 << 20
	keptShare = 32
	// writeRatio is how many bytes a snapshot writes for each byte that clients may add. It is
	// doubled while the snapshot keeps more than 1/urgentShare of the data besides minKept.
	writeRatio  = 8
	urgentShare = 20
	// heapChecks is how often the heap is measured during a snapshot that has back pressure on.
	heapChecks = 8
	// freeBytes is how much each client may add in a second without waiting. The first command of
	// a second never waits, so a stalled snapshot stops nobody for longer.
	freeBytes = 64 << 10
)

// backPressure tracks the memory that snapshots keep, and what clients have added meanwhile.
type backPressure struct {
	writing bool  // a snapshot was being written at the last tick
	live    int64 // live bytes of the heap at the last tick
	besides int64 // live bytes other than keys and values, measured between snapshots
	peak    int64 // peak bytes of keys and values since the snapshot began

	measuredAt time.Duration // uptime at which SnapshotFills last read the heap

	wasOn   atomic.Bool // back pressure was on since the last call of TakeBraked
	on      bool
	share   int64           // see writeRatio
	checked int64           // bytes that snapshots had written when the heap was last measured
	paid    int64           // bytes that snapshots must have written before the next addition
	second  time.Duration   // uptime at which `added` was last cleared
	added   map[int64]int64 // bytes by the id of the client
}

// watchSnapshots turns back pressure on or off, and reports whether a garbage collection is due.
// Only a collection shows how much a snapshot retains, and throttled clients cause few collections.
func (w *Watch) watchSnapshots(used, live int64) (collect bool) {
	b := &w.backPressure
	written, writing := w.host.SnapshotProgress()
	measured := live != b.live && writing == b.writing
	ended := b.writing && !writing
	b.live, b.writing, b.peak = live, writing, max(b.peak, used)
	switch {
	case !writing:
		b.on = false
		b.added = nil
		b.peak = used
		if measured {
			b.besides = max(live-used, 0)
		}
	case !measured:
	case live-b.besides-b.peak <= max(minKept, b.peak/keptShare):
		b.on = false
	case !b.on:
		b.wasOn.Store(true)
		b.on, b.paid, b.added = true, written, map[int64]int64{}
	}
	if measured {
		b.checked = written
		b.share = writeRatio
		if live-b.besides-b.peak > minKept+b.peak/urgentShare {
			b.share *= 2
		}
	}
	return ended && w.process.full || b.on && written-b.checked > max(minKept, b.peak/heapChecks)
}

// Saving reports whether a snapshot is being written.
func Saving(w *Watch) bool {
	_, writing := w.host.SnapshotProgress()
	return writing
}

// Brakes reports whether back pressure is on, so that commands that add data have to ask MayAdd.
func (w *Watch) Brakes() bool { return w.backPressure.on }

// NearFull reports whether writes have to ask SnapshotFills.
func (w *Watch) NearFull() bool { return w.process.nearFull }

// SnapshotFills reports whether a snapshot retains the last memory of the process. All writes must
// wait then, because even a deletion copies what the snapshot shares. age is the server's uptime.
func (w *Watch) SnapshotFills(age time.Duration) bool {
	p, b := &w.process, &w.backPressure
	if !p.nearFull {
		return false
	}
	if _, writing := w.host.SnapshotProgress(); !writing {
		return false
	}
	if age-b.measuredAt >= time.Millisecond { // a tick would come too late
		b.measuredAt = age
		w.watchProcess(w.Used(), collector.ReadHeap())
	}
	fills := w.Critical() && p.Live-p.Data-b.besides > p.Limit/100
	if fills {
		b.wasOn.Store(true)
	}
	return fills
}

// TakeBraked reports whether back pressure was on since the last call. Any goroutine may call it.
func (w *Watch) TakeBraked() bool { return w.backPressure.wasOn.Swap(false) }

// MayAdd reports whether a client may add so many bytes now, and counts them if so. age is the
// server's uptime.
func (w *Watch) MayAdd(client int64, bytes int, age time.Duration) bool {
	b := &w.backPressure
	if age-b.second >= time.Second {
		b.second = age
		clear(b.added)
	}
	if b.added[client] < freeBytes {
		b.added[client] += int64(bytes)
		return true
	}
	if written, writing := w.host.SnapshotProgress(); writing && written < b.paid {
		return false
	}
	b.paid += b.share * int64(bytes)
	return true
}
