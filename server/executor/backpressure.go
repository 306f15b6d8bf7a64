package executor

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/diskwatch"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/internal/spill"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
)

// backPressure is the part of the executor that delays or refuses commands that add data faster
// than memory, the disk or a snapshot can take it.
type backPressure struct {
	host       taskHost
	clock      *batchClock
	tasks      *tasks
	spill      *spill.Spiller
	memory     *memwatch.Watch
	space      *diskwatch.Watch
	shedding   *shedding
	lists      listBacklog
	scripts    scriptBounds
	sooner     func()       // see Options.Sooner
	background func(func()) // see Options.Background
}

// scriptedBytes is the least size assumed for a script's writes, which its arguments do not show.
const scriptedBytes = 32 << 10

// awaitsSpill creates the bundles that are due before a command runs. It reports whether the
// command has to wait, because it adds entries and the disk is behind.
func (b *backPressure) awaitsSpill(c *call, cost int) bool {
	queuedAdds := func(q session.Queued) bool { return addsEntries(q.Spec.(*command.Spec)) }
	switch {
	case c.spec.Step == command.StepExec && slices.ContainsFunc(c.s.Queue, queuedAdds):
		cost = max(c.s.QueueBytes, scriptedBytes)
	case c.s.Multi || !addsEntries(c.spec):
		cost = 0
	case c.spec.Step == command.StepEval:
		cost = max(cost, scriptedBytes)
	}
	// The gate has not checked the memory for scripts, which cannot wait once they run.
	if cost >= scriptedBytes && b.awaitsMemory(c, b.memory.MemoryRefuses(c.shard.Machine, c.s.DB)) {
		return true
	}
	if b.admitEntries(cost) {
		return false
	}
	b.tasks.waitUntil(c, b.clock.uptime+spill.Poll)
	return true
}

// awaitsMemory parks a command whose error says that it lacks memory, unless waiting frees none.
func (b *backPressure) awaitsMemory(c *call, err error) bool {
	if !lacksMemory(err) || b.host.Stopping() {
		return false
	}
	moves := b.spill.Active() && b.spill.MakeRoom()
	returns := moves || b.memory.AwaitsReaders() || b.memory.SnapshotFills(b.clock.uptime)
	if !returns && !b.shedding.makeRoom() && !b.memory.Remeasures() {
		return false
	}
	b.tasks.waitUntil(c, b.clock.uptime+spill.Poll)
	return true
}

// lacksMemory reports whether err says that too many bytes are live.
func lacksMemory(err error) bool {
	return errors.Is(err, resp.ErrOOM) || errors.Is(err, memwatch.ErrProcessFull) || errors.Is(err, memwatch.ErrMajorityFull)
}

func (b *backPressure) diskRefuses(m *machine.Machine) error {
	return b.space.Refuses(m, b.spill.Behind())
}

// refuses returns the error for any addition to a database of m, nil if memory and disk have room.
func (b *backPressure) refuses(m *machine.Machine, db int) error {
	return cmp.Or(b.diskRefuses(m), b.memoryRefuses(m, db))
}

// admitEntries calls Spiller.Admit, and wakes the loop that calls Tick if the spiller has more
// work.
func (b *backPressure) admitEntries(bytes int) bool {
	next := b.spill.Next()
	admitted := b.spill.Admit(bytes)
	if b.spill.Next() < next {
		b.sooner()
	}
	return admitted
}

// spillCopied creates the bundles that are due after a round has applied data from a source.
func (b *backPressure) spillCopied() {
	next := b.spill.Next()
	b.spill.Step()
	if b.spill.Next() < next {
		b.sooner()
	}
}

// addsEntries reports whether a command may add entries to a stream.
func addsEntries(spec *command.Spec) bool {
	if spec.Step == command.StepEval {
		return spec.Flags&command.ReadOnly == 0
	}
	return spec.Flags&command.DenyOOM != 0 && spec.Cats&(command.CatStream|command.CatKeyspace) != 0
}

// noteRefusal notes that a command was refused with err.
func (b *backPressure) noteRefusal(spec *command.Spec, err error) {
	if spec.Cats&command.CatStream != 0 && lacksMemory(err) {
		b.spill.Refused()
	}
}

// snapshotPoll is the time after which a command that waits for a snapshot is retried.
const snapshotPoll = 2 * time.Millisecond

// awaitsSnapshot parks a command that may add data if its client outruns a snapshot, and reports
// whether it did. cost is the size of the arguments.
func (b *backPressure) awaitsSnapshot(c *call, cost int) bool {
	b.memory.CollectIfFull()
	adds := c.spec.Flags&command.DenyOOM != 0 || c.spec.Step == command.StepEval && c.spec.Flags&command.ReadOnly == 0
	if c.s.InProcess || c.s.Task != 0 {
		return false
	}
	fills := alters(c.s, c.spec) && b.memory.SnapshotFills(b.clock.uptime)
	// The gate has not checked the memory for scripts, which cannot wait once they run.
	fills = fills || adds && c.spec.Step == command.StepEval && b.memory.Remeasures()
	if !fills && (!adds || !b.memory.Brakes() || b.memory.MayAdd(c.s.ID, cost, b.clock.uptime)) {
		return false
	}
	b.tasks.waitUntil(c, b.clock.uptime+snapshotPoll)
	return true
}

// awaitsPayment parks an addition that outruns the finished entries which make room for it on disk,
// and reports whether it did.
func (b *backPressure) awaitsPayment(c *call, cost int) bool {
	if c.spec.Work != room.Additions && !addsEntries(c.spec) || c.s.InProcess || c.s.Task != 0 {
		return false
	}
	admitted := b.space.Payment.Admit(cost)
	if !admitted {
		b.tasks.waitUntil(c, b.clock.uptime+snapshotPoll)
	}
	return !admitted
}

// awaitsDisk parks a command that got err from the disk's reserve, if there may be room in a moment.
func (b *backPressure) awaitsDisk(c *call, err error) bool {
	if !errors.Is(err, diskwatch.ErrReserve) || b.host.Stopping() || !b.space.Payment.Defers(b.clock.uptime) {
		return false
	}
	b.tasks.waitForTick(c)
	return true
}

// delaysPiece reports whether the next piece of a long command has to wait for a snapshot, or for
// entries to move to disk.
func (b *backPressure) delaysPiece(spec *command.Spec) bool {
	b.memory.CollectIfFull()
	return spec.Flags&command.Write != 0 && b.memory.SnapshotFills(b.clock.uptime) ||
		spec.Work == room.Redrives && b.spill.Active() && !b.admitEntries(streams.RedrivePieceBytes)
}

// startSnapshot runs the writer of a snapshot. It gets a low priority, unless clients had to wait
// for the last snapshot: on a busy machine they would share that priority. Nor can a crowded disk wait.
// The caller does not hold the lock.
func (b *backPressure) startSnapshot(write func()) {
	if b.memory.TakeBraked() || b.space.NearReserve() {
		go write()
		return
	}
	b.background(write)
}
