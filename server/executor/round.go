package executor

import (
	"math/bits"
	"slices"

	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// BeginTurn begins the turn of a connection. The caller holds the lock until the turn ends.
func (ex *Executor) BeginTurn() budget.Turn { return ex.meter.Begin() }

// FrameFull reports whether a loop should end its round, because the last command has made the open
// frame of its shard large.
func (ex *Executor) FrameFull() bool { return ex.call.shard.FrameFull() }

// RoundOver reports whether a loop should end its round early, because an open frame is large.
func (ex *Executor) RoundOver() bool { return slices.ContainsFunc(ex.shards, (*shard.Shard).RoundOver) }

// Ahead reports whether a loop must keep the lock between two parts of its round. In a cluster,
// other goroutines that take the lock expect that all changes have been appended. Also, the same
// loop must confirm the reads of this round while this node is still leader in the same term.
// EndRound could not check that later. Ending the round, instead of keeping the lock, would split
// the round into several log entries.
func (ex *Executor) Ahead() bool { return slices.ContainsFunc(ex.shards, (*shard.Shard).Unconfirmed) }

// WillSync reports whether the end of the round syncs the log. A sync costs the same for any number
// of commands.
func (ex *Executor) WillSync() bool { return !ex.replicated && ex.shards[0].WillSync() }

// EndRound ends a loop's round, under the lock. It writes one frame for all ops that a shard was
// given since the last round, whichever loop executed them. The replies that the loop has gathered
// since its last EndRound may leave when index is settled. If doubt is true they must not leave,
// because they report or depend on ops that may be lost. seen points to the loop's count of log
// failures, initially zero. The count lets the loop also notice a failure in another loop's round.
//
// With several shards index is 0, which is right for replies that depend on no shard. Seal finds
// the indexes for all other replies.
func (ex *Executor) EndRound(seen *int) (index uint64, doubt bool) {
	if !ex.several() {
		index, doubt = ex.shards[0].EndRound(seen)
		ex.seal(index)
		return index, doubt
	}
	for _, sh := range ex.shards {
		sh.EndRound(seen) // in a cluster a round is never in doubt at this point
	}
	ex.seal(0)
	return 0, false
}

// ownRound runs f as a round of the server itself, and returns the log positions that must settle
// for its changes. seen is passed to EndRound. The caller holds the lock.
func (ex *Executor) ownRound(seen *int, f func()) []Wait {
	ex.InRound(true)
	defer ex.InRound(false)
	defer ex.abortAtPanic()
	ex.BeginBatch()
	ex.author = nil
	f()
	ex.serveReady()
	ex.node.Tracking.Flush()
	ex.ticks.stir()
	ex.EndBatch()
	index, _ := ex.EndRound(seen)
	ex.keepMessages(index)
	return ex.Waits(index)
}

// awaitFate waits until the fate of changes is known, and returns it. If stop is closed first, it
// returns shard.ErrUnknown. The caller does not hold the lock.
func (ex *Executor) awaitFate(waits []Wait, stop <-chan struct{}) error {
	for {
		more := ex.settled.next()
		if known, fate := Combine(ex.Settled, waits, true); known {
			return fate
		}
		select {
		case <-more:
		case <-stop:
			return shard.ErrUnknown
		}
	}
}

// Settled reports whether the fate of replies that wait for w is known. With a nil fate they may
// leave; otherwise each of them is replaced by that error. It is safe without the lock.
func (ex *Executor) Settled(w Wait) (settled bool, fate error) {
	return (*ex.settling.Load())[w.Shard].Settled(w.Index)
}

// Wait is a position in the journal of one shard. A reply is held until the fate of that position
// is known.
type Wait struct {
	Shard int // place of the shard in the Topology
	Index uint64
}

// Waits returns the waits of a reply that depends on everything the last round saw. index is the
// result of EndRound. The caller holds the lock.
func (ex *Executor) Waits(index uint64) (waits []Wait) {
	if !ex.several() {
		return []Wait{{Index: index}}
	}
	for _, sh := range ex.shards {
		if due := sh.Due(); due > 0 {
			waits = append(waits, Wait{sh.At, due})
		}
	}
	return waits
}

// Seal records the log indexes that must settle before the last round's output to s may be sent.
// The output can then be taken later. index is the result of EndRound. The caller holds the lock.
func (ex *Executor) Seal(s *session.Session, index uint64) {
	s.SealShared(index)
	s.ReplySpans = ex.SealSpans(s.ReplySpans, s.W.Len(), s.Answers, index)
}

// SealSpans does what Seal does for output that was already taken from the session. size is its
// length in bytes, and answers its number of replies. It returns the completed spans.
func (ex *Executor) SealSpans(spans []session.ReplySpan, size, answers int, index uint64) []session.ReplySpan {
	if !ex.several() {
		end := 0
		for i := range spans {
			answers, end = answers-spans[i].Answers, spans[i].End
			if !spans[i].Known {
				spans[i].Known, spans[i].Index = true, index
			}
		}
		if size > end {
			spans = append(spans, session.ReplySpan{End: size, Answers: answers, Shards: 1, Known: true, Index: index})
		}
		return spans
	}
	for i := range spans {
		r := &spans[i]
		if r.Known {
			continue
		}
		r.Known = true
		for left, first := r.Shards, true; left != 0; left, first = left&(left-1), false {
			if due := ex.shards[bits.TrailingZeros64(left)].Due(); first {
				r.Index = due
			} else {
				r.More = append(r.More, due)
			}
		}
	}
	return spans
}

// WaitsOf returns the waits of a sealed span.
func WaitsOf(r *session.ReplySpan) (waits []Wait) {
	index := r.Index
	for left, i := r.Shards, 0; left != 0; left, i = left&(left-1), i+1 {
		if i > 0 {
			index = r.More[i-1]
		}
		waits = append(waits, Wait{bits.TrailingZeros64(left), index})
	}
	if r.Since > 0 {
		waits = append(waits, Wait{waits[0].Shard, r.Since})
	}
	return waits
}

// outbox holds the output of a round, apart from the replies to the loop's own clients.
type outbox struct {
	inRound  bool      // the lock is held for a round
	foreign  []Sealed  // outputs of other loops that the round has written to
	messages []Message // messages published by Clients, see TakeMessages
}

// Message holds messages that clients published in a round. They are sent to other nodes when the
// round is committed, because a subscriber that gets a message may look for the changes that
// preceded it.
type Message struct {
	Waits []Wait
	Bytes []byte
}

// TakeMessages returns the messages that were published in the round that ended with index, and in
// earlier rounds of Clients. The caller holds the lock.
func (ex *Executor) TakeMessages(index uint64) []Message {
	if b := ex.node.TakeOutbox(); b != nil {
		ex.outbox.messages = append(ex.outbox.messages, Message{ex.Waits(index), b})
	}
	list := ex.outbox.messages
	ex.outbox.messages = nil
	return list
}

// keepMessages leaves the messages of a Client's round to the next round of a loop.
func (ex *Executor) keepMessages(index uint64) {
	if ex.outbox.messages = ex.TakeMessages(index); len(ex.outbox.messages) > 0 {
		ex.options.Sooner()
	}
}

// Sealed is an output that belongs to one loop and was written to by another loop.
type Sealed interface {
	// Seal is called with the result of EndRound when the writing loop's round is over. The owner
	// then calls Executor.Seal.
	Seal(index uint64)
}

// InRound notes whether the lock is held for a round, of a loop or of a Client. Outside of rounds,
// goroutines write only output that is already settled.
func (ex *Executor) InRound(yes bool) { ex.outbox.inRound = yes }

// Foreign notes that the round under way has written to another loop's output. In a cluster, the
// log index that this output waits for is known when this round ends, not when the other loop looks
// at it. Foreign reports whether to.Seal will be called at the end of the round. One call of
// Foreign per round is enough. The caller holds the lock.
func (ex *Executor) Foreign(to Sealed) bool {
	if !ex.outbox.inRound || !ex.replicated {
		return false
	}
	ex.outbox.foreign = append(ex.outbox.foreign, to)
	return true
}

// seal calls Seal for the outputs of other loops at the end of a round.
func (ex *Executor) seal(index uint64) {
	for _, to := range ex.outbox.foreign {
		to.Seal(index)
	}
	clear(ex.outbox.foreign)
	ex.outbox.foreign = ex.outbox.foreign[:0]
}

// Replicated reports whether the node is part of a cluster.
func (ex *Executor) Replicated() bool { return ex.replicated }

// Combine returns the fate of replies that depend on several shards; settled is Executor.Settled.
// The combined fate is known once the fate of every wait is known. If these fates differ and the
// command may have changed something, the outcome is in doubt.
func Combine(settled func(Wait) (bool, error), waits []Wait, changes bool) (known bool, fate error) {
	for i, w := range waits {
		known, err := settled(w)
		switch {
		case !known:
			return false, nil
		case i > 0 && changes && err != fate:
			fate = shard.ErrUnknown
		case fate == nil:
			fate = err
		}
	}
	return true, fate
}
