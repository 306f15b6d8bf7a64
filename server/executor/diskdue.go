package executor

import (
	"maps"
	"time"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/coldread"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// duePause is how long timed work rests after it has met damage.
const duePause = time.Second

// dueStream names a stream whose timed work lacks a block.
type dueStream struct {
	shard *shard.Shard
	db    int
	key   string
}

// dueLoad is the state of that work.
type dueLoad struct {
	load
	paused  bool          // the work has met damage; commands do not wait for it
	retryAt time.Duration // age of the Executor at the next attempt
	waiting []*task       // commands that wait for the load
}

// dueOnDisk runs the timed work of a stream as an attempt. It reports whether more can be done now.
func (ex *Executor) dueOnDisk(sh *shard.Shard, db int, key []byte, waiting [][]byte, outOfMemory bool, steps int) (more bool) {
	d := ex.disk.due[dueStream{sh, db, string(key)}]
	if d != nil && (d.busy || ex.age < d.retryAt) {
		rescheduleKey(sh, db, key, ex.nowMS+duePause.Milliseconds())
		return false
	}
	j := ex.disk.newJob()
	if d != nil && d.job != nil {
		j = d.job
	}
	op := &ex.disk.dueOp
	op.Kind, op.DB, op.Key = machine.StreamDue, db, key
	err := ex.attemptOp(j, sh, nil, op, func() { more = sh.StreamDueWithin(db, key, waiting, outOfMemory, steps, ex.nowMS) })
	if op.Key = nil; err == nil {
		j.Forget()
		delete(ex.disk.due, dueStream{sh, db, string(key)})
		return more
	}
	name := dueStream{sh, db, string(key)}
	if d == nil {
		d = &dueLoad{}
		ex.disk.due[name] = d
	}
	rescheduleKey(sh, db, key, ex.nowMS+duePause.Milliseconds())
	if err == coldread.ErrNotLoaded {
		d.job = j
		ex.startLoad(&d.load, func() { ex.dueLoaded(name, d) })
		return false
	}
	if !d.paused {
		ex.logger.Warn("the timed work of a stream pauses until a bundle can be read; see XDAMAGED LIST",
			"key", ex.node.Settings.ForLog(name.key), "err", err)
	}
	d.job, d.paused, d.retryAt = nil, true, ex.age+duePause-tickEvery
	if o := sh.Machine.StreamAt(db, key); o.Expiring { // readers would wait for the work
		o.Expiring = false
		ex.parked.touched(db, key, machine.Ready)
	}
	return false
}

func rescheduleKey(sh *shard.Shard, db int, key []byte, ms int64) {
	if sh.Dividing() {
		return // the work is tried again after duePause
	}
	if o := sh.Machine.StreamAt(db, key); o != nil {
		sh.Machine.Reschedule(o, ms)
	}
}

// dueLoaded lets timed work go on, and the commands that wait for it.
func (ex *Executor) dueLoaded(name dueStream, d *dueLoad) {
	rescheduleKey(name.shard, name.db, []byte(name.key), ex.nowMS)
	ex.parked.touched(name.db, []byte(name.key), machine.Ready)
	for _, t := range d.waiting {
		if !t.ended && t.s.Task&session.TaskRuns == 0 {
			ex.tasks.resume(t)
		}
	}
	d.waiting, d.retryAt = nil, ex.age
	ex.options.Sooner()
}

// loadingDue returns the load that commands on a stream have to wait for, or nil.
func (ex *Executor) loadingDue(sh *shard.Shard, db int, key []byte) *dueLoad {
	if d := ex.disk.due[dueStream{sh, db, string(key)}]; d != nil && d.busy && !d.paused {
		return d
	}
	return nil
}

// mustAwaitDisk reports whether a command waits for a load: its own, or that of timed work whose
// result it has to see. Most XADDs do not wait for timed work, and remedies only briefly.
func (ex *Executor) mustAwaitDisk(c *call) bool {
	s := c.s
	if s.Task.Loads() && ex.tasks.bySession[s].load.busy {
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
			d := ex.loadingDue(c.shard, s.DB, key)
			if d == nil || spec.Name == "xadd" && !streams.AddAwaitsDue(c.shard.Machine, s.DB, key, ex.nowMS) {
				continue
			}
			if s.Behind.Command != s.Commands+1 {
				s.Behind.Command, s.Behind.SinceMS = s.Commands+1, ex.age.Milliseconds()
			}
			if spec.Traits.Has(command.Remedy) {
				if ex.age.Milliseconds()-s.Behind.SinceMS >= remedyWaitMS {
					continue
				}
				ex.tasks.waitForTick(c)
			}
			d.waiting = append(d.waiting, ex.tasks.park(s, c.spec, session.TaskLoads))
			return true
		}
	}
	return false
}

// forgetLoads drops the blocks of timed work that has not come back for them.
func (ex *Executor) forgetLoads() {
	maps.DeleteFunc(ex.disk.due, func(_ dueStream, d *dueLoad) bool { return !d.busy && ex.age > d.retryAt+5*duePause })
}

// rewrite proposes a StreamRewrite, or gives it up at damage. It returns false while it loads blocks.
func (ex *Executor) rewrite(sh *shard.Shard, op *machine.Op) (done bool) {
	l := &ex.disk.rewrite
	if l.busy {
		return false
	}
	if l.job == nil {
		l.job = ex.disk.newJob()
	}
	err := ex.attempt(l.job, sh, nil, func() {
		if sh.Machine.AskForBundles(op) {
			sh.ProposeBundle(op, ex.nowMS)
		}
	})
	if err == coldread.ErrNotLoaded {
		ex.startLoad(l, ex.options.Sooner)
		return false
	}
	l.job = nil
	return true
}
