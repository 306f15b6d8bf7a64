package executor

import (
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/coldread"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/server/session"
)

// runOp attempts apply, which runs the op of c and fills out. It reports whether the command has
// to wait for a block. If a block is damaged, it writes the error and leaves out empty.
func (d *diskReads) runOp(c *call, out *opOutcome, apply func()) (waits bool) {
	s, sh, op, j := c.s, c.shard, &c.op, d.shared
	if !d.clock.inExec {
		j = d.jobOf(s)
	}
	j.Down, out.small = readsInReverse(op), j.Full()
	gaps := len(s.W.Gaps)
	err := d.attemptOp(j, sh, s, op, func() {
		apply()
		if op.Kind.Has(machine.SetsOptions) && out.res&machine.Changed != 0 {
			// NewWarnings starts the field counts, which reads entries, so it runs inside the
			// attempt.
			streams.NewWarnings(sh.Machine, op)
		}
	})
	switch {
	case err == coldread.ErrNotLoaded:
		d.requestIDs(j, sh, op)
		d.tasks.unpark(d.loadFor(s, c.spec, j), session.TaskPrepares) // the op may have taken a part of its draft
		return true
	case err != nil:
		s.W.Error(coldread.Reply(err, sh.Machine, op.DB, op.Key))
		*out = opOutcome{}
	case out.aside != nil:
		out.aside = asideOnDisk(j, sh.Machine, op, out.aside)
	case !d.clock.inExec:
		d.endJob(j, s, gaps)
	}
	return false
}

func readsInReverse(op *machine.Op) bool {
	reverse := opSteps[op.Kind].reverse
	return reverse != nil && reverse(op)
}

// asideOnDisk wraps a query that is answered without the lock, so that it may wait for the disk. If
// a block is damaged, the reply is DAMAGED.
func asideOnDisk(j *coldread.Job, m *machine.Machine, op *machine.Op, find func() func(*resp.Writer)) func() func(*resp.Writer) {
	db, key := op.DB, slices.Clone(op.Key)
	return func() (answer func(*resp.Writer)) {
		if err := j.Aside(func() { answer = find() }); err != nil {
			return func(w *resp.Writer) { w.Error(coldread.Reply(err, m, db, key)) }
		}
		return answer
	}
}

// runPiece attempts apply, which runs the next piece of p. It reports whether there may be another.
func (d *diskReads) runPiece(p *piecewise, apply func(*piecewise) bool) (more bool) {
	if p.load.job == nil {
		p.load.job = d.newJob()
		p.load.job.Down = readsInReverse(p.Whole())
	}
	j := p.load.job
	if j.Full() && p.Size > 1 {
		p.Size = max(p.Size/4, 1)
		j.Forget()
	}
	undo, sh, across, since, last := p.Checkpoint(), p.shard, p.across, p.since, p.last
	err := d.attempt(j, sh, p.s, func() { more = apply(p) })
	if err == nil {
		if more {
			j.Forget()
		}
		if more && p.task != nil {
			d.tasks.unpark(p.task, session.TaskLoads)
		}
		return more
	}
	p.shard.Machine.Aborted()
	if err == coldread.ErrNotLoaded {
		d.requestIDs(j, p.shard, &p.Piece)
	} else if p.N == 0 || !opSteps[p.Whole().Kind].partialReply {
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
		d.tasks.park(p.s, p.spec, session.TaskRuns|session.TaskLoads)
	}
	d.startLoad(&p.load, d.turns.wake)
	return true
}

// answerPieces writes the reply of a command whose last piece is done.
func (d *diskReads) answerPieces(p *piecewise) (res machine.Result) {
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
	err := d.attempt(j, p.shard, p.s, answer)
	// The entries that a search found may have left the cache since. Defer reading all of them
	// until the reply is sent.
	if err == coldread.ErrNotLoaded {
		j.Forget()
		w.Piece, j.Stalls = 1, true
		err = d.attempt(j, p.shard, p.s, answer)
		w.Piece = piece
	}
	if err != nil {
		return machine.Refuse(w, coldread.Reply(err, p.shard.Machine, p.Whole().DB, p.Whole().Key))
	}
	d.endJob(j, p.s, gaps)
	return res
}
