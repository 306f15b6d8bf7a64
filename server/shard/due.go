package shard

import (
	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/streams"
)

// DueBudget bounds the entries that one call of StreamDue handles. Each takes a microsecond or
// less.
const DueBudget = 500

// Shedding asks a stream to delete spare data before its time.
type Shedding struct {
	DB            int
	Key           string
	FinishedBytes int64 // of the entries that KEEP has left
	HistoryBytes  int64 // of the history of TRACE
}

// StreamDue makes the changes that are due in the stream at key, for at most DueBudget entries.
// waiting has the group and consumer of blocked readers that are to count as seen. StreamDue
// reports whether more changes are due.
func (s *Shard) StreamDue(db int, key []byte, waiting [][]byte, outOfMemory bool, nowMS int64) (more bool) {
	return s.StreamDueWithin(db, key, waiting, outOfMemory, budget.TurnSteps, nowMS)
}

// StreamDueWithin is like StreamDue, but does about the given number of steps of work.
func (s *Shard) StreamDueWithin(db int, key []byte, waiting [][]byte, outOfMemory bool, steps int, nowMS int64) (more bool) {
	return s.streamDue(0, db, key, waiting, outOfMemory, steps, nowMS)
}

// StreamDueWithheld is like StreamDueWithin, but delayed entries on disk do not arrive.
func (s *Shard) StreamDueWithheld(db int, key []byte, waiting [][]byte, outOfMemory bool, steps int, nowMS int64) (more bool) {
	return s.streamDue(machine.DueWithheld, db, key, waiting, outOfMemory, steps, nowMS)
}

func (s *Shard) streamDue(flags machine.Flags, db int, key []byte, waiting [][]byte, outOfMemory bool, steps int, nowMS int64) (more bool) {
	if !s.mayExpire() {
		return false
	}
	if streams.PrepareDue(s.Machine, db, key) {
		s.Machine.Spend(budget.TurnSteps)
		return true
	}
	limit := min(streams.DueLimit(s.Machine, db, key, steps, nowMS), DueBudget)
	op := &s.own
	op.Reset()
	op.Kind, op.DB, op.Key, op.Args = machine.StreamDue, db, key, append(op.Args, waiting...)
	op.N[machine.DueLimit], op.N[machine.DueRejected], op.OutOfMemory = limit, s.Machine.Rejected(db, key), outOfMemory
	op.Flags = flags
	sheds := s.Shed != nil && s.Shed.DB == db && s.Shed.Key == string(key)
	if sheds {
		op.N[machine.DueShedFinished] = s.Shed.FinishedBytes
		op.N[machine.DueShedHistory] = s.Shed.HistoryBytes
	}
	s.Propose(op, nil, nowMS)
	if sheds { // an op that lacks a block does not get here, and sheds at its next attempt
		s.Shed = nil
	}
	due, ok := s.Machine.StreamDueMS(db, key)
	return ok && due <= nowMS
}

// BeginServing is called when this shard begins to carry out commands, after a start or after
// taking over from another leader.
func (s *Shard) BeginServing(nowMS int64) {
	s.Machine.ReviewHolds(true)
	s.ProposeParams(nowMS)
	if away := nowMS - max(s.Machine.LastMS(), s.pausedMS); away > 0 && s.mayAwait() {
		s.ProposeResumed(away, nowMS)
	}
}

// mayAwait is Machine.Awaits. After a pause it skips the search, which may visit every stream.
func (s *Shard) mayAwait() bool {
	if s.pausedMS == 0 {
		return s.Machine.Awaits()
	}
	_, timed := s.Machine.NextStreamDue()
	return timed || s.Machine.RollingOut() || len(s.Machine.Holds()) > 0
}

// ProposeResumed prolongs deliveries by the time in which they could not be acknowledged.
func (s *Shard) ProposeResumed(awayMS, nowMS int64) {
	s.own.Reset()
	s.own.Kind, s.own.N[machine.ResumedAwayMS] = machine.Resumed, awayMS
	s.Propose(&s.own, nil, nowMS)
}
