package memwatch

import (
	"log/slog"
	"time"

	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/internal/room"
)

// ErrPagesFull answers producers while the occupied pages nearly fill the container.
const ErrPagesFull resp.Error = "OOM command not allowed when the process takes nearly all memory of its container or machine, " +
	"which is fragmented." + oom.Quote

// pageWatch tracks the pages that the process occupies without its garbage, see room.Pages.
type pageWatch struct {
	limit int64

	occupied int64 // an estimate
	near     bool  // that is over half of the limit
	live     int64 // bytes of the heap at the last collection

	// Sizes of the keys and values.
	collected int64 // at the last collection
	peak      int64 // the largest that has fitted since room.PagesDrained
	keptAt    int64 // from which finished entries go early; 0: there are none
	fullAt    int64 // when the pages became full, plus what has gone into holes; 0: they are not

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
	if room.PagesDrained(p.limit, inUse) {
		p.peak = 0
	}
	fit = p.limit == 0 || inUse <= p.maxBytes(used)
	if fit {
		p.fullAt = 0
	}
	if p.fullAt > 0 {
		p.fullAt = max(p.fullAt, used-(inUse-room.PageBytes(p.limit, false)))
	}
	p.near = p.limit > 0 && p.occupied > p.limit/2 || p.fullAt > 0
	return fit
}

func (p *pageWatch) maxBytes(used int64) int64 {
	bytes := room.PageBytes(p.limit, used < p.peak)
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

// full reports whether producers have to stop. The estimate decides only when to collect, so a
// refusal never rests on garbage.
func (p *pageWatch) full(used int64) bool {
	nowMS := time.Now().UnixMilli()
	if nowMS == p.checkedMS {
		return p.fullAt > 0
	}
	p.checkedMS = nowMS
	fits := func() bool { return p.measure(used) }
	switch {
	case fits():
	case p.fullAt > 0:
		mayFit := p.occupied-max(p.collected-used, 0) <= p.maxBytes(used)
		grown := used-p.collected > room.RecordPageBytes(p.limit)/4 // perhaps into holes
		return !mayFit && !grown || !p.throttle.Retry(collector.Collect, fits)
	case p.occupied > p.maxBytes(used) && !p.throttle.Retry(collector.Collect, fits):
		p.fullAt = used
		return true
	}
	p.peak = max(p.peak, used)
	return false
}

// refusalShownMS is how long a refusal counts as recent. While workers run, the pages are full only
// now and then.
const refusalShownMS = 10_000

// refuse returns the error for a producer, once full has reported true.
func (p *pageWatch) refuse(logger *slog.Logger) error {
	if p.checkedMS-p.refusedMS > refusalShownMS {
		logger.Warn("the memory is fragmented: commands that add data are refused",
			"keys", p.fullAt, "occupied", p.occupied, "limit", p.limit)
	}
	p.refusedMS = p.checkedMS
	return ErrPagesFull
}

// Fragmented reports whether the pages refuse producers, or have just done so.
func Fragmented(w *Watch) bool {
	return !w.ProcessFull() && (w.pages.fullAt > 0 || time.Now().UnixMilli()-w.pages.refusedMS < refusalShownMS)
}

// PagesStage returns the stage of room.Pages by the last measurement.
func PagesStage(w *Watch) room.Stage {
	p := &w.pages
	if p.fullAt == 0 {
		return room.Ample
	}
	return room.PagesStage(p.limit, p.maxBytes(w.Used()), p.occupied, w.Used()-p.fullAt)
}

// SurelyFits reports whether so many bytes fit with much to spare. It measures nothing.
func SurelyFits(w *Watch, size int64) bool {
	return room.ResultFits(w.options.Limit(), max(w.pages.occupied, w.Used()), 2*size)
}
