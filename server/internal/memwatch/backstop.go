package memwatch

import "github.com/streamd/streamd/server/internal/room"

// Backstop measures the process for growth that no estimate covers, and that comes in pieces too
// small for a measurement of their own. The host's lock guards it.
type Backstop struct {
	watch   *Watch
	work    room.Work
	unasked int64 // bytes since the last measurement that had room
}

// NewBackstop returns the Backstop for a class of work.
func NewBackstop(w *Watch, work room.Work) Backstop { return Backstop{watch: w, work: work} }

// Admits reports whether the work may take size more bytes. After a refusal, each call measures.
func (b *Backstop) Admits(size int) bool {
	b.unasked += int64(size)
	if b.unasked < room.BackstopBytes {
		return true
	}
	spare := b.work.SpareBytes(b.watch.options.Limit())
	if fits, _ := b.watch.Fits(int64(size) + room.BackstopBytes + spare); !fits {
		b.unasked = room.BackstopBytes
		return false
	}
	b.unasked = 0
	return true
}

// ScriptDataBytes returns room.Budget.ScriptDataBytes without regard to what a snapshot retains. Writes
// wait for that memory, see SnapshotFills, and a start does not need it.
func ScriptDataBytes(w *Watch, takesJob bool) int64 {
	b, p := w.Budget(), &w.process
	b.ProcessBytes += max(p.Live-p.Data-w.backPressure.besides, 0)
	return b.ScriptDataBytes(takesJob)
}
