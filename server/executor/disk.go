package executor

import (
	"log/slog"
	"runtime/debug"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/internal/workers"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/coldread"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
	"github.com/streamd/streamd/stream"
)

// Work that may read bundles runs as an attempt (package coldread), under a savepoint. If a block
// is missing, the work is undone, a goroutine loads the block, and the work runs again.
//
//	work                        file               while the block is loaded
//	a command, a piece          diskcommand.go     the client has TaskLoads
//	EXEC, a script              diskscript.go      the client has TaskLoads
//	a blocked read              diskwaiter.go      the client stays blocked
//	timed work, a rewrite       diskdue.go         the stream leaves the head of the due queue
//	a frame of a follower       diskreplica.go     the group's goroutine waits
//	the rest of a long reply    loop/diskreply.go  the connection gets no turn
//
// Delayed entries that fall due on disk also wait for memory, see diskarrivals.go.

// diskReads is the part of the executor that reads bundles. Its callers pass it the work to
// attempt.
type diskReads struct {
	host    shardHost
	node    *session.Node
	clock   *batchClock
	logger  *slog.Logger
	workers *workers.Pool
	tasks   *tasks
	parked  *parking
	turns   *pieceScheduler
	sooner  func() // see Options.Sooner

	arrivals arrivals

	reader *coldread.Reader // nil: there are no bundle files
	spare  *coldread.Job    // an empty Job for the next command; may be nil
	// shared is the Job of the transaction or script under way; nil: it has no bundles to read.
	shared     *coldread.Job
	scriptErr  error  // the failed read that has stopped the running script; nil: none
	scriptMiss dryRun // the command that made this read

	due         map[dueStream]*dueLoad
	dueOp       machine.Op // scratch op for asking which blocks a StreamDue needs
	rewriteLoad load
	stallAt     time.Duration // uptime from which the next stall is logged
}

// load is a Job for work that has no task, such as timed work or a blocked read.
type load struct {
	job  *coldread.Job // nil before the first attempt
	busy bool          // a goroutine is loading the Job
}

// stallLogEvery is the shortest time between two log lines about stalls.
const stallLogEvery = time.Minute

// open creates the Reader. waiting is coldread.Options.Waiting, and abort is Options.Abort.
func (d *diskReads) open(store *bundles.Store, waiting stream.Source, abort func(any, []byte)) {
	d.reader = coldread.New(coldread.Options{
		Store: store, Waiting: waiting, Stalled: func(err error) { d.stalled(store, abort, err) },
	})
	d.due = map[dueStream]*dueLoad{}
	d.host.Shards()[0].Machine.UseBundles(d.reader)
}

// hasBundles reports whether work on a shard may need the disk.
func (d *diskReads) hasBundles(sh *shard.Shard) bool {
	return sh.Machine.HasBundles() && d.reader != nil
}

// stalled is called after a read outside of an attempt has blocked on the disk under the lock.
func (d *diskReads) stalled(store *bundles.Store, abort func(any, []byte), err error) {
	if err != nil {
		d.logger.Error("a bundle cannot be read in the middle of a change; the server exits", "err", err)
		if err := store.NoteDamage(); err != nil {
			d.logger.Error("cannot record the damaged bundle for the next start", "err", err)
		}
		if abort != nil {
			abort(&coldread.Failure{Err: err}, nil)
		}
		panic(err)
	}
	if d.clock.uptime >= d.stallAt {
		d.stallAt = d.clock.uptime + stallLogEvery
		d.logger.Warn("an unforeseen read of a bundle has held up all clients", "stack", string(debug.Stack()))
	}
}

// newJob returns an empty Job.
func (d *diskReads) newJob() (j *coldread.Job) {
	j = d.spare
	d.spare = nil
	if j == nil {
		j = d.reader.NewJob()
	}
	return j
}

// endJob ends the Job of a command. gaps is the number of gaps that s had before its reply.
func (d *diskReads) endJob(j *coldread.Job, s *session.Session, gaps int) {
	j.End(s.W.Gaps[gaps:])
	if !j.HasImages() {
		j.Down, j.Stalls, d.spare = false, false, j
	}
}

