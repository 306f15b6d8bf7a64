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

// backlogSlack is the part by which a backlog may exceed its first length, because workers had
// taken some jobs then.
const backlogSlack = 100

// backlogs makes the check room.IfNoBacklog. It refuses only a large backlog that has grown, and
// the data with it. So a drained queue goes on, and so does a worker that replaces its job by others.
type backlogs struct {
	memory *memwatch.Watch
	bounds map[backlogName]backlogBound // of the large ones, while the pages stay full
}

// backlogBound lies just beyond what there was when the pages became full.
type backlogBound struct {
	jobs      int64
	dataBytes int64 // of the whole server
}

type backlogName struct {
	db  int
	key string
}

// watched reports whether the check may fail. It costs nothing far from the limit.
func (b *backlogs) watched() bool {
	if memwatch.PagesMayBeFull(b.memory) {
		return true
	}
	b.bounds = nil
	return false
}

// refuses checks a command or a script. It may overwrite c.op.
func (b *backlogs) refuses(c *call, spec *command.Spec, args [][]byte) bool {
	grows := b.commandGrows
	if spec.Step == command.StepEval {
		grows = b.scriptGrows
	}
	return grows(c, spec, args) && memwatch.PagesFull(b.memory)
}

// refusesScripts checks all scripts of a transaction as one. Beside other additions they pass,
// because those have been admitted.
func (b *backlogs) refusesScripts(c *call) bool {
	return command.Flags(c.s.QueueFlags)&command.DenyOOM == 0 &&
		slices.ContainsFunc(c.s.Queue, func(q session.Queued) bool { return b.refuses(c, specOf(q), q.Args) })
}

func (b *backlogs) commandGrows(c *call, spec *command.Spec, args [][]byte) bool {
	if spec.Work != room.Additions || spec.Cats&(command.CatList|command.CatStream) == 0 || spec.Parse == nil {
		return false
	}
	c.op.Reset()
	if _, err := spec.Parse(args, &c.op); err != nil {
		return false
	}
	o := c.shard.Machine.Find(c.s.DB, c.op.Key)
	if awaitsGroup(o) && c.op.Flags&(machine.TrimMaxLen|machine.TrimMinID) == 0 {
		return b.outgrows(c, c.op.Key, o.Stream.Len(), o.Stream.ResidentBytes())
	}
	jobs, bytes := waitingIn(o, c.s.QueueBytes/max(len(c.s.Queue), 1))
	return b.outgrows(c, c.op.Key, jobs, bytes)
}

// scriptGrows judges a script by the keys that it names, and takes its other arguments for a job.
func (b *backlogs) scriptGrows(c *call, _ *command.Spec, args [][]byte) bool {
	keys, err := countKeys(args, resp.ErrNotInteger)
	if err != nil {
		return false
	}
	jobBytes := textBytes(args[3+keys:])
	return slices.ContainsFunc(args[3:3+keys], func(key []byte) bool {
		jobs, bytes := waitingIn(c.shard.Machine.Find(c.s.DB, key), jobBytes)
		return b.outgrows(c, key, jobs, bytes)
	})
}

// outgrows reports whether a backlog is large, and beyond both parts of its bound.
func (b *backlogs) outgrows(c *call, key []byte, jobs, bytes int64) bool {
	name := backlogName{c.s.DB, string(key)}
	bound, known := b.bounds[name]
	if jobs < bound.jobs/2 { // workers have drained it, and other data may have taken its room
		delete(b.bounds, name)
		known = false
	}
	limit := b.memory.OwnBudget().Limit
	if bytes <= room.BacklogBytes(limit) {
		return false
	}
	if known {
		return jobs > bound.jobs && b.memory.Used() > bound.dataBytes
	}
	if b.bounds == nil {
		b.bounds = map[backlogName]backlogBound{}
	}
	b.bounds[name] = backlogBound{jobs + jobs/backlogSlack, b.memory.Used() + room.SlackBytes(limit)}
	return false
}

// waitingIn weighs the jobs that no worker has taken. A list may hold only their ids, so each counts
// with recordBytes more. The backlog of a stream with bundles moves to disk.
func waitingIn(o *machine.Object, recordBytes int) (jobs, bytes int64) {
	switch {
	case o == nil:
		return 0, 0
	case o.Type() == machine.TypeList:
		jobs = int64(o.Items.Len())
		return jobs, o.Items.SizeBytes() + jobs*int64(recordBytes)
	case o.Type() != machine.TypeStream || o.Groups.Len() == 0 || o.Stream.Len() == 0 || o.Stream.Bundled():
		return 0, 0
	}
	jobs = o.Stream.Len()
	o.Groups.Ascend(func(g *groups.Group) bool {
		jobs = min(jobs, g.NumUnread(o.Stream))
		return jobs > 0
	})
	return jobs, jobs * (o.Stream.ResidentBytes() / o.Stream.Len())
}

// awaitsGroup reports whether a stream has neither a group nor a cap, so that all its entries wait.
func awaitsGroup(o *machine.Object) bool {
	if o == nil || o.Type() != machine.TypeStream || o.Groups.Len() > 0 {
		return false
	}
	return o.Rules == nil || o.Rules.MaxLen <= 0 && o.Rules.MaxBytes <= 0
}
