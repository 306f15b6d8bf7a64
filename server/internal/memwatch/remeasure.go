package memwatch

import (
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/internal/room"
)

// A collection may find a script or a large request at its peak. Those bytes would count as live
// until the next collection, which a server that refuses writes does not need for a long time.

// remeasurement tracks the live bytes that are neither keys and values nor reserved.
type remeasurement struct {
	usual   int64 // their least size since Remeasures last collected
	running bool  // Remeasures has begun a collection, and not yet seen its result
}

// unexplained returns the size that remeasurement tracks, while reservations take so many bytes.
func (p *processMemory) unexplained(reserved int64) int64 { return max(p.Live-p.Data-reserved, 0) }

// Remeasures reports whether a command that lacks the memory of the process should wait for a
// collection. It begins one if the last measurement may be all that is in the way.
func (w *Watch) Remeasures() bool {
	r, p := &w.remeasurement, &w.process
	if w.heap.collecting.Load() {
		return r.running
	}
	used := w.Used()
	if r.running {
		r.running = false
		w.watchProcess(used, collector.ReadHeap())
		r.usual = p.unexplained(p.Reserved)
		return true
	}
	doubtful := p.unexplained(w.reservations.bytes.Load()) - r.usual
	if p.Limit == 0 || used <= p.tightest.ProcessBytes || doubtful < p.Limit/collector.MinGainShare {
		return false
	}
	hoped := p.Process
	hoped.Limit = p.tightest.Limit
	hoped.Live -= doubtful
	if hoped.Budget(used).Stage(used) >= room.Full {
		return false
	}
	r.running = true
	w.collect(collector.Collect)
	return true
}
