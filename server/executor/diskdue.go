package executor

import (
	"bytes"
	"time"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/coldread"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/internal/spill"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// duePause is how long timed work pauses after it has found a damaged block.
const duePause = time.Second

// dueStream identifies a stream whose timed work needs a block that is not in memory.
type dueStream struct {
	shard *shard.Shard
	db    int
	key   string
}

// dueLoad is the state of a stream's timed work while it waits for blocks.
type dueLoad struct {
	load
	paused   bool          // the work found a damaged block; commands do not wait for it
	retryAt  time.Duration // uptime at the next attempt
	withheld withholding   // of the last op; additions wait, so that the ids keep their order
	counted  int64         // its share of dueLoads.bytes
	queued   bool          // it is busy, but waits in dueLoads.queue
	urgent   bool          // a command has waited for it, so it is not queued again
	asked    bool          // a worker or a script has asked for entries since they were withheld
	waiting  []*task       // commands that wait for the load
	// blocked lists the group and consumer of each read that was blocked at the first attempt.
	// These consumers count as seen even if their reads time out during the load.
	blocked [][]byte
}

// runDue runs the timed work of a stream as an attempt. It reports whether more can be done now.
func (d *diskReads) runDue(sh *shard.Shard, db int, key []byte, waiting [][]byte, outOfMemory bool, steps int) (more bool) {
	l := d.due[dueStream{sh, db, string(key)}]
	if l != nil && (l.busy || d.clock.uptime < l.retryAt) {
		rescheduleKey(sh, db, key, d.clock.nowMS+duePause.Milliseconds())
		return false
	}
	j := d.newJob()
	if l != nil && l.job != nil {
		j, waiting = l.job, append(waiting, l.blocked...)
	}
	withheld, run, onDisk := notWithheld, sh.StreamDueWithin, int64(0)
	if streams.DueOnDisk(sh.Machine.StreamAt(db, key), d.clock.nowMS) {
		awaited := l != nil && l.asked || d.parked.byKey[session.WatchKey{DB: db, Key: string(key)}] != nil
		withheld, steps = d.arrivals.ask(sh, db, key, awaited, steps)
		onDisk = delayedDiskBytes(sh, db, key)
	}
	if withheld != notWithheld {
		run = sh.StreamDueWithheld
	}
	op := &d.dueOp
	op.Kind, op.DB, op.Key = machine.StreamDue, db, key
	err := d.attemptOp(j, sh, nil, op, func() { more = run(db, key, waiting, outOfMemory, steps, d.clock.nowMS) })
	op.Key = nil
	if err != coldread.ErrNotLoaded && l != nil {
		d.endDueLoad(l)
	}
	if err == nil {
		j.Forget()
		delete(d.due, dueStream{sh, db, string(key)})
		if withheld != notWithheld {
			d.due[dueStream{sh, db, string(key)}] = &dueLoad{withheld: withheld, retryAt: d.clock.uptime, asked: l != nil && l.asked}
			return more && !putOff(sh, db, key, len(d.due), d.clock.nowMS)
		}
		if onDisk > 0 {
			d.arrivals.arrived(onDisk - delayedDiskBytes(sh, db, key))
		}
		return more
	}
	name := dueStream{sh, db, string(key)}
	if l == nil {
		l = &dueLoad{}
		for _, word := range waiting {
			l.blocked = append(l.blocked, bytes.Clone(word))
		}
		d.due[name] = l
	}
	rescheduleKey(sh, db, key, d.clock.nowMS+duePause.Milliseconds())
	l.withheld = notWithheld
	if err == coldread.ErrNotLoaded {
		l.job = j
		d.loadOrQueue(name, l)
		return false
	}
	if !l.paused {
		d.logger.Warn("the timed work of a stream pauses until a bundle can be read; see XDAMAGED LIST",
			"key", d.node.Settings.ForLog(name.key), "err", err)
	}
	l.job, l.blocked, l.paused, l.retryAt = nil, nil, true, d.clock.uptime+duePause-tickEvery
	if o := sh.Machine.StreamAt(db, key); o.Expiring { // readers would wait for the work
		o.Expiring = false
		d.parked.touched(db, key, machine.Ready)
	}
	return false
}

// runNow runs timed work in the middle of a command. It becomes a part of the command's attempt, if
// there is one. Otherwise it stalls for its blocks, and is undone if one is damaged.
func (d *diskReads) runNow(sh *shard.Shard, work func()) {
	if !d.hasBundles(sh) || sh.Machine.MayAbort() {
		work()
		return
	}
	j := d.reader.NewJob()
	j.Stalls = true
	_ = d.attempt(j, sh, nil, work) // the store has noted the damage
}

func rescheduleKey(sh *shard.Shard, db int, key []byte, ms int64) {
	if sh.Dividing() {
		return // the work is tried again after duePause
	}
	if o := sh.Machine.StreamAt(db, key); o != nil {
		sh.Machine.Reschedule(o, ms)
	}
}

// dueLoaded resumes timed work whose blocks have arrived, and the commands that wait for it.
func (d *diskReads) dueLoaded(name dueStream, l *dueLoad) {
	rescheduleKey(name.shard, name.db, []byte(name.key), d.clock.nowMS)
	d.parked.touched(name.db, []byte(name.key), machine.Ready)
	for _, t := range l.waiting {
		if !t.ended && t.s.Task&session.TaskRuns == 0 {
			d.tasks.resume(t)
		}
	}
	l.waiting, l.retryAt = nil, d.clock.uptime
	if !name.shard.TimeCounts() || name.shard.Machine.StreamAt(name.db, []byte(name.key)) == nil {
		d.endDueLoad(l)
	}
	d.sooner()
}

// loadingDue returns the load that commands on a stream have to wait for, or nil.
func (d *diskReads) loadingDue(sh *shard.Shard, db int, key []byte) *dueLoad {
	if l := d.due[dueStream{sh, db, string(key)}]; l != nil && l.busy && !l.paused {
		return l
	}
	return nil
}

// overtakesWithheld reports whether a command has to wait for delayed entries that are due, and are
// still on disk. At the limit of memory or disk, workers and their scripts go on.
func (d *diskReads) overtakesWithheld(sh *shard.Shard, db int, key []byte, spec *command.Spec) bool {
	l := d.due[dueStream{sh, db, string(key)}]
	if l == nil || l.withheld == notWithheld || !streams.DueOnDisk(sh.Machine.StreamAt(db, key), d.clock.nowMS) {
		return false
	}
	l.asked = l.asked || spec.Work == room.Deliveries || spec.Step == command.StepEval
	if soonMS := d.clock.nowMS + withheldMS; sh.Machine.StreamAt(db, key).DueMS > soonMS {
		rescheduleKey(sh, db, key, soonMS) // a stream in use does not take the long rest of putOff
		d.sooner()
	}
	// The entries that have just arrived may have filled the memory after the gate admitted an XADD.
	if spec.Traits.Has(command.Appends) {
		return true
	}
	return addsEntries(spec) && (l.withheld == withheldForDisk || !d.arrivals.refuses(sh, db))
}

// mustWait reports whether a command waits for a load: its own, or that of timed work whose
// result it has to see. Most appends do not wait for timed work, and remedies only briefly.
func (d *diskReads) mustWait(c *call) bool {
	s := c.s
	if s.Task.Loads() && d.tasks.bySession[s].load.busy {
		return true
	}
	commands := s.Queue
	if c.spec.Step != command.StepExec {
		if s.Multi {
			return false
		}
		commands = []session.Queued{{Args: c.args, Spec: c.spec}}
	}
	for _, q := range commands {
		spec := q.Spec.(*command.Spec)
		keys, _ := spec.KeysOf(q.Args, c.keys[:0])
		c.keys = keys[:0]
		for _, key := range keys {
			if d.overtakesWithheld(c.shard, s.DB, key, spec) {
				d.tasks.waitUntil(c, d.clock.uptime+spill.Poll)
				return true
			}
			l := d.loadingDue(c.shard, s.DB, key)
			if l == nil || spec.Traits.Has(command.Appends) && !streams.AddAwaitsDue(c.shard.Machine, s.DB, key, d.clock.nowMS) {
				continue
			}
			if s.Behind.Command != s.Commands+1 {
				s.Behind.Command, s.Behind.SinceMS = s.Commands+1, d.clock.uptime.Milliseconds()
			}
			if isRemedy(spec, c.shard.Machine.StreamAt(s.DB, key), d.clock.nowMS) {
				if d.clock.uptime.Milliseconds()-s.Behind.SinceMS >= remedyWaitMS {
					continue
				}
				d.tasks.waitForTick(c)
			}
			d.hurry(dueStream{c.shard, s.DB, string(key)}, l)
			l.waiting = append(l.waiting, d.tasks.park(s, c.spec, session.TaskLoads))
			return true
		}
	}
	return false
}

// evictLoads drops the blocks that were loaded for timed work which has not run again to use them.
func (d *diskReads) evictLoads() {
	for name, l := range d.due {
		if !l.busy && d.clock.uptime > l.retryAt+5*duePause {
			d.endDueLoad(l)
			delete(d.due, name)
		}
	}
}

// rewrite proposes a StreamRewrite, or abandons it if a block is damaged. It returns false while
// blocks are being loaded.
func (d *diskReads) rewrite(sh *shard.Shard, op *machine.Op) (done bool) {
	l := &d.rewriteLoad
	if l.busy {
		return false
	}
	if l.job == nil {
		l.job = d.newJob()
	}
	err := d.attempt(l.job, sh, nil, func() {
		if sh.Machine.AskForBundles(op) {
			sh.ProposeBundle(op, d.clock.nowMS)
		}
	})
	if err == coldread.ErrNotLoaded {
		d.startLoad(l, d.sooner)
		return false
	}
	l.job = nil
	return true
}
