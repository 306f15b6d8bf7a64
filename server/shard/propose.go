package shard

import (
	"errors"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/pages"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

const (
	// fullFrame is the size of the open frame at which a round should end, because waiting longer
	// gains nothing.
	fullFrame = 1 << 20
	// fullEntry is the size of the open frame at which a round should end in a cluster. Carrying
	// out this many bytes of ops takes about as long as the fixed cost of a log entry. So the next
	// entry is filled while this one is on its way.
	fullEntry = 32 << 10
	// maxAlone bounds the arguments of one write command or transaction on a single server. They
	// must fit into one frame, together with the ops that expire their keys and the earlier
	// contents of the frame.
	maxAlone = aof.MaxPayload/2 - fullFrame
	// maxReplicated bounds the arguments of one write command or transaction in a cluster, where
	// heartbeats must not wait long behind an entry.
	maxReplicated = 32 << 20
)

// Stamp returns the time for an op. The time of XADD, which becomes part of ids, never goes back,
// whatever the clock does. Deadlines, delays and idle times follow the clock: otherwise they would
// last too long, or end at once, after the clock was set back.
func (s *Shard) Stamp(kind machine.Kind, nowMS int64) int64 {
	s.lastMS = max(s.lastMS, nowMS)
	if kind.Has(machine.MakesIDs) {
		return s.lastMS
	}
	return nowMS
}

// Propose stamps op, applies it, writes its reply to w and, if it changed anything, adds it to the
// open frame.
func (s *Shard) Propose(op *machine.Op, w *resp.Writer, nowMS int64) machine.Result {
	if op.Kind == machine.XReadGroup && op.Narrowed == nil && s.Level >= narrowLevel && s.staged == nil {
		return s.proposeNarrowed(op, w, nowMS)
	}
	// An op that needs a draft gets a frame of its own, so that replicas can make a draft too
	// before they apply the op.
	alone := s.group != nil && !s.together && op.Draft.Slow()
	if s.FrameFull() && !s.together || alone {
		_ = s.Commit() // an error is logged, and counted in failures
	}
	if s.group != nil && !s.leads {
		panic("shard: a change where another node leads") // the replicas would differ
	}
	op.Stamp(s.Stamp(op.Kind, nowMS), nowMS, s.Level)
	if seed := op.Kind.Seed(); seed != nil {
		seed(op, s.Machine.Random())
	}
	var res machine.Result
	if op.Kind.TakesRoom() {
		res = s.applyWithinRoom(op, w)
	} else {
		res = s.Machine.Apply(op, w)
	}
	s.saw = true
	if res&machine.Changed == 0 {
		return res
	}
	if s.Changed != nil {
		s.Changed.addOp(op)
	}
	if res&machine.Quiet == 0 {
		s.changes++
	}
	if s.journal != nil && (s.staged == nil || !s.appendStaged(op)) {
		s.frame = machine.AppendOp(s.frame, op)
	}
	if sequel := op.Kind.Sequel(); sequel != nil {
		s.proposeSequel(sequel, op, nowMS)
	}
	if alone {
		_ = s.Commit()
	}
	return res
}

// narrowLevel is the feature level from which reads get machine.Context.Narrowed.
const narrowLevel = 8

// proposeNarrowed gives op its keys back afterwards, because it may wait or run again.
func (s *Shard) proposeNarrowed(op *machine.Op, w *resp.Writer, nowMS int64) machine.Result {
	keys, ids, kept := op.Args, op.IDs, &s.narrowed
	defer func() {
		op.Args, op.IDs, op.Narrowed = keys, ids, nil
		clear(kept.Keys) // they refer to the client's input
		kept.Keys, kept.IDs = kept.Keys[:0], kept.IDs[:0]
	}()
	op.Narrowed = kept
	return s.Propose(op, w, nowMS)
}

// applyWithinRoom applies an op that adds data by itself, and bounds that data by the free memory.
func (s *Shard) applyWithinRoom(op *machine.Op, w *resp.Writer) machine.Result {
	if s.Room != nil && s.Level >= machine.RoomLevel {
		op.GiveRoom(s.Room(s.Machine, op.DB))
	}
	res := s.Machine.Apply(op, w)
	if op.SettleRoom() {
		s.LackedRoomMS = op.AtMS
	}
	return res
}

// proposeSequel proposes the ops that complete another op. Observers are not told of them: to
// clients they are part of that op.
func (s *Shard) proposeSequel(sequel machine.Sequel, first *machine.Op, nowMS int64) {
	observer := s.Machine.Observer
	s.Machine.Observer = nil
	defer func() { s.Machine.Observer = observer }()
	for _, op := range sequel(s.Machine, first.DB, first.Key) {
		s.Propose(op, nil, nowMS)
	}
}

// ProposeParams changes the logged parameters of the machine to those of the settings. It reports
// whether they were different.
func (s *Shard) ProposeParams(nowMS int64) bool {
	want := machine.NewParams(s.settings.MachineParams(), s.settings.PackedLimits())
	if s.Level < 2 {
		want.Packed = s.Machine.Params().Packed
	}
	if want == s.Machine.Params() {
		return false
	}
	s.own.Reset()
	want.SetParamsOp(&s.own)
	return s.Propose(&s.own, nil, nowMS)&machine.Changed != 0
}

// Query answers a read.
func (s *Shard) Query(op *machine.Op, w *resp.Writer, nowMS int64) machine.Result {
	s.saw, op.Known = true, s.Level
	return s.Machine.Query(op, w, nowMS)
}

// Show notes that a client sees the state by some means other than Query.
func (s *Shard) Show() { s.saw = true }

// Shown reports whether a client has seen the state in this round.
func (s *Shard) Shown() bool { return s.saw }

// Unshow takes back Show and Query, if no reply of this round tells of the state.
func (s *Shard) Unshow() { s.saw = false }

// KeepTogether starts or ends a series of ops that belong together. The open frame is not committed
// before it has all of them.
func (s *Shard) KeepTogether(yes bool) { s.together = yes }

// Expect enlarges the open frame for so many bytes of ops. Growing op by op would leave garbage of
// four times that size.
func (s *Shard) Expect(bytes int) {
	if s.journal != nil {
		s.frame = pages.Room(s.frame, bytes)
	}
}

// FrameBytes returns the size of the ops in the open frame.
func (s *Shard) FrameBytes() int { return len(s.frame) - aof.HeaderSize }

// FrameFull reports whether the round should end, because the open frame is large.
func (s *Shard) FrameFull() bool { return len(s.frame) >= fullFrame }

// Index returns a journal index. Once it is settled, everything done so far is settled.
func (s *Shard) Index() uint64 {
	if s.journal == nil {
		return 0
	}
	written := s.journal.Written()
	if s.FrameBytes() > 0 {
		return written + 1
	}
	return written
}

// noteAppended records that a frame was appended, or that this has failed.
func (s *Shard) noteAppended(err error) {
	s.appended = true
	if err != nil {
		s.failures++
		s.logger.Error("the log cannot be written; writes are refused", "err", err)
	}
}

// Commit gives the open frame to the journal. It is called between commands or transactions. After
// an error the ops in the frame are in doubt, and writes are refused until the journal is ready
// again, which may be never.
func (s *Shard) Commit() error {
	if s.journal == nil {
		return nil
	}
	if s.FrameBytes() == 0 {
		s.resetFrame() // Expect or an undone script may have enlarged it
		return nil
	}
	if s.group != nil {
		s.addCheck()
	}
	_, err := s.journal.Append(s.frame)
	if err != nil && errors.Is(err, journal.ErrTooLarge) {
		// The frame's ops are applied already. Without the frame, log and state would differ.
		panic("shard: a frame larger than the log takes")
	}
	s.noteAppended(err)
	s.resetFrame()
	return err
}

// resetFrame empties the open frame, and frees a large one.
func (s *Shard) resetFrame() {
	if cap(s.frame) > 8*fullFrame {
		s.frame = make([]byte, aof.HeaderSize, 64<<10)
	}
	s.frame = s.frame[:aof.HeaderSize]
}
