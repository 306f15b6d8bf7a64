package executor

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/memwatch"
	"github.com/streamd/streamd/server/internal/need"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// Outcome tells a loop how to go on with a connection after Execute.
type Outcome uint8

const (
	// Done: the reply is written; take the next request.
	Done Outcome = iota
	// Parked: the command waits; take no further request before Conn.Resume.
	Parked
	// Again: offer the same request again after Conn.Resume (CLIENT PAUSE, or slow work that
	// has to come first).
	Again
	// Closing: take no further request; close once the output is sent.
	Closing
	// Forward: send the request to another node, as Hop says, and take the next one. The reply
	// comes from there.
	Forward
)

// Execute carries out one request of s. The arguments stay valid until the open frame is committed.
// The checks come in Redis's order (processCommand).
func (ex *Executor) Execute(s *session.Session, args [][]byte) Outcome {
	before := s.W.Len()
	s.W.Start()
	s.Skipping, s.SkipNext = s.SkipNext, false
	ex.author = s
	c := &ex.call
	c.s, c.args, c.shard, c.placed, c.seen, c.changes = s, args, ex.shards[0], false, 0, false
	c.cross, s.FollowerReads.Waiting = false, false
	changes := c.shard.Changes()
	out := ex.dispatch(c)
	if c.shard.Changes() != changes && !ex.several() {
		c.changes = true
	}
	if s.Task != 0 && out != Again {
		ex.tasks.begun(s)
	}
	if s.Standalone {
		ex.standalone.checkReply(s, c.spec, before)
	}
	ex.answered(s, before, c.seen, c.changes)
	if out == Again {
		s.SkipNext = s.Skipping
	}
	if len(ex.parked.ready) > 0 {
		ex.serveReady()
	}
	if out == Done {
		ex.node.Tracking.AfterCommand(s)
	}
	ex.node.Tracking.Flush()
	ex.author = nil
	if s.CloseAfter && out == Done {
		return Closing
	}
	return out
}

// answered counts the reply that was just written to s, or drops it if CLIENT REPLY asks for that.
// The argument before is the length of the writer before that reply. With several shards, seen has
// a bit for each shard that the reply depends on. changes is true if the command may have changed
// data.
func (ex *Executor) answered(s *session.Session, before int, seen uint64, changes bool) {
	switch {
	case s.W.Len() <= before:
	case s.Skipping || s.ReplyOff:
		s.W.Rewind(before)
	default:
		s.Answers++
		s.AnswersWrite = s.AnswersWrite || changes
		if ex.several() {
			s.Note(seen, 1, changes)
		}
	}
}

// run carries out one admitted command.
func (ex *Executor) run(c *call) Outcome {
	spec := c.spec
	// EVAL does not set c.seen here; the commands that its script calls do.
	if spec.Flags&(command.Write|command.ReadOnly) != 0 && spec.Step != command.StepEval {
		if ex.several() {
			if len(spec.Keys) == 0 && spec.Parse != nil && !readsOwnDefinitions(ex.node.Topology.Load(), spec) {
				return ex.runAcross(c)
			}
			c.seen |= c.shard.Bit()
			c.changes = c.changes || spec.Flags&command.Write != 0
		}
		c.firstToSee = !c.shard.Shown()
		c.shard.Show()
	}
	if spec.Parse != nil {
		return ex.runOp(c)
	}
	ex.expiry.expireBefore(c)
	if spec.Local != nil {
		c.ctx = command.Ctx{Node: ex.node, S: c.s, W: &c.s.W, Spec: spec, Args: c.args}
		failures := c.s.W.Failed
		spec.Local(&c.ctx)
		if spec.Flags&command.Admin != 0 {
			ex.audit.record(c, c.s.W.Failed != failures)
		}
		if c.ctx.Later != nil {
			return ex.await(c.s, spec, c.ctx.Later)
		}
		if c.ctx.Delayed != nil {
			return ex.delay(c.s, spec, &c.ctx)
		}
		return Done
	}
	return ex.runStep(c)
}

