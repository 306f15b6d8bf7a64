package memwatch

import "github.com/streamd/streamd/server/internal/room"

// Programs reach a Watch through Executor.Memory, so the methods of release 0.6.0 stay.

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
