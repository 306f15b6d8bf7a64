package executor

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/streamd/streamd/internal/workers"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// A client is parked for slow work in one way: its command gets a task. Session.Task is the state
// of the task, and only this file changes it.
//
//	state         Execute   the work                                  ends with
//	TaskWaits     Again     due changes catch up; a leader is found   resume
//	TaskPrepares  Again     large arguments are staged                resume
//	TaskLoads     Again     blocks of bundles are loaded (disk.go)    resume
//	TaskRuns      Parked    an action; an answer aside; pieces        answerTask
//
// Work runs on a goroutine (start) or in ticks. If the client leaves, end cancels the work and
// drops its result. cutTasks handles a lost leadership. A shutdown stops the workers, which cancels
// the work of all tasks.
//
// A client that has asked to wait, for data or for replicas, has a waiter instead.

// task is the slow work of one command.
type task struct {
	s    *session.Session
	spec *command.Spec
	seen uint64 // has the Bit of each shard that the reply depends on

	ctx    context.Context // ends with the task; nil before the first goroutine
	cancel context.CancelFunc
	busy   bool // a goroutine works for the task
	ended  bool
	// release ends the reservation for the result; nil: there is none.
	release func()

	prepared prepared
	migrates *shard.Shard // the shard that a MIGRATE takes keys from; nil for other commands

	load   load
	miss   dryRun // the command at which a script was undone last
	undone int    // how often the script was undone
}

// releaseIfIdle ends the reservation once nothing builds the result. A goroutine may outlive its task.
func (t *task) releaseIfIdle() {
	if t.release != nil && !t.busy && (t.ended || t.s.Task&session.TaskRuns == 0) {
		t.release()
		t.release = nil
	}
}

// prepared is the result of the work that was done ahead of a command.
type prepared struct {
	// staged has the arguments, which are in the log's next file. It is nil if there is no log, or
	// if writing them failed.
	staged *shard.Staged
	draft  *machine.Draft // precomputed result; nil if precomputing would not save time
}

// drop frees what the command has not taken over.
func (p *prepared) drop() {
	p.staged.Drop()
	*p = prepared{}
}

// taskHost is what tasks need of the executor.
type taskHost interface {
	sync.Locker
	// Stopping reports whether the server has stopped running commands.
	Stopping() bool
}

// tasks contains the tasks of all clients. The host's lock guards it.
type tasks struct {
	host    taskHost
	workers *workers.Pool
	clock   *batchClock
	sooner  func() // see Options.Sooner

	bySession map[*session.Session]*task
	waiting   []*task       // the tasks with TaskWaits, in the order in which they came
	until     time.Duration // uptime at which waiting is resumed at the latest
}

// park adds a state to the task of the command of s. It makes the task if there is none.
func (ts *tasks) park(s *session.Session, spec *command.Spec, state session.TaskState) *task {
	t := ts.bySession[s]
	if t == nil {
		t = &task{s: s, spec: spec}
		ts.bySession[s] = t
	}
	if state&^s.Task&session.TaskWaits != 0 {
		ts.waiting = append(ts.waiting, t)
	}
	s.Task |= state
	return t
}

// unpark removes states from a task. The task ends with its last state.
func (ts *tasks) unpark(t *task, states session.TaskState) {
	s := t.s
	if states&s.Task&session.TaskWaits != 0 {
		if at := slices.Index(ts.waiting, t); at >= 0 {
			ts.waiting = slices.Delete(ts.waiting, at, at+1)
		}
	}
	if states.Prepares() {
		t.prepared.drop()
	}
	if states&session.TaskRuns != 0 {
		s.ParkedBytes = 0
	}
	s.Task &^= states
	if s.Task != 0 {
		return
	}
	delete(ts.bySession, s)
	t.ended = true
	t.releaseIfIdle()
	if t.cancel != nil {
		t.cancel()
	}
}

// begun removes the states in which a task waits before its command runs.
func (ts *tasks) begun(s *session.Session) {
	states := session.TaskPrepares
	if s.Task&session.TaskRuns == 0 {
		states |= session.TaskLoads
	}
	if s.Task&states != 0 {
		ts.unpark(ts.bySession[s], states)
	}
}

// end ends the task of s, if there is one. It writes no reply.
func (ts *tasks) end(s *session.Session) {
	if t := ts.bySession[s]; t != nil {
		ts.unpark(t, s.Task)
	}
}

// start runs work for t on a goroutine, without the lock. Then it calls done under the lock; wanted
// is false if the task has ended or the server is stopping. The workers must have room.
func (ts *tasks) start(t *task, work func(context.Context), done func(wanted bool)) {
	if t.ctx == nil {
		t.ctx, t.cancel = context.WithCancel(ts.workers.Context())
	}
	t.busy = true
	ts.workers.Occupy(func() {
		work(t.ctx)
		ts.host.Lock()
		defer ts.host.Unlock()
		ts.workers.Vacate()
		t.busy = false
		t.releaseIfIdle()
		done(!t.ended && !ts.host.Stopping())
	})
}

// prepare parks a command until work has run on a goroutine. When the command is offered again,
// its task has the result.
func (ts *tasks) prepare(c *call, work func() prepared) {
	t := ts.park(c.s, c.spec, session.TaskPrepares)
	var result prepared
	ts.start(t, func(context.Context) { result = work() }, func(wanted bool) {
		if !wanted {
			result.drop()
			return
		}
		t.prepared = result
		ts.resume(t)
	})
}

// waitUntil parks a command until the next resumeAll, which runs at the uptime `until` at the
// latest.
func (ts *tasks) waitUntil(c *call, until time.Duration) {
	if len(ts.waiting) == 0 || until < ts.until {
		ts.until = until
		ts.sooner()
	}
	ts.park(c.s, c.spec, session.TaskWaits)
}

// waitForTick parks a command for the time between two regular ticks at most.
func (ts *tasks) waitForTick(c *call) { ts.waitUntil(c, ts.clock.uptime+tickEvery) }

// resume makes the connection of t offer its command to the gate again.
func (ts *tasks) resume(t *task) {
	ts.unpark(t, session.TaskWaits)
	t.s.Conn.Resume()
}

// resumeAll resumes the tasks that wait. The gate parks a command again if it is still too early.
func (ts *tasks) resumeAll() {
	list := ts.waiting
	ts.waiting = nil
	for _, t := range list {
		ts.resume(t)
	}
}

// tick resumes the tasks that wait once the earliest deadline has passed.
func (ts *tasks) tick() {
	if len(ts.waiting) > 0 && ts.clock.uptime >= ts.until {
		ts.resumeAll()
	}
}

// answerTask ends a task whose reply is in the session's writer. before and failed are the writer's
// length and number of errors before that reply.
func (ex *Executor) answerTask(t *task, before, failed int) {
	ex.timing.count(t.s, t.spec, failed)
	ex.tasks.end(t.s)
	ex.goOn(t.s, t.spec, before, t.seen)
}

// cutTasks is called when this node stops leading a shard. Commands in pieces on that shard end,
// because the changes that they have seen or made may be undone. Commands that have not begun pass
// the gate again. Actions and answers aside go on: a reply waits for the fate of what it shows.
func (ex *Executor) cutTasks(sh *shard.Shard) {
	ex.cutPieces(sh, errCutOff)
	ex.tasks.resumeAll()
}

// cutPieces answers the commands in pieces on a shard with err.
func (ex *Executor) cutPieces(sh *shard.Shard, err error) {
	for _, p := range ex.turns.list {
		if !p.task.ended && p.task.seen&sh.Bit() != 0 {
			ex.endPieces(p, err)
		}
	}
}