// undoPoint saves the state that the savepoints of the shard and the node do not cover.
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
func (d *diskReads) beginAttempt(sh *shard.Shard, s *session.Session) undoPoint {
	u := undoPoint{shard: sh, observer: sh.Machine.Observer, hits: d.node.Stats.KeyspaceHits, misses: d.node.Stats.KeyspaceMisses, s: s}
	if s != nil {
		u.length, u.failed, u.lastWrite, u.lastShard = s.W.Len(), s.W.Failed, s.LastWrite, s.LastShard
	}
	if sh.FrameFull() && !d.clock.inExec {
		_ = sh.Commit() // an error is logged, and counted in failures
	}
	sh.KeepTogether(true)
	sh.Savepoint()
	d.node.Savepoint()
	return u
}

// endAttempt keeps or undoes all that was done since beginAttempt.
func (d *diskReads) endAttempt(u *undoPoint, undo bool) {
	sh := u.shard
	if undo {
		sh.Machine.Observer = u.observer
		sh.Machine.Aborted()
		sh.Rollback()
		d.node.Rollback()
		d.node.Stats.KeyspaceHits, d.node.Stats.KeyspaceMisses = u.hits, u.misses
		if s := u.s; s != nil {
			s.W.Rewind(u.length)
			s.W.Failed, s.LastWrite, s.LastShard = u.failed, u.lastWrite, u.lastShard
		}
	} else {
		sh.Release()
		d.node.Release()
	}
	sh.KeepTogether(d.clock.inExec)
	d.reader.ReadAhead()
}

// attempt runs work for s, which may be nil. After an error of coldread.Reader.Try, the work has
// left no trace.
func (d *diskReads) attempt(j *coldread.Job, sh *shard.Shard, s *session.Session, work func()) error {
	u := d.beginAttempt(sh, s)
	err := d.reader.Try(j, sh.Machine, work)
	d.endAttempt(&u, err != nil)
	return err
}

// attemptOp is attempt for work that reads no more than op does. It needs no savepoint if the
// blocks are known to be in memory.
func (d *diskReads) attemptOp(j *coldread.Job, sh *shard.Shard, s *session.Session, op *machine.Op, work func()) error {
	known := false
	d.reader.Run(j, sh.Machine, func() {
		known = sh.Machine.NeedsOf(op, d.clock.nowMS) != machine.NeedsUnknown
		if known {
			work()
		}
	})
	if known {
		d.reader.ReadAhead()
		return nil
	}
	return d.attempt(j, sh, s, work)
}

// requestIDs adds the blocks of the ids of op to a Job that has missed one.
func (d *diskReads) requestIDs(j *coldread.Job, sh *shard.Shard, op *machine.Op) {
	// The error does not matter: the Job has already missed a block.
	_ = d.reader.Try(j, nil, func() { sh.Machine.AskForIDs(op) })
}

// startLoad loads the blocks that an attempt has missed, and then calls done under the lock. Loads
// do not count against the worker limit: each client or stream has one at most, and the store
// bounds the reads.
func (d *diskReads) startLoad(l *load, done func()) {
	d.reader.ReadAhead() // may add blocks to the Job
	l.busy = true
	ctx, j := d.workers.Context(), l.job
	if ctx.Err() != nil {
		return
	}
	d.workers.Go(func() {
		j.Load(ctx)
		d.host.Lock()
		defer d.host.Unlock()
		if ctx.Err() == nil && !d.host.Stopping() {
			l.busy = false
			done()
		}
	})
}

// loadFor parks a command until its Job is loaded. The connection then offers it again.
func (d *diskReads) loadFor(s *session.Session, spec *command.Spec, j *coldread.Job) *task {
	t := d.tasks.park(s, spec, session.TaskLoads)
	t.load.job = j
	d.startLoad(&t.load, func() {
		if !t.ended {
			d.tasks.resume(t)
		}
	})
	return t
}

// jobOf returns the Job of the command of s.
func (d *diskReads) jobOf(s *session.Session) *coldread.Job {
	if s.Task.Loads() {
		if j := d.tasks.bySession[s].load.job; j != nil {
			return j
		}
	}
	return d.newJob()
}
