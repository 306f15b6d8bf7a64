package executor

import (
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/shard"
)

// A command sees the result of the timed work of its keys. The gate does that work first, and lets
// the command wait if there is much. The wait has two limits:
//
//   - A command that can find or remove the cause of the work waits for remedyWaitMS.
//   - If the work renews itself, other commands wait for streams.OverloadMS.
//
// Both times count from when the stream fell behind, so a pipeline waits only once.
const (
	remedyWaitMS = 100
	// leastCatchUp is the steps that a command gets after other commands have used up the turn.
	leastCatchUp = budget.TurnSteps / 64
)

// catchUp is the timed work that the gate does for one command.
type catchUp struct {
	shard    *shard.Shard
	db       int
	waitedMS int64 // how long the command has waited for timed work
	end      int64 // count of the meter at which the work stops
}

// mustCatchUp makes the changes that are due in the streams and hashes of a command, before it
// runs. It reports whether there are too many changes for one step. In that case the command waits
// and is retried later.
func (ex *Executor) mustCatchUp(c *call) (more bool) {
	if !c.shard.TimeCounts() {
		return false
	}
	s, author, began := c.s, ex.author, ex.meter.Spent()
	u := catchUp{shard: c.shard, db: s.DB, end: began + max(budget.TurnSteps-ex.caughtUp, leastCatchUp)}
	waited := s.Behind.Command == s.Commands+1
	if waited {
		u.waitedMS = ex.age.Milliseconds() - s.Behind.SinceMS
	}
	ex.author = nil
	ex.forgiveJump()
	if c.spec.Step == command.StepExec {
		for _, q := range s.Queue {
			more = more || ex.keysBehind(&u, q.Spec.(*command.Spec), q.Args)
		}
	} else if !s.Multi {
		more = ex.keysBehind(&u, c.spec, c.args)
	}
	ex.author, ex.caughtUp = author, ex.caughtUp+ex.meter.Spent()-began
	if !more {
		return false
	}
	if !waited {
		s.Behind.Command, s.Behind.SinceMS = s.Commands+1, ex.age.Milliseconds()
	}
	ex.behind = true
	ex.tasks.waitForTick(c)
	return true
}

// keysBehind does timed work on the keys of a command, and reports whether the command has to wait.
func (ex *Executor) keysBehind(u *catchUp, spec *command.Spec, args [][]byte) bool {
	m := u.shard.Machine
	fields := m.AnyFieldExpired(u.db, ex.nowMS)
	keys, _ := spec.KeysOf(args, nil)
	for _, key := range keys {
		if due, ok := m.StreamDueMS(u.db, key); ok && due <= ex.nowMS && ex.streamBehind(u, spec, key) {
			return true
		}
		if fields && m.ExpiredFields(u.db, key, ex.nowMS, shard.ExpireBudget+1) > shard.ExpireBudget &&
			(ex.caughtUp >= budget.TurnSteps || ex.fieldsBehind(u.shard, u.db, key)) {
			return true
		}
	}
	return false
}

// streamBehind is keysBehind for a stream that may have work due.
func (ex *Executor) streamBehind(u *catchUp, spec *command.Spec, key []byte) bool {
	m := u.shard.Machine
	o := m.StreamAt(u.db, key)
	behindMS, behind := streams.BehindMS(o, ex.nowMS)
	lateMS := max(behindMS, u.waitedMS)
	if lateMS >= remedyWaitMS && spec.Traits.Has(command.Remedy) {
		return false
	}
	overloaded := lateMS >= streams.OverloadMS && streams.Renews(o, ex.nowMS)
	for !overloaded || streams.Expires(o, ex.nowMS) || streams.Overfull(o, ex.nowMS) {
		left := int(u.end - ex.meter.Spent())
		if !behind && u.waitedMS >= streams.OverloadMS {
			left = max(left, leastCatchUp) // the command has very many keys, each with a little work
		}
		if left <= 0 || behind && ex.caughtUp >= budget.TurnSteps {
			return true
		}
		if !ex.streamDue(u.shard, u.db, key, left) {
			break
		}
		o, behind = m.StreamAt(u.db, key), true
	}
	return false
}

// entriesBehind removes some expired entries from the streams of an op that has passed the gate
// some time ago. It reports whether more are left, which the op would remove in one step.
func (ex *Executor) entriesBehind(sh *shard.Shard, op *machine.Op) bool {
	m := sh.Machine
	if !op.Kind.Has(machine.Delivers) || !m.AnyStreamDue(ex.nowMS) || !sh.TimeCounts() {
		return false
	}
	keys, author := op.Args, ex.author
	if !op.Kind.Has(machine.ReadsStreams) {
		keys = [][]byte{op.Key}
	}
	ex.author = nil
	defer func() { ex.author = author }()
	for _, key := range keys {
		if due, ok := m.StreamDueMS(op.DB, key); !ok || due > ex.nowMS {
			continue
		}
		if o := m.StreamAt(op.DB, key); !o.Expiring && streams.Expires(o, ex.nowMS) {
			ex.forgiveJump()
			ex.streamDue(sh, op.DB, key, leastCatchUp)
		}
		if m.StreamAt(op.DB, key).Expiring {
			return true
		}
	}
	return false
}
