package executor

import (
	"time"

	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/room"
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

	// dueRest is how long timed work rests after a turn in which all streams awaited a client.
	dueRest   = 10 * time.Millisecond
	skipSteps = 4 // cost of a stream that awaits a client
)

// timedWork is the part of the executor that makes the changes that are due in streams.
type timedWork struct {
	host    timedHost
	clock   *batchClock
	meter   *budget.Meter
	memory  *memwatch.Watch
	payment *room.Payment
	tasks   *tasks
	parked  *parking
	disk    *diskReads
	expiry  *expiry

	behind      bool          // some tasks wait for changes that are due in their streams
	caughtUp    int64         // steps of timed work that the gate has done since the last tick
	dueShard    int           // the shard whose timed work had the last turn
	nextRollOut time.Duration // uptime at which the next idle streams catch up
	restsUntil  time.Duration // uptime at which a dueRest ends
}

// timedHost is the executor as timed work and expiry see it.
type timedHost interface {
	Shards() []*shard.Shard
	// SwapAuthor attributes the next changes to s, which may be nil. It returns the former author.
	SwapAuthor(s *session.Session) *session.Session
}

// nextDue returns the time until a stream has something to do, at most wait.
func (tw *timedWork) nextDue(now time.Time, wait time.Duration) time.Duration {
	for _, sh := range tw.host.Shards() {
		if sh.Machine.RollingOut() && !sh.Dividing() {
			wait = min(wait, tw.nextRollOut-tw.clock.uptime)
		}
		if !sh.Machine.AnyStreamDue(now.UnixMilli() + wait.Milliseconds() + 1) {
			continue // NextStreamDue would visit every database
		}
		if due, _ := sh.Machine.NextStreamDue(); due < now.Add(wait).UnixMilli()+1 && sh.TimeCounts() {
			wait = min(wait, max(time.UnixMilli(due).Sub(now), tw.restsUntil-tw.clock.uptime))
		}
	}
	return wait
}

// tick makes changes that are due in streams, for one turn. Then it retries the
// commands that waited for these changes.
func (tw *timedWork) tick() {
	author := tw.host.SwapAuthor(nil)
	tw.absorbClockJump()
	for _, sh := range tw.host.Shards() {
		if tw.clock.uptime >= tw.nextRollOut && !sh.Dividing() && sh.Machine.RollOut(rollOutStreams) {
			tw.nextRollOut = tw.clock.uptime + rollOutEvery
		}
	}
	turn := tw.meter.Begin()
	for range tw.host.Shards() {
		tw.dueShard++
		if tw.dueShard >= len(tw.host.Shards()) {
			tw.dueShard = 0
		}
		tw.streamsDue(tw.host.Shards()[tw.dueShard], turn)
		if turn.Over() {
			break
		}
	}
	tw.caughtUp = 0
	tw.host.SwapAuthor(author)
	if tw.behind {
		tw.behind = false
		tw.tasks.resumeAll()
	}
}

// absorbClockJump prolongs deliveries by the amount that the wall clock has jumped forward.
func (tw *timedWork) absorbClockJump() {
	if tw.clock.jumpedMS == 0 {
		return
	}
	for _, sh := range tw.host.Shards() {
		if sh.Leads() && sh.TimeCounts() && sh.Machine.Awaits() {
			sh.ProposeResumed(tw.clock.jumpedMS, tw.clock.nowMS)
		}
	}
	tw.clock.jumpedMS = 0
}

// streamsDue makes changes that are due in the streams of a shard, until the turn is over.
func (tw *timedWork) streamsDue(sh *shard.Shard, turn budget.Turn) {
	if tw.clock.uptime < tw.restsUntil {
		return
	}
	var worked, skipped bool
	for !turn.Over() && sh.Machine.AnyStreamDue(tw.clock.nowMS) && sh.TimeCounts() {
		tw.meter.Spend(1)
		sh.Machine.StreamsDue(tw.clock.nowMS, dueStreams, func(db int, key []byte) {
			switch {
			case turn.Over():
			case tw.awaitsClient(sh, db, key):
				skipped = true
			default:
				worked = true
				tw.streamDue(sh, db, key, budget.TurnSteps)
			}
		})
	}
	if skipped && !worked {
		tw.restsUntil = tw.clock.uptime + dueRest
	}
}

