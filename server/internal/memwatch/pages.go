package memwatch

import (
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/internal/room"
)

// pageWatch estimates the pages that the process occupies without its garbage. Deleted values leave
// holes in them, which only values of a similar size can use. So they can fill a container in which
// few bytes are live.
type pageWatch struct {
	occupied int64

	// At the last collection.
	live int64 // bytes of the heap
	used int64 // bytes of the keys and values
}

func (p *pageWatch) measure(used int64, heap collector.Heap) {
	if heap.Live != p.live {
		p.live = heap.Live
		p.used = used
	}
	inUse := collector.ReadProcess().InUse
	p.occupied = min(inUse-heap.More()+max(used-p.used, 0), inUse)
}

// Fragmented reports whether the pages leave no room for room.Registrations, although producers are
// not refused.
func Fragmented(w *Watch) bool {
	limit := w.process.Limit
	return !room.ResultFits(limit, w.pages.occupied, room.Registrations.SpareBytes(limit)) && !w.ProcessFull()
}

// SurelyFits reports whether so many bytes fit with much to spare. It measures nothing.
func SurelyFits(w *Watch, size int64) bool {
	return room.ResultFits(w.options.Limit(), max(w.pages.occupied, w.Used()), 2*size)
}
