package executor

import (
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// backlogCheck is the check room.IfNoBacklog. Workers free the memory of a backlog, so its refusal
// ends by itself. That of a drained queue would never end.
type backlogCheck struct {
	c        *call
	maxBytes int64
}

func newBacklogCheck(c *call, memory *memwatch.Watch) backlogCheck {
	return backlogCheck{c, room.BacklogBytes(memory.OwnBudget().Limit)}
}

// joins reports whether a command or a script adds to a list or a stream with a backlog. It may
// overwrite c.op.
func (b backlogCheck) joins(spec *command.Spec, args [][]byte) bool {
	switch {
	case spec.Step == command.StepEval:
		return b.scriptJoins(args)
	case classOf(spec) != room.Additions || spec.Cats&(command.CatList|command.CatStream) == 0 || spec.Parse == nil:
		return false
	}
	s, op := b.c.s, &b.c.op
	op.Reset()
	if _, err := spec.Parse(args, op); err != nil {
		return false
	}
	var recordBytes int
	if len(s.Queue) > 0 {
		recordBytes = s.QueueBytes / len(s.Queue)
	}
	o := b.c.shard.Machine.Find(s.DB, op.Key)
	return b.hasBacklog(o, recordBytes) || op.Flags&(machine.TrimMaxLen|machine.TrimMinID) == 0 && b.awaitsGroup(o)
}

// scriptJoins judges a script by the keys that it names, and takes its other arguments for a job.
func (b backlogCheck) scriptJoins(args [][]byte) bool {
	keys, err := countKeys(args, resp.ErrNotInteger)
	if err != nil {
		return false
	}
	jobBytes := textBytes(args[3+keys:])
	return slices.ContainsFunc(args[3:3+keys], func(key []byte) bool {
		return b.hasBacklog(b.c.shard.Machine.Find(b.c.s.DB, key), jobBytes)
	})
}

// scriptsJoin reports whether all scripts of a transaction count as joining a backlog. Beside
// other additions none does, because those have been admitted.
func (b backlogCheck) scriptsJoin() bool {
	s := b.c.s
	return command.Flags(s.QueueFlags)&command.DenyOOM == 0 &&
		slices.ContainsFunc(s.Queue, func(q session.Queued) bool { return b.joins(specOf(q), q.Args) })
}

// hasBacklog weighs the jobs that no worker has taken. A list may hold only their ids, so each
// counts with recordBytes more. The backlog of a stream with bundles moves to disk.
func (b backlogCheck) hasBacklog(o *machine.Object, recordBytes int) bool {
	switch {
	case o == nil:
		return false
	case o.Type() == machine.TypeList:
		return o.Items.SizeBytes()+int64(o.Items.Len()*recordBytes) > b.maxBytes
	case o.Type() != machine.TypeStream || o.Groups.Len() == 0 || o.Stream.Len() == 0 || o.Stream.Bundled():
		return false
	}
	entryBytes := o.Stream.ResidentBytes() / o.Stream.Len()
	allBehind := true
	o.Groups.Ascend(func(g *groups.Group) bool {
		allBehind = g.NumUnread(o.Stream)*entryBytes > b.maxBytes
		return allBehind
	})
	return allBehind
}

// awaitsGroup reports whether a stream has a backlog because it has neither a group nor a cap.
func (b backlogCheck) awaitsGroup(o *machine.Object) bool {
	if o == nil || o.Type() != machine.TypeStream || o.Groups.Len() > 0 {
		return false
	}
	capped := o.Rules != nil && (o.Rules.MaxLen > 0 || o.Rules.MaxBytes > 0)
	return !capped && o.Stream.ResidentBytes() > b.maxBytes
}
