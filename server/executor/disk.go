package executor

import (
	"runtime/debug"
	"time"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/coldread"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// Work that may read bundles runs as an attempt (package coldread), under a savepoint. If a block is
// missing, the work is undone, a goroutine loads the block, and the work runs again.
//
//	work                        file               while the block is loaded
//	a command, a piece          diskcommand.go     the client has TaskLoads
//	EXEC, a script              diskscript.go      likewise
//	a blocked read              diskwaiter.go      the client stays blocked
//	timed work, a rewrite       diskdue.go         the stream leaves the head of the due queue
//	a frame of a follower       diskreplica.go     the group's goroutine waits
//	the rest of a long reply    loop/diskreply.go  the connection gets no turn

// diskReads is the part of the executor that reads bundles.
type diskReads struct {
	reader *coldread.Reader // nil: there are no files
	spare  *coldread.Job    // empty, for the next command; may be nil
	// shared is the Job of the transaction or script under way; nil: it has no bundles to read.
	shared  *coldread.Job
	due     map[dueStream]*dueLoad
	dueOp   machine.Op // room for asking what a StreamDue needs
	rewrite load
	stallAt time.Duration // age from which the next stall is logged
}

// load is a Job that goroutines load for work without a task.
type load struct {
	job  *coldread.Job // nil before the first attempt
	busy bool          // a goroutine has the Job
}

// stallLogEvery is the shortest time between two log lines about stalls.
const stallLogEvery = time.Minute

// readBundles gives the executor its Reader.
func (ex *Executor) readBundles() {
	ex.disk.reader = coldread.New(coldread.Options{Store: ex.options.Bundles, Waiting: ex.spill.Source(), Stalled: ex.stalled})
	ex.disk.due = map[dueStream]*dueLoad{}
	ex.shards[0].Machine.UseBundles(ex.disk.reader)
}

// hasBundles reports whether work on a shard may need the disk.
func (ex *Executor) hasBundles(sh *shard.Shard) bool {
	return sh.Machine.HasBundles() && ex.disk.reader != nil
}

// stalled is called after a read that no attempt has covered.
func (ex *Executor) stalled(err error) {
	if err != nil {
		ex.logger.Error("a bundle cannot be read in the middle of a change; the server exits", "err", err)
		if err := ex.options.Bundles.NoteDamage(); err != nil {
			ex.logger.Error("the damage cannot be noted for the next start", "err", err)
		}
		if ex.options.Abort != nil {
			ex.options.Abort(&coldread.Failure{Err: err}, nil)
		}
		panic(err)
	}
	if ex.age >= ex.disk.stallAt {
		ex.disk.stallAt = ex.age + stallLogEvery
		ex.logger.Warn("an unforeseen read of a bundle has held up all clients", "stack", string(debug.Stack()))
	}
}

// newJob returns an empty Job.
func (d *diskReads) newJob() (j *coldread.Job) {
	if j, d.spare = d.spare, nil; j == nil {
		j = d.reader.NewJob()
	}
	return j
}

// endJob ends the Job of a command. gaps is the number of gaps that s had before its reply.
func (d *diskReads) endJob(j *coldread.Job, s *session.Session, gaps int) {
	if j.End(s.W.Gaps[gaps:]); !j.HasImages() {
		j.Down, j.Stalls, d.spare = false, false, j
	}
}

// undoPoint has what an attempt may change beside the savepoints of its shard and the node.
type undoPoint struct {
	shard        *shard.Shard
	observer     machine.Observer
	hits, misses int64

	s              *session.Session // nil: the work is for no client
	length, failed int
	lastWrite      uint64
	lastShard      int
}

// beginAttempt sets the savepoints. s may be nil.
func (ex *Executor) beginAttempt(sh *shard.Shard, s *session.Session) undoPoint {
	u := undoPoint{shard: sh, observer: sh.Machine.Observer, hits: ex.node.Stats.KeyspaceHits, misses: ex.node.Stats.KeyspaceMisses, s: s}
	if s != nil {
		u.length, u.failed, u.lastWrite, u.lastShard = s.W.Len(), s.W.Failed, s.LastWrite, s.LastShard
	}
	if sh.FrameFull() && !ex.inExec {
		_ = sh.Commit() // an error is logged, and counted in failures
	}
	sh.KeepTogether(true)
	sh.Savepoint()
	ex.node.Savepoint()
	return u
}

// endAttempt keeps or undoes all that was done since beginAttempt.
func (ex *Executor) endAttempt(u *undoPoint, undo bool) {
	sh := u.shard
	if undo {
		sh.Machine.Observer = u.observer
		sh.Machine.Aborted()
		sh.Rollback()
		ex.node.Rollback()
		ex.node.Stats.KeyspaceHits, ex.node.Stats.KeyspaceMisses = u.hits, u.misses
		if s := u.s; s != nil {
			s.W.Rewind(u.length)
			s.W.Failed, s.LastWrite, s.LastShard = u.failed, u.lastWrite, u.lastShard
		}
	} else {
		sh.Release()
		ex.node.Release()
	}
	sh.KeepTogether(ex.inExec)
	ex.disk.reader.ReadAhead()
}

// attempt runs work for s, which may be nil. After an error of coldread.Reader.Try, the work has left
// no trace.
func (ex *Executor) attempt(j *coldread.Job, sh *shard.Shard, s *session.Session, work func()) error {
	u := ex.beginAttempt(sh, s)
	err := ex.disk.reader.Try(j, sh.Machine, work)
	ex.endAttempt(&u, err != nil)
	return err
}

// attemptOp is attempt for work that reads no more than op does. It needs no savepoint if the blocks
// are known to be in memory.
func (ex *Executor) attemptOp(j *coldread.Job, sh *shard.Shard, s *session.Session, op *machine.Op, work func()) error {
	known := false
	ex.disk.reader.Run(j, sh.Machine, func() {
		if known = sh.Machine.NeedsOf(op, ex.nowMS) != machine.NeedsUnknown; known {
			work()
		}
	})
	if known {
		ex.disk.reader.ReadAhead()
		return nil
	}
	return ex.attempt(j, sh, s, work)
}

// askForIDs adds the blocks of the ids of op to a Job that has missed one.
func (ex *Executor) askForIDs(j *coldread.Job, sh *shard.Shard, op *machine.Op) {
	_ = ex.disk.reader.Try(j, nil, func() { sh.Machine.AskForIDs(op) }) // the Job lacks parts in any case
}

// startLoad loads what an attempt has missed, and then calls done under the lock. Loads take no place
// of the workers: each client or stream has one at most, and the store bounds the reads.
func (ex *Executor) startLoad(l *load, done func()) {
	ex.disk.reader.ReadAhead() // it may add to the Job
	l.busy = true
	ctx, j := ex.workers.Context(), l.job
	if ctx.Err() != nil {
		return
	}
	ex.workers.Go(func() {
		j.Load(ctx)
		ex.Lock()
		defer ex.Unlock()
		if ctx.Err() == nil && !ex.stopping {
			l.busy = false
			done()
		}
	})
}

// loadFor parks a command until its Job is loaded. The connection then offers it again.
func (ex *Executor) loadFor(s *session.Session, spec *command.Spec, j *coldread.Job) *task {
	t := ex.tasks.park(s, spec, session.TaskLoads)
	t.load.job = j
	ex.startLoad(&t.load, func() {
		if !t.ended {
			ex.tasks.resume(t)
		}
	})
	return t
}

// jobOf returns the Job of the command of s.
func (ex *Executor) jobOf(s *session.Session) *coldread.Job {
	if s.Task.Loads() {
		if j := ex.tasks.bySession[s].load.job; j != nil {
			return j
		}
	}
	return ex.disk.newJob()
}