// awaitsClient reports whether the timed work of a stream would add data in the stage Critical,
// while no client is blocked on it. The stream then goes to the end of those that are due. It stays
// due, so the gate does the work for the next command. Entries on disk wait in diskarrivals.go.
func (tw *timedWork) awaitsClient(sh *shard.Shard, db int, key []byte) bool {
	if !tw.memory.Critical() || tw.parked.byKey[session.WatchKey{DB: db, Key: string(key)}] != nil {
		return false
	}
	o, nowMS := sh.Machine.StreamAt(db, key), tw.clock.nowMS
	// Readers wait for the end of an expiry that has begun, and not all of them are blocked.
	if o == nil || o.Expiring || streams.DueOnDisk(o, nowMS) || !streams.DueAdds(o, nowMS) {
		return false
	}
	tw.meter.Spend(skipSteps)
	sh.Machine.Reschedule(o, nowMS)
	return true
}

// streamDue makes the changes that are due in one stream, in about the given number of steps. It
// reports whether more are due.
func (tw *timedWork) streamDue(sh *shard.Shard, db int, key []byte, steps int) (more bool) {
	tw.meter.Spend(1)
	if tw.awaitsMemory(sh, db, key) {
		return false
	}
	sh.Machine.BeginWork(machine.WorkStream, db, key)
	defer sh.Machine.EndWork()
	waiting, outOfMemory := tw.dueArgs(sh, db, key)
	if sh.Shed != nil { // an op that had to wait for blocks sheds at any later attempt
		before := dataBytes(sh, db, key)
		defer func() { tw.payment.Paid(max(before-dataBytes(sh, db, key), 0)) }()
	}
	if tw.disk.hasBundles(sh) {
		return tw.disk.runDue(sh, db, key, waiting, outOfMemory, steps)
	}
	return sh.StreamDueWithin(db, key, waiting, outOfMemory, steps, tw.clock.nowMS)
}

func dataBytes(sh *shard.Shard, db int, key []byte) int64 {
	if o := sh.Machine.StreamAt(db, key); o != nil {
		return o.Stream.DataBytes()
	}
	return 0
}

// awaitsMemory puts off the timed work of a stream if its dead letters or delayed entries would take
// the last memory of the process. It reports whether it did.
func (tw *timedWork) awaitsMemory(sh *shard.Shard, db int, key []byte) bool {
	collector.Await() // timed work can outrun the collector while the data is far below its limit
	fills := tw.memory.SnapshotFills(tw.clock.uptime)
	if !tw.memory.Critical() {
		return false
	}
	o := sh.Machine.StreamAt(db, key)
	if o == nil {
		return false
	}
	letters := o.Groups.Ruled() && (fills || streams.ExpiryPilesUp(o, tw.clock.nowMS))
	copies := fills && o.Stream.NumDelayed() > 0 // the snapshot retains the entries that arrive
	if !letters && !copies {
		return false
	}
	if letters {
		sh.LackedRoomMS = tw.clock.nowMS
	}
	sh.Machine.Reschedule(o, tw.clock.nowMS+tickEvery.Milliseconds())
	return true
}

// dueArgs returns the arguments of Shard.StreamDue that only this node knows.
func (tw *timedWork) dueArgs(sh *shard.Shard, db int, key []byte) (waiting [][]byte, outOfMemory bool) {
	if streams.WatchesReaders(sh.Machine, db, key) {
		o := sh.Machine.StreamAt(db, key)
		waiting = unheardReaders(o, tw.clock.nowMS)
		if q := tw.parked.byKey[session.WatchKey{DB: db, Key: string(key)}]; q != nil {
			for _, l := range q.lines {
				if l.condition.kind == "" {
					waiting = l.appendWaiting(waiting, o, tw.clock.nowMS)
				}
			}
		}
	}
	if !streams.HasSchedules(sh.Machine, db, key) {
		return waiting, false
	}
	tw.payment.Arrives(room.Additions)
	return waiting, tw.disk.arrivals.pressure.refuses(sh.Machine, db) != nil
}
