package executor

import (
	"errors"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/diskwatch"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// room.Decide says which commands run at a limit. This file asks it, and makes the checks that it
// names.

// roomToAdd returns the error for a command with DenyOOM, nil if it may run. spec describes the
// command of c, or the first write of its script. It may overwrite c.op.
func (b *backPressure) roomToAdd(c *call, spec *command.Spec) error {
	if b.space.MayRefuse(b.spill.Behind()) {
		err := b.diskRefuses(c.shard.Machine)
		if errors.Is(err, diskwatch.ErrReserve) && b.passes(c, spec, max(b.space.Stage(), room.Full), room.DiskSpace) {
			err = nil
		}
		if err != nil {
			return err
		}
	}
	if err := b.memoryRefuses(c.shard.Machine, c.s.DB); err != nil && !b.passesMemory(c, spec, err) {
		return err
	}
	return nil
}

// passesMemory is passes for the limit that err names.
func (b *backPressure) passesMemory(c *call, spec *command.Spec, err error) bool {
	if errors.Is(err, resp.ErrOOM) {
		return b.passes(c, spec, room.Full, room.MaxMemory)
	}
	return b.passes(c, spec, room.Full, room.Container)
}

// memoryRefuses is Watch.MemoryRefuses, or its answer at the beginning of the running transaction.
func (b *backPressure) memoryRefuses(m *machine.Machine, db int) error {
	if b.scripts.sampled {
		return b.scripts.refusal
	}
	return b.memory.MemoryRefuses(m, db)
}

// passes reports whether a command, or each command of an EXEC, runs although a limit is reached.
func (b *backPressure) passes(c *call, spec *command.Spec, stage room.Stage, limit room.Limit) bool {
	// Only EXEC can tell whether a transaction acknowledges, so its commands are queued until then.
	acks := spec.Step != command.StepExec ||
		slices.ContainsFunc(c.s.Queue, func(q session.Queued) bool { return specOf(q).Work == room.Acks })
	runs := func(spec *command.Spec) bool {
		v := room.Decide(classOf(spec), stage, limit, callerOf(c.s))
		return v == room.Runs ||
			v&room.IfAcks != 0 && acks ||
			v&room.IfUnbundled != 0 && b.space.LendsToRecords() ||
			v&room.IfListBacklog != 0 && b.lists.hasFreed(c.shard.Machine, b.memory, b.clock.uptime) ||
			v&room.IfDrains != 0 && b.drains(c)
	}
	if spec.Step == command.StepExec {
		return !slices.ContainsFunc(c.s.Queue, func(q session.Queued) bool { return !runs(specOf(q)) })
	}
	return runs(spec)
}

// passesFullLog reports whether a write runs, or is queued, although the log of its shard refuses
// others. EXEC and scripts never do.
func passesFullLog(spec *command.Spec, sh *shard.Shard) bool {
	return spec.Work.OnDisk(room.Critical) == room.IfLastRoom && sh.HasLastRoom()
}

// classOf refines the Work of a command by the classes that no row of the command table names.
func classOf(spec *command.Spec) room.Work {
	const recordTypes = command.CatString | command.CatHash | command.CatSet | command.CatSortedSet
	switch {
	case spec.Work == room.Additions && spec.Cats&recordTypes != 0:
		return room.Records
	case spec.Work == room.Buffers && spec.Traits.Has(command.Subscriber):
		return room.Subscriptions
	}
	return spec.Work
}

func callerOf(s *session.Session) room.Caller {
	switch {
	case s.Scripted:
		return room.Script
	case s.Multi:
		return room.Transaction
	}
	return room.Plain
}

func specOf(q session.Queued) *command.Spec { return q.Spec.(*command.Spec) }
