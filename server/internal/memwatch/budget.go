package memwatch

import (
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
)

// Budget returns the budget by the last measurement, the present maxmemory and HeedMajorities.
func (w *Watch) Budget() room.Budget {
	b := w.process.tightest
	b.MaxMemory = w.settings.MaxMemory()
	return b
}

// Most returns how many bytes keys and values may use, 0 if there is no limit.
func (w *Watch) Most() int64 { return w.Budget().DataBytes() }

// Stage returns the stage of the memory.
func (w *Watch) Stage() room.Stage { return w.Budget().Stage(w.Used()) }

// Critical reports whether the stage is room.Critical. It costs nothing far from the limit.
func (w *Watch) Critical() bool { return w.process.nearFull && w.Stage() == room.Critical }

// Room returns machine.Op.RoomBytes for an op on a database of m: at least 1, or 0 without a limit.
func (w *Watch) Room(m *machine.Machine, db int) int64 {
	b := w.Budget()
	if b.DataBytes() == 0 {
		return 0
	}
	own, last := m.BytesOf(db), &w.heap.last
	if !last.farBelow(m, db, own, b.DataBytes()) {
		*last = memorySum{m, db, w.Used() - own, sumEvery}
	}
	return b.OpBytes(last.others + own)
}

// ScriptRoom returns room.Budget.ScriptBytes for the next script.
func (w *Watch) ScriptRoom() (bytes, heapBytes int64) {
	return w.process.budget.ScriptBytes(w.reservations.bytes.Load())
}

// ScriptDataBytes returns room.Role.DataBytes without regard to what a snapshot retains. Writes
// wait for that memory, see SnapshotFills, and a start does not need it.
func ScriptDataBytes(w *Watch, role room.Role) int64 {
	b, p := w.Budget(), &w.process
	b.ProcessBytes += max(p.Live-p.Data-w.backPressure.besides, 0)
	return role.DataBytes(b)
}

// BelowScriptBounds is a quick test that so much data is below the ScriptDataBytes of each role.
func BelowScriptBounds(w *Watch, used int64) bool {
	return used <= w.process.tightest.ProcessBytes
}

// Regains reports whether a full process holds hardly more data than it did when it became full.
func Regains(w *Watch) bool {
	p := &w.process
	ceiling := p.tightest.ProcessBytes
	if p.full {
		ceiling = max(ceiling, p.fullAt)
	}
	return w.Used() <= ceiling+room.RecordBytes
}
