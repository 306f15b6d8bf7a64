package executor

import (
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/coldread"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
)

// runOpOnDisk is the end of runOp for an op that may read bundles.
func (ex *Executor) runOpOnDisk(c *call, blockMS int64) Outcome {
	s, sh, op, j := c.s, c.shard, &c.op, ex.disk.shared
	if !ex.inExec {
		j = ex.jobOf(s)
	}
	j.Down = readsDown(op)
	step, gaps := opOutcome{small: j.Full()}, len(s.W.Gaps)
	err := ex.attemptOp(j, sh, s, op, func() {
		if ex.applyOp(c, &step); op.Kind.Has(machine.SetsOptions) && step.res&machine.Changed != 0 {
			// The warnings for the log begin the counts of fields.
			streams.NewWarnings(sh.Machine, op)
		}
	})
	switch {
	case err == coldread.ErrNotLoaded:
		ex.askForIDs(j, sh, op)
		ex.tasks.unpark(ex.loadFor(s, c.spec, j), session.TaskPrepares) // the op may have taken a part of its draft
		return Again
	case err != nil:
		s.W.Error(coldread.Reply(err, sh.Machine, op.DB, op.Key))
		return Done
	case step.aside != nil:
		return ex.answerAside(c, asideOnDisk(j, sh.Machine, op, step.aside))
	case !ex.inExec:
		ex.disk.endJob(j, s, gaps)
	}
	return ex.endOp(c, &step, blockMS)
}

func readsDown(op *machine.Op) bool {
	return op.Kind == machine.XRange && op.Flags&machine.RangeReverse != 0 || op.Kind == machine.XSearch
}

// asideOnDisk lets an answer aside wait for the disk, and answer DAMAGED.
func asideOnDisk(j *coldread.Job, m *machine.Machine, op *machine.Op, find func() func(*resp.Writer)) func() func(*resp.Writer) {
	db, key := op.DB, slices.Clone(op.Key)
	return func() (answer func(*resp.Writer)) {
		if err := j.Aside(func() { answer = find() }); err != nil {
			return func(w *resp.Writer) { w.Error(coldread.Reply(err, m, db, key)) }
		}
		return answer
	}
}

// pieceOnDisk is applyPiece for a command that may read bundles.
func (ex *Executor) pieceOnDisk(p *partly) (more bool) {
	if p.load.job == nil {
		p.load.job = ex.disk.newJob()
		p.load.job.Down = readsDown(p.Whole())
	}
	j := p.load.job
	if j.Full() && p.Size > 1 {
		p.Size = max(p.Size/4, 1)
		j.Forget()
	}
	undo, sh, across, since, last := p.Checkpoint(), p.shard, p.across, p.since, p.last
	err := ex.attempt(j, sh, p.s, func() { more = ex.applyPiece(p) })
	if err == nil {
		if more {
			j.Forget()
		}
		if more && p.task != nil {
			ex.tasks.unpark(p.task, session.TaskLoads)
		}
		return more
	}
	if p.shard.Machine.Aborted(); err == coldread.ErrNotLoaded {
		ex.askForIDs(j, p.shard, &p.Piece)
	} else if p.N == 0 || p.Whole().Kind != machine.XReadGroup { // delivered entries must reach the client
		p.damage = coldread.Reply(err, p.shard.Machine, p.Whole().DB, p.Whole().Key)
		if p.N > 0 && p.Whole().Kind.Writes() {
			p.damage += "; the command was carried out in pieces, and those before are done"
		}
	}
	undo()
	p.shard, p.across, p.since, p.last = sh, across, since, last
	if err != coldread.ErrNotLoaded {
		return false
	}
	if !p.Begun() { // this may be the only piece
		ex.tasks.park(p.s, p.spec, session.TaskRuns|session.TaskLoads)
	}
	ex.startLoad(&p.load, func() {
		ex.turns.stalled = false
		ex.options.Sooner()
	})
	return true
}

// answerPieces writes the reply of a command whose last piece is done.
func (ex *Executor) answerPieces(p *partly) (res machine.Result) {
	j, w := p.load.job, &p.s.W
	switch {
	case j == nil:
		return p.Answer(w)
	case p.damage != "":
		return machine.Refuse(w, p.damage)
	}
	gaps, piece := len(w.Gaps), w.Piece
	answer := func() { res = p.Answer(w) }
	j.Stalls = piece == 0
	err := ex.attempt(j, p.shard, p.s, answer)
	if err == coldread.ErrNotLoaded { // a search has found entries long ago: put off all of them
		j.Forget()
		w.Piece, j.Stalls = 1, true
		err = ex.attempt(j, p.shard, p.s, answer)
		w.Piece = piece
	}
	if err != nil {
		return machine.Refuse(w, coldread.Reply(err, p.shard.Machine, p.Whole().DB, p.Whole().Key))
	}
	ex.disk.endJob(j, p.s, gaps)
	return res
}
