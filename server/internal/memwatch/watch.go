// Package memwatch keeps a server within its memory. It decides when commands and large requests
// are refused, slows producers that outrun a snapshot, runs the garbage collector early, and
// returns memory to the system.
package memwatch

import (
	"log/slog"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/settings"
)

// Host is the server whose memory is watched.
type Host interface {
	// StateBytes estimates the memory of the keys and values of all shards.
	StateBytes() int64
	// ImportsKeys reports whether the keys of a Redis are arriving. The heap then stands still only
	// while the import waits for the disk or the network.
	ImportsKeys() bool
	// SnapshotProgress returns the bytes that all snapshots have written so far, and reports
	// whether one is being written.
	SnapshotProgress() (written int64, writing bool)
}

// Options describe the process to a Watch.
type Options struct {
	Logger     *slog.Logger
	Limit      func() int64 // returns the bytes that the process may use, 0 if unknown
	SharedHeap bool         // the heap has other users, so the collector is left alone
}

// Watch tracks the memory of a server. The host's lock guards it, unless a method says otherwise.
type Watch struct {
	host          Host
	settings      *settings.Settings
	options       Options
	heap          heapWatch
	process       processMemory
	pages         pageWatch
	reservations  reservations
	output        outputMemory
	remeasurement remeasurement
	bundleBytes   int64
	backPressure  backPressure
	alsoRefuses   func(*machine.Machine) error  // see AlsoRefuse
	unasked       [room.Registrations + 1]int64 // by class: bytes since askForPiece last measured
}

// New returns a Watch, which knows the limit of the process after the first Tick.
func New(host Host, st *settings.Settings, o Options) *Watch {
	return &Watch{host: host, settings: st, options: o}
}

// restBytes is the memory that a server uses besides keys and values.
const restBytes = 1 << 20

// memorySum caches the memory use of all databases except the one that commands are writing to.
// While they keep writing to that database and the process is far from its limit, Refuses
// recomputes the sum only once in sumEvery commands.
type memorySum struct {
	state  *machine.Machine
	db     int
	others int64
	left   int // commands until the next sum
}

const sumEvery = 32

// farBelow counts a use of the sum. It reports whether the sum is still valid for a database with
// `own` bytes, and far below a limit.
func (s *memorySum) farBelow(m *machine.Machine, db int, own, limit int64) bool {
	s.left--
	return s.left > 0 && s.state == m && s.db == db && s.others+own < limit/2
}

// Used returns the bytes in use, for maxmemory and INFO. It adds the estimates of the
// machines, so that deleted data counts as free at once, as in Redis. Buffers of connections do not
// count here, but as reservations.
func (w *Watch) Used() int64 { return restBytes + w.host.StateBytes() + w.bundleBytes }

// MemoryRefuses returns the error for commands that add to keys and values (command.DenyOOM), nil if
// there is memory. Such commands are refused if keys and values use more than maxmemory, or if the
// process is close to its memory limit. m and db say where the command is likely to write.
func (w *Watch) MemoryRefuses(m *machine.Machine, db int) error {
	limit, process := w.settings.MaxMemory(), w.process.tightest.ProcessBytes
	if limit == 0 && process == 0 {
		return nil
	}
	own, last := m.BytesOf(db), &w.heap.last
	if limit == 0 && last.farBelow(m, db, own, process) {
		return nil
	}
	used := w.Used()
	*last = memorySum{m, db, used - own, sumEvery}
	switch p := &w.process; {
	case limit > 0 && used > limit:
		return resp.ErrOOM
	case process == 0 || used <= process || w.readersMakeRoom():
	case p.budget.Stage(used) >= room.Full:
		return ErrProcessFull
	case p.lowered(p.budget, m).Stage(used) >= room.Full: // the followers of other shards cause no refusal
		return ErrMajorityFull
	}
	return nil
}

// CountBundles makes Used include so many bytes of cached and unwritten bundles.
func (w *Watch) CountBundles(bytes int64) { w.bundleBytes = bytes }
