package executor

import (
	"slices"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// The feature level of a cluster decides which ops may be logged, and what some of them do. No
// guess is safe: a level that is too high stops older nodes, and one that is too low brings back
// bugs that were fixed. So a node that is elected before it knows the level does not act as the
// leader until it does.

// levelWait tracks the leaderships and commands that wait for the feature level. The executor's
// lock guards it.
type levelWait struct {
	elected uint64 // has the Bit of each shard that this node will lead once the level is known
	// until is the uptime from which commands no longer wait for the level to rise. It is 0 while
	// no command has waited.
	until time.Duration
}

// postpones notes that this node has won or lost the leadership of a shard. It reports whether the
// leadership has to wait for the level.
func (ex *Executor) postpones(sh *shard.Shard, leads bool) bool {
	waits := leads && ex.node.Topology.Load().MostLogged() == 0
	ex.level.elected &^= sh.Bit()
	if waits {
		ex.level.elected |= sh.Bit()
	}
	return waits
}

// takeLevel tells the shards the feature level of t, and begins the leaderships that waited for it.
func (ex *Executor) takeLevel(t *session.Topology) {
	level, l := t.MostLogged(), &ex.level
	if level == 0 {
		return
	}
	if t == nil || !t.Rising() {
		l.until = 0
	}
	for _, sh := range ex.shards {
		changed := sh.Level != level
		sh.Level = level
		if l.elected&sh.Bit() != 0 {
			ex.lead(sh, true)
		} else if changed && sh.Leads() && sh.Writable() == nil {
			sh.ProposeParams(ex.nowMS)
		}
	}
}

// errAwaitsLevel is the gate's internal error for a command that waits for the feature level. It is
// never sent.
const errAwaitsLevel resp.Error = "awaits the feature level"

// awaitsLevel reports whether a command should wait for a feature level that is about to come.
// After cluster-hold-timeout commands run at the level that the cluster has.
func (ex *Executor) awaitsLevel(t *session.Topology, c *call) bool {
	exceeds := func(spec *command.Spec, args [][]byte) bool { return mayExceed(t.Level, spec, args, &c.op) }
	queued := func(q session.Queued) bool { return exceeds(q.Spec.(*command.Spec), q.Args) }
	switch {
	case !t.Healthy || !t.Rising():
		return false
	case c.spec.Step == command.StepExec:
		if !slices.ContainsFunc(c.s.Queue, queued) {
			return false
		}
	case c.s.Multi || !exceeds(c.spec, c.args):
		return false
	}
	limit := ex.node.Settings.HoldTimeout()
	if ex.level.until == 0 && limit > 0 {
		ex.level.until = ex.uptime + limit
	}
	return ex.uptime < ex.level.until
}

// mayExceed reports whether a command may need more than a feature level. Scripts and commands such
// as ACL SETUSER and REPLICAOF do not show that in advance. op is overwritten.
func mayExceed(level int, spec *command.Spec, args [][]byte, op *machine.Op) bool {
	if spec.Parse == nil {
		return spec.Flags&(command.Write|command.Admin) != 0
	}
	op.Reset()
	_, err := spec.Parse(args, op)
	return err == nil && op.Kind.Writes() && op.Level() > level
}
