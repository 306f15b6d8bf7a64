package executor

import (
	"time"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// Streams change by themselves at certain times: delayed entries arrive, deliveries fail, old
// entries are deleted (machine.StreamDue). The loop that calls Tick wakes up for the next of these
// changes. If many are due at once, they are made in pieces. Commands on that stream wait until all
// its due changes are made, so that they see the result; other commands do not wait. Expired fields
// of a hash are treated in the same way.
const (
	dueWithin  = time.Millisecond // longest time that one piece takes
	dueStreams = 64               // streams handled between two readings of the clock

	// After a change that affects all streams, idle streams catch up in portions of rollOutStreams,
	// one every rollOutEvery. Each stream takes 5 µs or less, so this uses a quarter of the time at
	// most.
	rollOutStreams = 64
	rollOutEvery   = time.Millisecond
)

// nextDue returns the time until a stream has something to do, at most wait.
func (ex *Executor) nextDue(now time.Time, wait time.Duration) time.Duration {
	for _, sh := range ex.shards {
		if sh.Machine.RollingOut() {
			wait = min(wait, ex.nextRollOut-ex.age)
		}
		if !sh.Machine.AnyStreamDue(now.UnixMilli() + wait.Milliseconds() + 1) {
			continue // NextStreamDue would visit every database
		}
		if due, _ := sh.Machine.NextStreamDue(); due < now.Add(wait).UnixMilli()+1 && sh.TimeCounts() {
			wait = min(wait, time.UnixMilli(due).Sub(now))
		}
	}
	return wait
}

// tickStreams makes changes that are due in streams, for a limited time. Then it retries the
// commands that waited for these changes.
func (ex *Executor) tickStreams() {
	if ex.loading {
		return
	}
	before := ex.author
	ex.author = nil
	ex.forgiveJump()
	var began time.Time // when the first portion was done
	for _, sh := range ex.shards {
		if ex.age >= ex.nextRollOut && sh.Machine.RollOut(rollOutStreams) {
			ex.nextRollOut = ex.age + rollOutEvery
		}
		for ex.streamsDue(sh) {
			if now := ex.now(); began.IsZero() {
				began = now
			} else if now.Sub(began) >= dueWithin {
				break
			}
		}
	}
	ex.author = before
	if ex.behind {
		ex.behind = false
		ex.tasks.resumeAll()
	}
}

// forgiveJump prolongs deliveries by the amount that the wall clock has jumped forward.
func (ex *Executor) forgiveJump() {
	if ex.jumpedMS == 0 {
		return
	}
	for _, sh := range ex.shards {
		if sh.Leads() && sh.TimeCounts() && sh.Machine.Awaits() {
			sh.ProposeResumed(ex.jumpedMS, ex.nowMS)
		}
	}
	ex.jumpedMS = 0
}

// streamsDue makes the changes that are due in some streams of a shard. It reports whether there
// are more.
func (ex *Executor) streamsDue(sh *shard.Shard) (more bool) {
	if !sh.Machine.AnyStreamDue(ex.nowMS) || !sh.TimeCounts() {
		return false
	}
	sh.Machine.StreamsDue(ex.nowMS, dueStreams, func(db int, key []byte) { ex.streamDue(sh, db, key) })
	return sh.Machine.AnyStreamDue(ex.nowMS)
}

// streamDue makes all or some of the changes that are due in one stream. It reports whether there
// are more.
func (ex *Executor) streamDue(sh *shard.Shard, db int, key []byte) (more bool) {
	sh.Machine.BeginWork(machine.WorkStream, db, key)
	defer sh.Machine.EndWork()
	var waiting [][]byte
	if streams.WatchesReaders(sh.Machine, db, key) {
		if q := ex.parked.byKey[session.WatchKey{DB: db, Key: string(key)}]; q != nil {
			for _, l := range q.lines {
				for _, p := range l.spots {
					if l.wish.kind == "" {
						waiting = append(waiting, p.w.op.Group, p.w.op.Consumer)
					}
				}
			}
		}
	}
	outOfMemory := streams.HasSchedules(sh.Machine, db, key) && ex.memory.Refuses(sh.Machine, db) != nil
	return sh.StreamDue(db, key, waiting, outOfMemory, ex.nowMS)
}

// mustCatchUp makes the changes that are due in the streams and hashes of a command, before it
// runs. It reports whether there are too many changes for one step. In that case the command waits
// and is retried later.
func (ex *Executor) mustCatchUp(c *call) bool {
	if !c.shard.TimeCounts() {
		return false
	}
	more, fields := false, c.shard.Machine.AnyFieldExpired(c.s.DB, ex.nowMS)
	catchUp := func(spec *command.Spec, args [][]byte) {
		keys, _ := spec.KeysOf(args, nil)
		for _, key := range keys {
			if due, ok := c.shard.Machine.StreamDueMS(c.s.DB, key); ok && due <= ex.nowMS {
				more = more || ex.behind || ex.streamDue(c.shard, c.s.DB, key)
			}
			more = more || fields && ex.fieldsBehind(c.shard, c.s.DB, key)
		}
	}
	author := ex.author
	ex.author = nil
	ex.forgiveJump()
	if c.spec.Step == command.StepExec {
		for _, q := range c.s.Queue {
			catchUp(q.Spec.(*command.Spec), q.Args)
		}
	} else if !c.s.Multi {
		catchUp(c.spec, c.args)
	}
	ex.author = author
	if more {
		ex.behind = true
		ex.tasks.waitForTick(c)
	}
	return more
}