// runOp carries out a command that is an op, or a query, on one shard.
func (ex *Executor) runOp(c *call) Outcome {
	s, sh, op := c.s, c.shard, &c.op
	op.Reset()
	blockMS, err := c.spec.Parse(c.args, op)
	if t := ex.node.Topology.Load(); t != nil && (ex.slots.enforced(t) || t.Behind()) {
		err = ex.clusterRefuses(t, op, err)
	}
	if err == nil && len(sh.Machine.Holds()) > 0 {
		err = refusesHeld(c)
	}
	if err != nil {
		s.W.Error(err)
		return Done
	}
	if c.spec.Session != nil {
		c.spec.Session(s, c.args, op)
		if err := ex.roomInLog(sh, shard.CostBytes(op.Args)); err != nil {
			s.W.Error(err)
			return Done
		}
	}
	op.DB = s.DB
	failures := s.W.Failed
	var out opOutcome
	if !ex.disk.hasBundles(sh) || !op.Kind.ReadsEntries() || s.Scripted || !ex.disk.anyBundles() {
		ex.applyOp(c, &out)
	} else if ex.disk.runOp(c, &out, func() { ex.applyOp(c, &out) }) {
		return Again
	}
	switch {
	case out.pieces != nil:
		return ex.runPieces(c, out.pieces, blockMS)
	case out.aside != nil:
		return ex.answerAside(c, out.aside)
	case op.Kind.Has(machine.SetsOptions) && out.res&machine.Changed != 0:
		ex.warnings.logLacking(sh, op)
	case c.spec.Audit != nil:
		ex.audit.record(c, s.W.Failed != failures)
	}
	if out.res&machine.Empty == 0 {
		return Done
	}
	if out.waits {
		return ex.pressure.awaitResults(c)
	}
	outcome := ex.block(c, op, blockMS)
	if outcome == Parked && c.firstToSee {
		sh.Unshow() // the leadership is confirmed when the wait ends
	}
	return outcome
}

// opOutcome is the result of an op, or the way in which it has yet to be carried out.
type opOutcome struct {
	res    machine.Result
	small  bool // set by the caller: the op is to be divided, even if it is short
	waits  bool // with Empty: the op has not run, see errAwaitsResults
	pieces *machine.Pieces
	aside  func() func(*resp.Writer)
}

// stop ends an op before it has run: it waits for memory, or gets err.
func (out *opOutcome) stop(w *resp.Writer, err error) {
	if err == errAwaitsResults {
		*out = opOutcome{res: machine.Empty, waits: true}
		return
	}
	w.Error(err)
}

// applyOp is the part of runOp that savepoints can undo.
func (ex *Executor) applyOp(c *call, out *opOutcome) {
	s, sh, op := c.s, c.shard, &c.op
	step := &opSteps[op.Kind]
	if step.before != nil {
		if err := step.before(ex, c); err != nil {
			out.stop(&s.W, err)
			return
		}
	}
	if need.Grows(op.Kind) {
		if err := roomForResult(ex, c, op, sh); err != nil {
			out.stop(&s.W, err)
			return
		}
	}
	if s.Task.Prepares() {
		op.Draft = ex.tasks.bySession[s].prepared.draft
	}
	if sh.Machine.HasDeadlines(s.DB) {
		ex.expiry.expireBefore(c)
	}
	if step.target != nil {
		ex.expiry.expireTarget(sh, op)
	}
	if op.Minutes != nil {
		if err := ex.warnings.checkMinutes(op, sh); err != nil {
			s.W.Error(err)
			return
		}
	}
	if op.Kind.MayBeLong() && !ex.whole(c) && op.Draft == nil {
		op.Bound()
		if out.small {
			out.pieces = sh.Machine.InSmallPieces(op)
		} else {
			out.pieces = sh.Machine.InPieces(op)
		}
		if out.pieces != nil {
			return
		}
		if find := sh.Machine.Aside(op, ex.nowMS); find != nil && ex.workers.HasRoom(1) {
			out.aside = find
			return
		}
	}
	var res machine.Result
	if op.Kind.Writes() {
		if op.Flags&machine.Relative != 0 {
			op.AtMS = sh.Stamp(op.Kind, ex.nowMS)
			if err := command.ResolveRelative(op, c.spec.Name); err != nil {
				s.W.Error(err)
				return
			}
		}
		op.Owned = s.Input > 0 && !s.Deny && ownsInput(s.Input, op)
		if s.Task.Prepares() {
			res = sh.ProposeStaged(op, ex.tasks.bySession[s].prepared.staged, &s.W, ex.nowMS)
		} else if step.partialReply {
			res = proposeWithinRoom(ex, sh, op, &s.W)
		} else {
			res = sh.Propose(op, &s.W, ex.nowMS)
		}
		s.InputKept = s.InputKept || op.Kept
		if res&machine.Changed != 0 {
			s.LastWrite, s.LastShard = sh.Index(), sh.At
		}
		if res&machine.Lapsed != 0 {
			ex.node.Stats.Expired(1)
		}
	} else {
		res = ex.query(sh, op, s, &s.W)
		ex.remember(c)
	}
	out.res = res
}

