package memwatch

import (
	"cmp"

	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
)

// Programs reach a Watch through Executor.Memory, so the methods of earlier releases stay.

// Crowded reports whether the stage is at least room.Crowded.
func (w *Watch) Crowded() bool { return w.Stage() >= room.Crowded }

// Tight reports whether the stage is at least room.Tight.
func (w *Watch) Tight() bool { return w.Stage() >= room.Tight }

// ErrorRoom returns room.Budget.ErrorBytes. ok is false without a limit.
func (w *Watch) ErrorRoom() (bytes int64, ok bool) {
	return w.Budget().ErrorBytes(w.Used()), w.Most() > 0
}

// HasRoom is Reserve.
func (w *Watch) HasRoom(size int) bool { return w.Reserve(size) }

// Freed is Release.
func (w *Watch) Freed(size int) { w.Release(size) }

// Fits is Ask for room.Copies.
func (w *Watch) Fits(size int64) (fits, soon bool) {
	answer := w.Ask(room.Copies, size)
	return answer == room.Granted, answer == room.Wait
}

// ReserveBuffer is Ask for room.Requests.
func (w *Watch) ReserveBuffer(size int) bool { return w.askForBuffer(size) == room.Granted }

// Exhausted reports whether Ask refuses room.Committed.
func (w *Watch) Exhausted(size int64) bool { return w.askAtBrink(size) == room.Refused }

// AlsoRefuse makes Refuses return the errors of f too; nil: there are none.
func (w *Watch) AlsoRefuse(f func(*machine.Machine) error) { w.alsoRefuses = f }

// DiskRefuses returns the error of the function that AlsoRefuse was given.
func (w *Watch) DiskRefuses(m *machine.Machine) error {
	if w.alsoRefuses == nil {
		return nil
	}
	return w.alsoRefuses(m)
}

// Refuses returns the error of DiskRefuses, or else that of MemoryRefuses.
func (w *Watch) Refuses(m *machine.Machine, db int) error {
	return cmp.Or(w.DiskRefuses(m), w.MemoryRefuses(m, db))
}
