package executor

import (
	"context"
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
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

// waitPieces is the waitKind of a command that has pieces left to run.
const waitPieces = waitAction + 1

const (
	turnTime   = time.Millisecond // how long a tick works on pieces
	turnPieces = 16               // how many pieces a tick carries out at most
	// stalledFor is the pause after a tick in which no piece could run, because writes are paused
	// or too many writes wait to be replicated.
	stalledFor = 10 * time.Millisecond
)

// errNotBegun answers a command that became impossible before its first piece.
const errNotBegun resp.Error = "TRYAGAIN changes had to be refused before this was carried out: nothing was done"

// errCutOff answers a command that became impossible after its first piece. The client has to check
// what was done, as after any other INDOUBT.
const errCutOff resp.Error = "INDOUBT this was being carried out in pieces when changes had to be refused: a part of it may have been done"

// partly is the state of a command in pieces.
type partly struct {
	*machine.Pieces
	across []*shard.Shard // shards that the command visits after the current shard
	seen   uint64         // has the Bit of each shard that the command uses
	since  uint64         // index of the command's first change in a group's journal; 0: none
	last   uint64         // index of the command's last change in the group's journal
	took   time.Duration
	entry  session.SlowEntry // entry of the command for the slow log
	aside  bool              // the next piece waits for work that runs without the lock
}

// whole reports whether a command must not be divided.
func (ex *Executor) whole(c *call) bool { return ex.inExec || c.s.Deny || c.shard.ShortOfRoom() }

func newPieces(c *call, p *machine.Pieces, across []*shard.Shard) *waiter {
	return &waiter{s: c.s, spec: c.spec, kind: waitPieces, shard: c.shard, part: &partly{Pieces: p, across: across, seen: c.seen | c.shard.Bit()}}
}

// runPieces carries out the first piece of a command. If that was the only piece, the command is
// done; otherwise its client is parked.
func (ex *Executor) runPieces(c *call, p *machine.Pieces, blockMS int64, across ...*shard.Shard) Outcome {
	s, w := c.s, newPieces(c, p, across)
	if p.HasDraft() {
		p.Keep()
	}
	more := ex.piece(w)
	ex.remember(c)
	if !more {
		return ex.orWait(c, p.Answer(&s.W), p.Whole(), blockMS)
	}
	if !p.HasDraft() {
		p.Keep()
	}
	w.blockMS, w.part.entry = blockMS, session.NewSlowEntry(ex.node, s, c.spec.Redacted(c.args, nil))
	ex.parkWait(w, 0)
	ex.parked.turns = append(ex.parked.turns, w)
	ex.options.Sooner()
	return Parked
}

// piece carries out the next piece of a command, and reports whether there may be another.
func (ex *Executor) piece(w *waiter) (more bool) {
	p := w.part
	if p.HasDraft() && ex.sourcesBehind(w.shard, p.Whole()) {
		return true
	}
	if work := p.Aside(w.shard.Machine, ex.nowMS); work != nil {
		ex.workAside(w, work)
		return true
	}
	op := p.Next(w.shard.Machine, ex.nowMS)
	for op == nil {
		if len(p.across) == 0 {
			return false
		}
		w.shard, p.across = p.across[0], p.across[1:]
		p.Restart()
		op = p.Next(w.shard.Machine, ex.nowMS)
	}
	sh, out := w.shard, resp.Writer{RESP3: w.s.W.RESP3, Piece: 1}
	if sh.Machine.AnyExpired(op.DB, ex.nowMS) {
		ex.expireKey(sh, op.DB, op.Key)
		ex.expireOf(sh, op)
	}
	var res machine.Result
	if err := ex.refusePiece(w, op); err != nil {
		out.Error(err)
		res = machine.Refused
	} else if op.Kind.Writes() {
		if res = ex.propose(sh, op, &out); res&machine.Changed != 0 && ex.replicated {
			if p.last = sh.Index(); p.since == 0 {
				p.since = p.last
			}
		}
	} else {
		res = ex.query(sh, op, w.s, &out)
	}
	p.Took(sh.Machine, &out, res)
	return !p.Over() || len(p.across) > 0
}

// refusePiece checks a piece again, because a condition that held when its command arrived may have
// changed.
func (ex *Executor) refusePiece(w *waiter, op *machine.Op) error {
	if op.Kind == machine.Restore {
		if err := ex.departures.Refuses(op.DB, string(op.Key)); err != nil {
			return err
		}
		op.AtMS = w.shard.Stamp(op.Kind, ex.nowMS)
		return command.ResolveRelative(op, w.spec.Name)
	}
	if op.Kind == machine.XRedrive {
		return ex.permitTargets(w.s, w.spec, w.shard, op)
	}
	return nil
}

// workAside runs work without the lock. The command continues in the first tick after that. If
// there are too many actions already, that tick tries again.
func (ex *Executor) workAside(w *waiter, work func(stopped *atomic.Bool)) {
	if !ex.workers.HasRoom(1) {
		return
	}
	ctx, cancel := context.WithCancel(ex.workers.Context())
	stopped := &atomic.Bool{}
	context.AfterFunc(ctx, func() { stopped.Store(true) })
	w.cancel, w.part.aside = cancel, true
	ex.workers.Occupy(func() {
		ex.giveWay(func() { work(stopped) })
		ex.Lock()
		defer ex.Unlock()
		ex.workers.Vacate()
		w.part.aside, ex.parked.stalled = false, false
		ex.options.Sooner()
	})
}

// tickPieces carries out some of the pieces that wait.
func (ex *Executor) tickPieces() {
	turns := &ex.parked.turns
	if len(*turns) == 0 || ex.stopping {
		return
	}
	ex.EndBatch() // the time of earlier commands does not count for the pieces
	author, spent, stalled := ex.author, time.Duration(0), 0
	for n := 0; n < turnPieces && spent < turnTime && stalled < len(*turns); {
		w := (*turns)[0]
		last := len(*turns) - 1
		copy(*turns, (*turns)[1:])
		(*turns)[last] = w
		if w.heapPos >= 0 { // else its client has gone
			ready, err := ex.mayGoOn(w)
			if err == nil && !ready {
				stalled++
				continue
			}
			ex.author = w.s
			stalled, n = 0, n+1
			more := err == nil && ex.piece(w)
			took := ex.advance()
			w.part.took, spent = w.part.took+took, spent+took
			if more {
				w.s.ParkedBytes = w.part.SizeBytes()
				continue
			}
			ex.endPieces(w, err)
		}
		(*turns)[last] = nil // drop the reference
		*turns = (*turns)[:last]
	}
	ex.parked.stalled = stalled > 0
	ex.author = author
}

// mayGoOn reports whether a command in pieces may continue now. It returns an error if the command
// can never continue.
func (ex *Executor) mayGoOn(w *waiter) (ready bool, err error) {
	if w.part.aside || w.part.HasDraft() && !ex.workers.HasRoom(1) || ex.mustPause(w.s, w.spec) {
		return false, nil
	}
	if !w.part.Whole().Kind.Writes() {
		return true, nil
	}
	if w.shard.Machine.Follows() {
		return false, errCutOff
	}
	switch err = w.shard.Writable(); {
	case err == nil, w.spec.Frees && w.shard.HasLastRoom():
		return ex.inStep(w), nil
	case w.shard.Overloaded():
		return false, nil
	}
	return false, errCutOff
}

// inStep reports whether the changes that a command in pieces made in earlier rounds are committed.
// If the command did not wait for that, its changes would pile up in one log entry, which a
// follower would have to apply at once.
func (ex *Executor) inStep(w *waiter) bool {
	last, sh := w.part.last, w.shard
	if last == 0 || last == sh.Index() && sh.FrameBytes() > 0 {
		return true
	}
	known, _ := sh.Settled(last)
	return known
}

// endPieces answers a command in pieces, with err if it was cut off.
func (ex *Executor) endPieces(w *waiter, err error) {
	s, p := w.s, w.part
	for left := p.seen; left != 0; left &= left - 1 {
		ex.shards[bits.TrailingZeros64(left)].Show()
	}
	length, failed := s.W.Len(), s.W.Failed
	s.W.Start()
	if err == errCutOff && !p.Begun() {
		err = errNotBegun
	}
	if err != nil {
		s.W.Error(err)
	} else if p.Answer(&s.W)&machine.Empty != 0 {
		if w.blockMS >= 0 {
			ex.forget(w)
			ex.park(s, w.spec, w.shard, p.Whole(), w.blockMS)
			return
		}
		s.W.NullArray()
	}
	ex.EndBatch()
	answers := s.Answers
	if ex.served(w, length, failed); p.since > 0 && s.Answers > answers {
		s.NoteSince(p.seen, p.since)
	}
	if ex.charge(p.took); ex.slow(w.spec, p.took) {
		ex.node.Slowlog.Add(ex.node, p.entry, p.took, ex.nowMS)
	}
}

// cutPieces ends the commands in pieces on a shard that this node no longer leads, because the
// changes that they have seen or made may be undone.
func (ex *Executor) cutPieces(sh *shard.Shard) {
	for _, w := range ex.parked.turns {
		if w.heapPos >= 0 && w.part.seen&sh.Bit() != 0 {
			ex.endPieces(w, errCutOff)
		}
	}
}

// nextPieces returns the time until a tick should continue with the pieces, at most wait.
func (ex *Executor) nextPieces(wait time.Duration) time.Duration {
	switch {
	case len(ex.parked.turns) == 0 || ex.stopping:
		return wait
	case ex.parked.stalled:
		return min(wait, stalledFor)
	}
	return 0
}
