package memwatch

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/internal/room"
)

// Readers are connections whose unsent replies retain memory.
type Readers interface {
	// DropStalled disconnects the stalled ones that wait for no reply to a write. It reports whether
	// it has freed any memory.
	DropStalled() bool
	// Dropping reports whether DropStalled has left its work to the goroutine that owns them.
	Dropping() bool
}

// stallReporter is an optional part of Readers, which is released and so cannot grow.
type stallReporter interface {
	// Stalled returns the stalled ones with much output, as of their last probe.
	Stalled() []StalledReader
}

// StalledReader is a client that has stopped reading its replies.
type StalledReader struct {
	ID        int64 // of its session
	Pause     time.Duration
	Bytes     int64 // that its replies are known to retain
	Image     bool  // a reply also retains an unknown amount of deleted data
	OwesWrite bool  // a reply may have the only copy of removed data
}

// outputMemory tracks the replies that wait in connections.
type outputMemory struct {
	bytes   atomic.Int64 // a part of the reservations
	readers []Readers
}

// CountOutput adds bytes of unsent replies to the reservations, or subtracts them. They exist
// already, so they cannot be refused. Any goroutine may call it.
func (w *Watch) CountOutput(bytes int) {
	w.output.bytes.Add(int64(bytes))
	w.reservations.bytes.Add(int64(bytes))
}

// OutputStage returns room.Budget.OutputStage for the counted output, plus `shared` bytes that only
// a measurement of the heap includes.
func (w *Watch) OutputStage(shared int64) room.Stage {
	return w.process.budget.OutputStage(w.output.bytes.Load()+shared, w.reservations.bytes.Load())
}

// ReplyBytes returns room.Budget.ReplyBytes, while unfinished replies hold so many bytes.
func (w *Watch) ReplyBytes(held int64) int64 {
	return w.process.Budget(w.Used()).ReplyBytes(w.reservations.bytes.Load() + held)
}

// MaxStall returns room.Process.MaxStall by the last measurement.
func (w *Watch) MaxStall() time.Duration { return w.process.MaxStall() }

// WatchReaders makes r give way before a command is refused. It also measures the heap, because slow
// readers can fill it between two ticks.
func (w *Watch) WatchReaders(r Readers) {
	if w.process.Limit == 0 {
		return
	}
	if !slices.Contains(w.output.readers, r) {
		w.output.readers = append(w.output.readers, r)
	}
	collector.Await()
	w.watchProcess(w.Used(), collector.ReadHeap())
}

// StalledReaders returns the stalled clients, and the live bytes that are not keys and values.
// Those include all that the clients retain.
func StalledReaders(w *Watch) (list []StalledReader, otherBytes int64) {
	for _, r := range w.output.readers {
		if reporter, ok := r.(stallReporter); ok {
			list = append(list, reporter.Stalled()...)
		}
	}
	return list, max(w.process.Live-w.process.Data, 0)
}

// ReadersDropped returns the memory of disconnected readers to the budget at once.
func (w *Watch) ReadersDropped() {
	collector.Collect()
	w.watchProcess(w.Used(), collector.ReadHeap())
}

// AwaitsReaders reports whether stalled readers are about to be dropped.
func (w *Watch) AwaitsReaders() bool { return slices.ContainsFunc(w.output.readers, Readers.Dropping) }

// readersMakeRoom drops stalled readers, and reports whether keys and values fit afterwards.
func (w *Watch) readersMakeRoom() bool {
	return slices.ContainsFunc(w.output.readers, func(r Readers) bool { return r.DropStalled() && !w.ProcessFull() })
}
