package executor

import (
	"errors"
	"slices"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/spill"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// makeSpiller builds the part that moves old entries to disk.
func (ex *Executor) makeSpiller() {
	o := &ex.options
	ex.spill = spill.New(partHost{ex}, spill.Options{
		Store: o.Bundles, Settings: ex.node.Settings, Logger: o.Logger, Workers: ex.workers, Memory: ex.memory, Saver: ex.saver,
		MemoryLimit: o.MemoryLimit, FreeSpace: o.FreeSpace, Sooner: func() { o.Sooner() },
	})
	if o.Bundles != nil {
		ex.node.Disk = ex.spill
		ex.readBundles()
	}
}

// Spiller returns the part that makes and deletes bundles.
func (ex *Executor) Spiller() *spill.Spiller { return ex.spill }

// DiskFull reports whether this node has reached its disk reserve. It is safe without the lock.
func (ex *Executor) DiskFull() bool { return ex.spill.Full() }

// DiskScarce is like DiskFull, for half of the reserve.
func (ex *Executor) DiskScarce() bool { return ex.spill.Scarce() }

// scriptedBytes is what a script is taken to add at least, because its arguments do not tell.
const scriptedBytes = 32 << 10

// mustSpill makes the bundles that are due before a command. It reports whether the command has to
// wait, because it adds entries and the disk is behind.
func (ex *Executor) mustSpill(c *call, cost int) bool {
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
	if cost >= scriptedBytes && ex.memory.MemoryRefuses(c.shard.Machine, c.s.DB) != nil && ex.awaitsMemory(c) {
		return true
	}
	if ex.admitEntries(cost) {
		return false
	}
	if ex.tasks.waitUntil(c, ex.age+spill.Poll) {
		ex.options.Sooner()
	}
	return true
}

// awaitsMemory parks a command that lacks memory, unless nothing more can move to disk.
func (ex *Executor) awaitsMemory(c *call) bool {
	if !ex.spill.Active() || ex.stopping || !ex.spill.MakeRoom() {
		return false
	}
	ex.tasks.waitUntil(c, ex.age+spill.Poll)
	ex.options.Sooner()
	return true
}

func lacksMemory(err error) bool {
	return errors.Is(err, resp.ErrOOM) || errors.Is(err, memwatch.ErrProcessFull)
}

// roomToAdd returns the error for a command with DenyOOM, nil if memory and disk have room for it.
// spec is that of c, or of a command in its script.
func (ex *Executor) roomToAdd(c *call, spec *command.Spec) error {
	err := ex.memory.Refuses(c.shard.Machine, c.s.DB)
	if err == nil || !errors.Is(err, spill.ErrReserve) {
		return err
	}
	refused := func(q session.Queued) bool { return ex.reserveRefuses(q.Spec.(*command.Spec)) }
	if ex.reserveRefuses(spec) || spec.Step == command.StepExec && slices.ContainsFunc(c.s.Queue, refused) {
		return err
	}
	return ex.memory.MemoryRefuses(c.shard.Machine, c.s.DB)
}

func (ex *Executor) reserveRefuses(spec *command.Spec) bool {
	const adds = command.Write | command.DenyOOM
	return spec.Flags&adds == adds &&
		(spec.AtReserve == command.ReserveRefuses || spec.AtReserve == command.ReserveLends && ex.spill.ReserveSpent())
}

// admitEntries is Spiller.Admit. It wakes the loop that ticks if there is more to do.
func (ex *Executor) admitEntries(bytes int) bool {
	next := ex.spill.Next()
	admitted := ex.spill.Admit(bytes)
	if ex.spill.Next() < next {
		ex.options.Sooner()
	}
	return admitted
}

// spillCopied makes the bundles that are due after a round with the data of a source.
func (ex *Executor) spillCopied() {
	next := ex.spill.Next()
	if ex.spill.Step(); ex.spill.Next() < next {
		ex.options.Sooner()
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
func (ex *Executor) noteRefusal(spec *command.Spec, err error) {
	if spec.Cats&command.CatStream != 0 && lacksMemory(err) {
		ex.spill.Refused()
	}
}

func (h partHost) Age() time.Duration { return h.ex.age }

func (h partHost) DiskBehind() bool { return h.ex.spill.Behind() }

func (h partHost) Crowd(sh *shard.Shard) int {
	if t := h.ex.node.Topology.Load(); t != nil && sh.At < len(t.Shards) {
		return max(t.Shards[sh.At].Crowd, 1)
	}
	return len(h.ex.shards)
}

func (h partHost) PeersLackRoom(sh *shard.Shard) bool {
	t := h.ex.node.Topology.Load()
	return t != nil && sh.At < len(t.Shards) && t.Shards[sh.At].NoRoom
}

func (h partHost) Rewrite(sh *shard.Shard, op *machine.Op) (done bool) {
	return h.ex.rewrite(sh, op)
}
