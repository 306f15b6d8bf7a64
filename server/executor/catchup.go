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
//   - A command that can find or remove the cause of the work waits for remedyWaitMS, unless the
//     key has expired.
//   - If the work renews itself, other commands wait for streams.OverloadMS.
//
// Both times count from when the stream fell behind, so a pipeline waits only once.
const (
	remedyWaitMS = 100
	// minCatchUp is the minimum number of steps that a command gets, even if other commands have
	// used up the turn.
	minCatchUp = budget.TurnSteps / 64
	// maxFinishOps bounds finishExpired. Each op handles up to shard.DueBudget entries.
	maxFinishOps = 1 << 16
)

// catchUp tracks the timed work that the gate does before one command.
type catchUp struct {
	shard    *shard.Shard
	db       int
	waitedMS int64 // how long the command has waited for timed work
	end      int64 // meter reading at which the work stops
}

// mustCatchUp makes the changes that are due in the streams and hashes of a command, before it
// runs. It reports whether there are too many changes for one step. In that case the command waits
// and is retried later.
func (tw *timedWork) mustCatchUp(c *call) (more bool) {
	m, nowMS := c.shard.Machine, tw.clock.nowMS
	due := m.AnyStreamDue(nowMS) || m.RollingOut() || m.AnyFieldExpired(c.s.DB, nowMS)
	if !due || !c.shard.TimeCounts() {
		return false
	}
	s, began := c.s, tw.meter.Spent()
	u := catchUp{shard: c.shard, db: s.DB, end: began + max(budget.TurnSteps-tw.caughtUp, minCatchUp)}
	waited := s.Behind.Command == s.Commands+1
	if waited {
		u.waitedMS = tw.clock.uptime.Milliseconds() - s.Behind.SinceMS
	}
	author := tw.host.SwapAuthor(nil)
	tw.absorbClockJump()
	if c.spec.Step == command.StepExec {
		for _, q := range s.Queue {
			more = more || tw.keysBehind(&u, q.Spec.(*command.Spec), q.Args)
		}
	} else if !s.Multi {
		more = tw.keysBehind(&u, c.spec, c.args)
	}
	tw.host.SwapAuthor(author)
	tw.caughtUp += tw.meter.Spent() - began
	if !more {
		return false
	}
	if !waited {
		s.Behind.Command, s.Behind.SinceMS = s.Commands+1, tw.clock.uptime.Milliseconds()
	}
	tw.behind = true
	tw.tasks.waitForTick(c)
	return true
}

// keysBehind does timed work on the keys of a command, and reports whether the command has to wait.
func (tw *timedWork) keysBehind(u *catchUp, spec *command.Spec, args [][]byte) bool {
	m := u.shard.Machine
	fields := m.AnyFieldExpired(u.db, tw.clock.nowMS)
	keys, _ := spec.KeysOf(args, nil)
	for _, key := range keys {
		if due, ok := m.StreamDueMS(u.db, key); ok && due <= tw.clock.nowMS && tw.streamBehind(u, spec, key) {
			return true
		}
		if fields && m.ExpiredFields(u.db, key, tw.clock.nowMS, shard.ExpireBudget+1) > shard.ExpireBudget &&
			(tw.caughtUp >= budget.TurnSteps || tw.expiry.fieldsBehind(u.shard, u.db, key)) {
			return true
		}
	}
	return false
}