// block parks a command whose op has found nothing. One that may not block gets the empty reply.
func (ex *Executor) block(c *call, op *machine.Op, blockMS int64) Outcome {
	if blockMS < 0 || c.s.Deny {
		op.Nothing(&c.s.W)
		return Done
	}
	if !ex.pressure.mayRegister(op.Args, 0) {
		c.s.W.Error(memwatch.ErrProcessFull)
		return Done
	}
	ex.parked.park(c.s, c.spec, c.shard, op, blockMS)
	return Parked
}

// query answers a read of s, and counts the keys that it found and missed.
func (ex *Executor) query(sh *shard.Shard, op *machine.Op, s *session.Session, w *resp.Writer) machine.Result {
	step := &opSteps[op.Kind]
	if s.Rights != nil && step.limited != nil {
		step.limited(&ex.permissions, sh, s, w)
		return 0
	}
	misses := ex.misses
	sh.Machine.NoTouch = s.NoTouch && !op.Kind.Has(machine.AlwaysTouches)
	if s.Rights != nil && step.tells != "" {
		sh.Machine.MayRead, sh.Machine.Reader = ex.permissions.readable(s, step.tells), s.Rights
	}
	res := sh.Query(op, w, ex.nowMS)
	sh.Machine.NoTouch, sh.Machine.MayRead, sh.Machine.Reader = false, nil, nil
	misses = ex.misses - misses
	keys := int64(1)
	switch {
	case step.noKey:
		return res
	case op.Key == nil: // op has several keys, in Args
		keys = int64(len(op.Args))
	}
	ex.node.Stats.KeyspaceMisses += misses
	ex.node.Stats.KeyspaceHits += keys - misses
	return res
}

// remember records the keys that a tracking client has read (CLIENT TRACKING).
func (ex *Executor) remember(c *call) {
	s, spec := c.s, c.spec
	if !s.Track.On() || spec.Flags&command.ReadOnly == 0 || !ex.node.Tracking.Wants(s) {
		return
	}
	keys, err := spec.KeysOf(c.args, c.keys[:0])
	c.keys = keys[:0]
	if err != nil {
		return
	}
	tracking := ex.node.Tracking
	tracking.Remember(s, keys)
	if tracking.Keys() > fewKeys && !ex.pressure.mayRegister(keys, fewKeys) {
		tracking.Shed()
	}
}

// RefuseLarge answers a request whose bytes were skipped. The request was either too large for the
// log (tooLarge), or the process had no memory for it.
func (ex *Executor) RefuseLarge(s *session.Session, tooLarge bool) {
	why := memwatch.ErrProcessFull
	if tooLarge {
		why = errTooLarge
	}
	before := s.W.Len()
	s.W.Start()
	s.Skipping, s.SkipNext = s.SkipNext, false
	ex.reject(s, nil, why)
	ex.answered(s, before, 0, false)
}

// LetGo drops the memory of the last command, because that memory refers to the client's input.
// Normally it is kept to save the next command an allocation.
func (ex *Executor) LetGo() { ex.call = call{shard: ex.call.shard} }
