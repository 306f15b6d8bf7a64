package executor

import (
	"time"

	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// Streams change by themselves at certain times: delayed entries arrive, deliveries fail, old
// entries are deleted (machine.StreamDue). The loop that calls Tick wakes up for the next of these
// changes. If many are due at once, they are made in pieces. Commands on that stream wait for
// them (catchup.go); other commands do not wait.
const (
	dueStreams = 64 // streams that are taken from the due queue at a time

	// After a change that affects all streams, idle streams catch up in portions of rollOutStreams,
	// one every rollOutEvery. Each stream takes 5 µs or less, so this uses a quarter of the time at
	// most.
	rollOutStreams = 64
	rollOutEvery   = time.Millisecond
)

// nextDue returns the time until a stream has something to do, at most wait.
func (ex *Executor) nextDue(now time.Time, wait time.Duration) time.Duration {
	for _, sh := range ex.shards {
		if sh.Machine.RollingOut() && !sh.Dividing() {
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

// tickStreams makes changes that are due in streams, for one turn. Then it retries the
// commands that waited for these changes.
func (ex *Executor) tickStreams() {
	if ex.loading {
		return
	}
	before := ex.author
	ex.author = nil
	ex.forgiveJump()
	for _, sh := range ex.shards {
		if ex.age >= ex.nextRollOut && !sh.Dividing() && sh.Machine.RollOut(rollOutStreams) {
			ex.nextRollOut = ex.age + rollOutEvery
		}
	}
	turn := ex.meter.Begin()
	for range ex.shards {
		if ex.dueShard++; ex.dueShard >= len(ex.shards) {
			ex.dueShard = 0
		}
		if ex.streamsDue(ex.shards[ex.dueShard], turn); turn.Over() {
			break
		}
	}
	ex.caughtUp = 0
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

// streamsDue makes changes that are due in the streams of a shard, until the turn is over.
func (ex *Executor) streamsDue(sh *shard.Shard, turn budget.Turn) {
	for !turn.Over() && sh.Machine.AnyStreamDue(ex.nowMS) && sh.TimeCounts() {
		ex.meter.Spend(1)
		sh.Machine.StreamsDue(ex.nowMS, dueStreams, func(db int, key []byte) {
			if !turn.Over() {
				ex.streamDue(sh, db, key, budget.TurnSteps)
			}
		})
	}
}

// streamDue makes changes that are due in one stream, in about so many steps. It reports whether
// there are more.
func (ex *Executor) streamDue(sh *shard.Shard, db int, key []byte, steps int) (more bool) {
	ex.meter.Spend(1)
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
	if ex.hasBundles(sh) {
		return ex.dueOnDisk(sh, db, key, waiting, outOfMemory, steps)
	}
	return sh.StreamDueWithin(db, key, waiting, outOfMemory, steps, ex.nowMS)
}
