package memwatch

import (
	"time"

	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/internal/room"
)

// ErrPagesFull answers the producers of a backlog while the occupied pages nearly fill the container.
const ErrPagesFull resp.Error = "OOM command not allowed when the process takes nearly all memory of its container or machine, " +
	"which is fragmented." + oom.Quote

// pageWatch tracks the pages that the process occupies without its garbage, see room.Pages.
type pageWatch struct {
	limit int64

	full      bool  // after a collection
	mayBeFull bool  // by the estimate
	occupied  int64 // an estimate
	near      bool  // that is over half of the limit
	live      int64 // bytes of the heap at the last collection

	// Sizes of the keys and values.
	collected int64 // at the last collection
	keptAt    int64 // from which finished entries go early; 0: there are none

	checkedMS int64
	refusedMS int64
	throttle  collector.Throttle
}

// measure renews the estimate while keys and values take `used` bytes. It reports whether the pages
// fit even with their garbage.
func (p *pageWatch) measure(used int64) (fit bool) {
	heap, inUse := collector.ReadHeap(), collector.ReadProcess().InUse
	if heap.Live != p.live {
		p.live = heap.Live
		p.collected = used
	}
	p.occupied = min(inUse-heap.More()+max(used-p.collected, 0), inUse)
	fit = p.limit == 0 || inUse <= p.maxBytes(used)
	p.full = p.full && !fit
	p.mayBeFull = p.full || !fit && p.occupied > p.maxBytes(used)
	p.near = p.limit > 0 && p.occupied > p.limit/2 || p.full
	return fit
}

func (p *pageWatch) maxBytes(used int64) int64 {
	bytes := room.PageBytes(p.limit)
	if p.keptAt > 0 {
		return max(bytes, room.KeptPageBytes(p.limit, p.keptAt-used))
	}
	return bytes
}

// NoteKeep says whether finished entries go early from the stage room.Crowded on.
func NoteKeep(w *Watch, sheds bool) {
	w.pages.keptAt = 0
	if sheds {
		w.pages.keptAt = w.Budget().Above(room.Crowded)
	}
}

// PagesMayBeFull estimates whether room.Pages are full. It costs nothing far from the limit.
func PagesMayBeFull(w *Watch) bool { return w.pages.near && w.pages.estimate(w) }

func (p *pageWatch) estimate(w *Watch) bool {
	if nowMS := time.Now().UnixMilli(); nowMS != p.checkedMS {
		p.checkedMS = nowMS
		p.measure(w.Used())
	}
	return p.mayBeFull
}

// PagesFull confirms PagesMayBeFull, so that no refusal rests on garbage. It may stop all commands
// for a collection.
func PagesFull(w *Watch) bool {
	p, used := &w.pages, w.Used()
	mayFit := !p.full || p.occupied-max(p.collected-used, 0) <= p.maxBytes(used)
	if p.mayBeFull && mayFit {
		p.full = !p.throttle.Retry(collector.Collect, func() bool { return p.measure(used) })
	}
	return p.full
}

// refusalShownMS is how long a refusal counts as recent. While workers run, the pages are full only
// now and then.
const refusalShownMS = 10_000

// RefuseForPages notes a refusal, and returns its error.
func RefuseForPages(w *Watch) error {
	p := &w.pages
	if p.checkedMS-p.refusedMS > refusalShownMS {
		w.options.Logger.Warn("the memory is fragmented: a backlog cannot grow",
			"keys", w.Used(), "occupied", p.occupied, "limit", p.limit)
	}
	p.refusedMS = p.checkedMS
	return ErrPagesFull
}

// Fragmented reports whether the pages refuse a backlog, or leave no room for room.Registrations.
func Fragmented(w *Watch) bool {
	p := &w.pages
	refuses := p.full || time.Now().UnixMilli()-p.refusedMS < refusalShownMS
	fills := p.mayBeFull && !room.ResultFits(p.limit, p.occupied, room.Registrations.SpareBytes(p.limit))
	return (refuses || fills) && !w.ProcessFull()
}

// SurelyFits reports whether so many bytes fit with much to spare. It measures nothing.
func SurelyFits(w *Watch, size int64) bool {
	return room.ResultFits(w.options.Limit(), max(w.pages.occupied, w.Used()), 2*size)
}
