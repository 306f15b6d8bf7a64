package executor

import (
	"context"
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// A long command is carried out in pieces, and other commands run in between: XREADGROUP over a
// long backlog, XACK of a million ids, KEYS. machine.Pieces says which commands are divided, and
// how. The client is parked meanwhile. Each tick carries out some pieces, taking all such commands
// in turn.
//
// A STORE command with very many members has one piece only. Its result is built before that piece
// runs, without the lock, see machine.Draft.
//
// Commands are not divided in transactions and scripts, nor while the disk is full. On a full disk,
// the size of each command is checked against the room that is left.

const (
	// A piece is charged the steps that it reports or the steps that fit into its duration, but at
	// least minPieceSteps.
	stepTime      = time.Millisecond / budget.TurnSteps
	minPieceSteps = budget.TurnSteps / 16
	// stalledFor is the pause after a tick in which no piece could run, because writes are paused
	// or too many writes wait to be replicated.
	stalledFor = 10 * time.Millisecond
)

// errNotBegun answers a command that became impossible before its first piece.
const errNotBegun resp.Error = "TRYAGAIN changes had to be refused before this was carried out: nothing was done"

// errCutOff answers a command that became impossible after its first piece. The client has to check
// what was done, as after any other INDOUBT.
const errCutOff resp.Error = "INDOUBT this was being carried out in pieces when changes had to be refused: a part of it may have been done"

// piecewise is the state of a command that runs in pieces.
type piecewise struct {
	*machine.Pieces
	s       *session.Session
	spec    *command.Spec
	task    *task // nil during the first piece
	blockMS int64 // how long to wait if no data is found, see command.Spec.Parse

	shard  *shard.Shard   // shard of the next piece
	across []*shard.Shard // shards that the command visits after the current shard
	since  uint64         // index of the command's first change in a group's journal; 0: none
	last   uint64         // index of the command's last change in the group's journal
	atOnce bool           // all pieces run in one step
	load   load
	damage resp.Error // the reply, if a bundle cannot be read
	took   time.Duration
	entry  session.SlowEntry // entry of the command for the slow log
}

// pieceScheduler is the round-robin queue of the commands that run in pieces.
type pieceScheduler struct {
	list    []*piecewise // the next one first; the tasks of some may have ended
	stalled bool         // no command could continue in the last tick
	sooner  func()       // see Options.Sooner
}

// wake makes the next tick come at once, because a command can continue.
func (t *pieceScheduler) wake() {
	t.stalled = false
	t.sooner()
}

// whole reports whether a command must not be divided.
func (ex *Executor) whole(c *call) bool { return ex.inExec || c.s.Deny || c.shard.ShortOfRoom() }

func newPieces(c *call, p *machine.Pieces, across []*shard.Shard) *piecewise {
	return &piecewise{Pieces: p, s: c.s, spec: c.spec, shard: c.shard, across: across}
}

// runPieces carries out the first piece of a command. If that was the only piece, the command is
// done; otherwise its client is parked.
func (ex *Executor) runPieces(c *call, pieces *machine.Pieces, blockMS int64, across ...*shard.Shard) Outcome {
	if ex.splits.delaysLongCommand(c, c.seen) {
		return Again
	}
	s, p := c.s, newPieces(c, pieces, across)
	if p.HasDraft() {
		p.Keep()
	}
	more := ex.piece(p)
	ex.remember(c)
	if !more {
		if ex.disk.answerPieces(p)&machine.Empty == 0 {
			return Done
		}
		return ex.block(c, p.Whole(), blockMS)
	}
	if !p.HasDraft() {
		p.Keep()
	}
	p.blockMS, p.entry = blockMS, session.NewSlowEntry(ex.node, s, c.spec.Redacted(c.args, nil))
	p.task = ex.tasks.park(s, c.spec, session.TaskRuns)
	p.task.seen = c.seen | c.shard.Bit()
	ex.pressure.reserveResult(c, p.Whole().Kind)
	ex.turns.list = append(ex.turns.list, p)
	ex.options.Sooner()
	return Parked
}

// piece carries out the next piece of a command, and reports whether there may be another.
func (ex *Executor) piece(p *piecewise) (more bool) {
	if p.HasDraft() && ex.expiry.sourcesBehind(p.shard, p.Whole()) || ex.timed.entriesBehind(p.shard, p.Whole()) {
		return true
	}
	if work := p.Aside(p.shard.Machine, ex.nowMS); work != nil {
		ex.workAside(p, work)
		return true
	}
	if p.load.job != nil || p.Whole().Kind.ReadsEntries() && !p.HasDraft() && !p.atOnce && ex.disk.anyBundles() {
		return ex.disk.runPiece(p, ex.applyPiece)
	}
	return ex.applyPiece(p)
}

// applyPiece is the part of piece that can be undone.
func (ex *Executor) applyPiece(p *piecewise) (more bool) {
	op := p.Next(p.shard.Machine, ex.nowMS)
	for op == nil {
		if len(p.across) == 0 {
			return false
		}
		p.shard, p.across = p.across[0], p.across[1:]
		p.Restart()
		op = p.Next(p.shard.Machine, ex.nowMS)
	}
	sh, out := p.shard, resp.Writer{RESP3: p.s.W.RESP3, Piece: 1}
	if p.N == 0 && p.load.job == nil && op.Kind.Has(machine.ReadsStreams) { // a short reply needs no image
		out.Piece = max(p.s.W.Piece, 1)
	}
	if sh.Machine.AnyExpired(op.DB, ex.nowMS) {
		ex.expiry.expireKey(sh, op.DB, op.Key)
		ex.expiry.expireOf(sh, op)
	}
	var res machine.Result
	if err := ex.refusePiece(p, op); err != nil {
		out.Error(err)
		res = machine.Refused
	} else if op.Kind.Writes() {
		if res = proposeWithinRoom(ex, sh, op, &out); res&machine.Changed != 0 && ex.replicated {
			p.last = sh.Index()
			if p.since == 0 {
				p.since = p.last
			}
		}
	} else {
		res = ex.query(sh, op, p.s, &out)
	}
	p.Took(sh.Machine, &out, res)
	return !p.Over() || len(p.across) > 0
}

// refusePiece returns an error if a piece may not be carried out any more.
func (ex *Executor) refusePiece(p *piecewise, op *machine.Op) error {
	if check := opSteps[op.Kind].beforePiece; check != nil {
		return check(ex, p, op)
	}
	return nil
}

// workAside runs work without the lock. The command continues in the first tick after that. If the
// workers have no room, that tick tries again.
func (ex *Executor) workAside(p *piecewise, work func(stopped *atomic.Bool)) {
	if !ex.workers.HasRoom(1) {
		return
	}
	t := ex.tasks.park(p.s, p.spec, session.TaskRuns) // p.task is not set during the first piece
	ex.tasks.start(t, func(ctx context.Context) {
		stopped := &atomic.Bool{}
		context.AfterFunc(ctx, func() { stopped.Store(true) })
		ex.giveWay(func() { work(stopped) })
	}, func(bool) { ex.turns.wake() })
}

// tickPieces carries out some of the pieces that wait.
func (ex *Executor) tickPieces() {
	turns := &ex.turns.list
	if len(*turns) == 0 || ex.stopping {
		return
	}
	ex.EndBatch() // the time of earlier commands does not count for the pieces
	author, stalled := ex.author, 0
	for turn := ex.meter.Begin(); !turn.Over() && stalled < len(*turns); {
		p := (*turns)[0]
		last := len(*turns) - 1
		copy(*turns, (*turns)[1:])
		(*turns)[last] = p
		if !p.task.ended { // else its client has gone
			ready, err := ex.mayGoOn(p)
			if err == nil && !ready {
				stalled++
				continue
			}
			ex.author = p.s
			stalled = 0
			left := turn.Left()
			more := err == nil && ex.piece(p)
			took := ex.advance()
			p.took += took
			reported := left - turn.Left()
			ex.meter.Spend(max(reported, int(took/stepTime), minPieceSteps) - reported)
			if more {
				p.s.ParkedBytes = p.SizeBytes()
				continue
			}
			ex.endPieces(p, err)
		}
		(*turns)[last] = nil // drop the reference
		*turns = (*turns)[:last]
	}
	ex.turns.stalled = stalled > 0
	ex.author = author
}

// mayGoOn reports whether a command in pieces may continue now. It returns an error if the command
// can never continue.
func (ex *Executor) mayGoOn(p *piecewise) (ready bool, err error) {
	if p.task.busy || p.load.busy || p.HasDraft() && !ex.workers.HasRoom(1) || ex.mustPause(p.s, p.spec) {
		return false, nil
	}
	if !p.Whole().Kind.Writes() {
		return true, nil
	}
	if p.shard.Machine.Follows() {
		return false, errCutOff
	}
	switch err = p.shard.Writable(); {
	case err == nil, passesFullLog(p.spec, p.shard):
		return ex.inStep(p) && !ex.pressure.delaysPiece(p.spec), nil
	case p.shard.Overloaded():
		return false, nil
	}
	return false, errCutOff
}

// inStep reports whether the changes that a command in pieces made in earlier rounds are committed.
// If the command did not wait for that, its changes would pile up in one log entry, which a
// follower would have to apply at once.
func (ex *Executor) inStep(p *piecewise) bool {
	last, sh := p.last, p.shard
	if last == 0 || last == sh.Index() && sh.FrameBytes() > 0 {
		return true
	}
	known, _ := sh.Settled(last)
	return known
}

// endPieces answers a command in pieces, with err if it was cut off.
func (ex *Executor) endPieces(p *piecewise, err error) {
	s := p.s
	for left := p.task.seen; left != 0; left &= left - 1 {
		ex.shards[bits.TrailingZeros64(left)].Show()
	}
	length, failed := s.W.Len(), s.W.Failed
	s.W.Start()
	if err == errCutOff && !p.Begun() {
		err = errNotBegun
	}
	if err != nil {
		s.W.Error(err)
	} else if ex.disk.answerPieces(p)&machine.Empty != 0 {
		if p.blockMS >= 0 {
			ex.tasks.end(s)
			ex.parked.park(s, p.spec, p.shard, p.Whole(), p.blockMS)
			return
		}
		s.W.NullArray()
	}
	ex.EndBatch()
	answers := s.Answers
	ex.answerTask(p.task, length, failed)
	if p.since > 0 && s.Answers > answers {
		s.NoteSince(p.task.seen, p.since)
	}
	ex.timing.charge(p.took)
	if ex.timing.slow(p.spec, p.took) {
		ex.node.Slowlog.Add(ex.node, p.entry, p.took, ex.nowMS)
	}
}

// nextPieces returns the time until a tick should continue with the pieces, at most wait.
func (ex *Executor) nextPieces(wait time.Duration) time.Duration {
	switch {
	case len(ex.turns.list) == 0 || ex.stopping:
		return wait
	case ex.turns.stalled:
		return min(wait, stalledFor)
	}
	return 0
}