// streamBehind does the timed work of one stream, and reports whether the command has to wait.
func (tw *timedWork) streamBehind(u *catchUp, spec *command.Spec, key []byte) bool {
	m := u.shard.Machine
	o := m.StreamAt(u.db, key)
	// Monitoring may read every stream, and the dead letters of them all would not fit.
	reads := spec.Flags&command.ReadOnly != 0
	if reads && tw.memory.Critical() && streams.Expires(o, tw.clock.nowMS) && tw.awaitsClient(u.shard, u.db, key) {
		return false
	}
	behindMS, behind := streams.BehindMS(o, tw.clock.nowMS)
	lateMS := max(behindMS, u.waitedMS)
	if lateMS >= remedyWaitMS && isRemedy(spec, o, tw.clock.nowMS) {
		return false
	}
	overloaded := lateMS >= streams.OverloadMS && streams.Renews(o, tw.clock.nowMS)
	for !overloaded || streams.Expires(o, tw.clock.nowMS) || streams.Overfull(o, tw.clock.nowMS) {
		left := int(u.end - tw.meter.Spent())
		if !behind && u.waitedMS >= streams.OverloadMS {
			left = max(left, minCatchUp) // the command has very many keys, each with a little work
		}
		if left <= 0 || behind && tw.caughtUp >= budget.TurnSteps {
			return true
		}
		if !tw.streamDue(u.shard, u.db, key, left) {
			break
		}
		o, behind = m.StreamAt(u.db, key), true
	}
	return false
}

// entriesBehind removes some expired entries from the streams of an op that has passed the gate
// some time ago. It reports whether more are left, which the op would remove in one step.
func (tw *timedWork) entriesBehind(sh *shard.Shard, op *machine.Op) bool {
	m := sh.Machine
	if !op.Kind.Has(machine.Delivers) || !m.AnyStreamDue(tw.clock.nowMS) || !sh.TimeCounts() {
		return false
	}
	keys := op.Args
	if !op.Kind.Has(machine.ReadsStreams) {
		keys = [][]byte{op.Key}
	}
	author := tw.host.SwapAuthor(nil)
	defer tw.host.SwapAuthor(author)
	for _, key := range keys {
		if due, ok := m.StreamDueMS(op.DB, key); !ok || due > tw.clock.nowMS {
			continue
		}
		if o := m.StreamAt(op.DB, key); !o.Expiring && streams.Expires(o, tw.clock.nowMS) {
			tw.absorbClockJump()
			tw.streamDue(sh, op.DB, key, minCatchUp)
		}
		if m.StreamAt(op.DB, key).Expiring {
			return true
		}
	}
	return false
}

// isRemedy reports whether a command can find or remove the cause of timed work, and so may run
// before the timed work of the stream o. o may be nil. No command is a remedy on an expired key,
// because the key's removal needs all that work.
func isRemedy(spec *command.Spec, o *machine.Object, nowMS int64) bool {
	return spec.Traits.Has(command.Remedy) && (o == nil || o.DeadlineMS() == 0 || o.DeadlineMS() > nowMS)
}

// delaysExpiry reports whether an expired key is a stream with unfinished timed work, which may
// write dead letters and totals to other keys. Its removal waits as a command does.
func (tw *timedWork) delaysExpiry(sh *shard.Shard, db int, key []byte) bool {
	nowMS := tw.clock.nowMS
	due, ok := sh.Machine.StreamDueMS(db, key)
	if !ok || due > nowMS && tw.disk.loadingDue(sh, db, key) == nil {
		return false
	}
	o := sh.Machine.StreamAt(db, key)
	behindMS, _ := streams.BehindMS(o, nowMS)
	return behindMS < streams.OverloadMS || !streams.Renews(o, nowMS)
}

// finishExpired does the timed work of an expired stream in one step, for a command that removes
// the key and cannot wait. The gate misses keys that a command does not name: watched keys,
// undeclared keys of scripts, and keys of other databases.
func (tw *timedWork) finishExpired(sh *shard.Shard, db int, key []byte) {
	m, nowMS := sh.Machine, tw.clock.nowMS
	if !m.AnyStreamDue(nowMS) && !m.RollingOut() && len(tw.disk.due) == 0 {
		return
	}
	if ms, ok := m.Deadline(db, key); !ok || ms > nowMS || !tw.delaysExpiry(sh, db, key) {
		return
	}
	waiting, outOfMemory := tw.dueArgs(sh, db, key)
	tw.disk.runNow(sh, func() {
		for range maxFinishOps {
			if !sh.StreamDue(db, key, waiting, outOfMemory, nowMS) {
				return
			}
		}
	})
}
