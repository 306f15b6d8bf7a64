package streams

import (
	"encoding/binary"
	"fmt"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// A delayed entry is part of its stream's value, but not yet one of its entries. XADD puts it there
// and answers the id that the entry will have. When the entry is due, StreamDue calls promote to
// append it to the stream.

// delayedTo returns when the entry of an XADD is due.
func delayedTo(op *machine.Op, rules *policy.StreamRules) (dueMS int64, err error) {
	switch {
	case op.Flags&machine.AddAt != 0:
		return op.N[machine.AddDueMS], nil
	case op.Flags&machine.AddDelay != 0:
		return op.ClockMS() + op.N[machine.AddDueMS], nil
	case rules == nil || rules.DelayField == "" || op.Flags&machine.AddAutoID == 0:
		return op.ClockMS(), nil
	}
	value, ok := field.Get(op.Args, rules.DelayField)
	if !ok {
		value, ok = rules.DelayPath.In(op.Args)
		ok = ok && op.Improved(machine.AddPath, 3)
	}
	if !ok {
		return op.ClockMS(), nil
	}
	t, err := readFieldTime(op, rules.DelayField, value)
	return t.end(op.ClockMS()), err
}

// delay carries out an XADD that delays its entry. o is nil if the stream does not exist.
func (a *addition) delay(m *machine.Machine, o *machine.Object, op *machine.Op, iid []byte, w *resp.Writer) machine.Result {
	var err error
	s := stream.New()
	if o != nil {
		s = o.Stream
	}
	id, ok := s.PromiseID(uint64(a.dueMS))
	switch {
	case op.MaxDelayMS > 0 && a.dueMS-op.ClockMS() > op.MaxDelayMS:
		err = delayTooLong(op)
	case !ok:
		err = resp.ErrIDExhausted
	case !storable(op.Args):
		err = resp.ErrEntryTooLarge
	}
	if err != nil {
		return machine.Refuse(w, err)
	}
	o = beginAdd(m, o, op, iid, id, false)
	scratchOf(m).noteBuf = appendTrim(scratchOf(m).noteBuf[:0], op)
	o.Stream.Delay(id, op.Args, scratchOf(m).noteBuf)
	o.Stream.SetDelayedTerms(id, a.terms)
	a.removeReplaced(m, op, o)
	o.Stream.Counters().Delayed++
	m.Changed(op.DB, op.Key, machine.Dirty)
	answerID(m, w, id)
	return machine.Changed
}

func delayTooLong(op *machine.Op) error {
	return resp.Error(fmt.Sprintf("ERR the entry would be delayed by more than %s (stream-max-delay)",
		policy.FormatDuration(op.MaxDelayMS)))
}

func wordsXDelay(op *machine.Op, w *machine.Words) {
	w.Bytes(op.Key)
	w.IDs(op.IDs...)
	w.Add(policy.FormatDuration(op.N[machine.NewDelayMS]))
}

// applyXDelay gives a delayed entry another due time, and answers its new id. It answers null if
// the entry is not delayed.
func applyXDelay(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := lookupStream(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil || !o.Stream.IsDelayed(op.IDs[0]) {
		w.Null()
		return 0
	}
	x, isRun := o.Stream.ScheduleOf(op.IDs[0])
	id, hasIDs := o.Stream.PromiseID(uint64(op.ClockMS() + max(op.N[machine.NewDelayMS], 1)))
	switch {
	case isRun:
		return machine.Refuse(w,
			resp.Error(fmt.Sprintf("ERR the entry is the next run of the schedule '%.128s': use XSCHEDULE RUN or SET",
				x.Name)).Safe())
	case op.MaxDelayMS > 0 && op.N[machine.NewDelayMS] > op.MaxDelayMS:
		return machine.Refuse(w, delayTooLong(op))
	case !hasIDs:
		return machine.Refuse(w, resp.ErrIDExhausted)
	}
	m.WillChange(o)
	o.Stream.MoveDelayed(op.IDs[0], id)
	m.Changed(op.DB, op.Key, machine.Dirty)
	appendID(w, id)
	return machine.Changed
}

// trimming has the flags of XADD that are about trimming.
const trimming = machine.TrimMaxLen | machine.TrimMinID | machine.TrimApprox |
	machine.TrimLimit | machine.RefDelete | machine.RefAcked | machine.RefKeep

// appendTrim appends the trim options of an XADD, or nothing if it does not trim. They are kept
// with the delayed entry as its note, and so are in snapshots:
//
//	flags | MAXLEN or 0 | LIMIT or 0 | [MINID: ms | seq]                (varints)
func appendTrim(dst []byte, op *machine.Op) []byte {
	if op.Flags&(machine.TrimMaxLen|machine.TrimMinID) == 0 {
		return dst
	}
	dst = binary.AppendUvarint(dst, uint64(op.Flags&trimming))
	dst = binary.AppendUvarint(dst, uint64(op.N[machine.TrimLength]))
	dst = binary.AppendUvarint(dst, uint64(op.N[machine.TrimAtMost]))
	if op.Flags&machine.TrimMinID != 0 {
		minID := op.IDs[len(op.IDs)-1]
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, minID.MS), minID.Seq)
	}
	return dst
}

// readTrim makes op an XADD with the trim options that appendTrim wrote.
func readTrim(note []byte, op *machine.Op) {
	number := func() uint64 {
		n, size := binary.Uvarint(note)
		if size <= 0 {
			panic(damagedNote)
		}
		note = note[size:]
		return n
	}
	op.Reset()
	op.Flags, op.N[machine.TrimLength], op.N[machine.TrimAtMost] = machine.Flags(number()), int64(number()), int64(number())
	if op.Flags&^trimming != 0 {
		panic(damagedNote)
	}
	if op.Flags&machine.TrimMinID != 0 {
		op.IDs = append(op.IDs, stream.ID{MS: number(), Seq: number()})
	}
}

const damagedNote = "streams: the note of a delayed entry is malformed"

// promote adds the delayed entries that are due at the time of a StreamDue to the stream o. It
// takes about `limit` steps at most, and returns how many it took.
func promote(m *machine.Machine, op *machine.Op, o *machine.Object, limit int64) (n int64) {
	plans := plannerFor(m, op, o)
	if DueOnDisk(o, op.AtMS) {
		defer o.Stream.WantOverdue(uint64(op.AtMS))
	}
	moved := false
	for n < limit {
		if first, ok := o.Stream.FirstDelayed(); !ok || int64(first.MS) > op.AtMS || withholds(op, o) {
			break
		}
		e, _ := o.Stream.TakeDelayed()
		spendCopy(m, e.Fields)
		if x, isRun := o.Stream.ScheduleOf(e.ID); isRun {
			n += plans.run(&x, &e)
		} else {
			arrive(m, op, o, &e)
			moved = true
			n++
		}
	}
	if moved {
		shrink(m, o)
	}
	return n
}

// DueOnDisk reports whether a delayed entry of o, which may be nil, is due and lies in a bundle.
func DueOnDisk(o *machine.Object, nowMS int64) bool {
	if o == nil {
		return false
	}
	first, ok := o.Stream.FirstDelayedOnDisk()
	return ok && int64(first.MS) <= nowMS
}

// withholds reports whether a StreamDue has to leave the next delayed entry although it is due.
func withholds(op *machine.Op, o *machine.Object) bool {
	return op.Flags&machine.DueWithheld != 0 && o.Stream.FirstDelayedIsOnDisk() && DueOnDisk(o, op.AtMS)
}

// arrive appends a delayed entry that is due. It returns false if the stream has no id for it.
func arrive(m *machine.Machine, op *machine.Op, o *machine.Object, e *stream.DelayedEntry) (ok bool) {
	id := e.ID
	if last := o.Stream.LastID(); !last.Less(id) {
		if id, ok = last.Next(); !ok {
			o.Stream.Counters().Lost++
			trouble(m, op.Key, "a delayed entry is lost: the stream has no ids left")
			return false
		}
	}
	var trim *machine.Op
	if len(e.Note) > 0 {
		trim = &scratchOf(m).trimOp
		readTrim(e.Note, trim)
	}
	appendChecked(m, op, o, id, e.Fields)
	addToTotals(m, o, e.Fields, int64(e.ID.MS))
	setTerms(o, id, e.Terms, int64(e.ID.MS))
	entryAdded(m, op, op.Key, o, trim)
	return true
}

func queryXDelayed(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, err := readStream(m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Array(0)
		return 0
	}
	rest := delayedRest{s: o.Stream, left: o.Stream.NumDelayed(), cutBytes: op.N[machine.ShowCutBytes]}
	if op.N[machine.ShowCount] > 0 {
		rest.left = min(rest.left, op.N[machine.ShowCount])
	}
	if len(op.IDs) > 0 {
		rest.from = op.IDs[0]
		rest.left = countDelayed(o.Stream, rest.from, rest.left)
	}
	w.Array(int(rest.left))
	if rest.Append(w, w.Room()) {
		later := rest // a copy, so that short replies need nothing from the heap
		later.s = o.Stream.Freeze()
		later.walk = stream.DelayedWalk{}
		w.PutOff(&later)
	}
	return 0
}

// countDelayed counts the delayed entries from an id on, up to limit.
func countDelayed(s *stream.Stream, from stream.ID, limit int64) (n int64) {
	for range s.DelayedIDs(from) {
		n++
		if n >= limit {
			break
		}
	}
	return n
}

// delayedRest is the part of a list of delayed entries that is not written yet.
type delayedRest struct {
	s        *stream.Stream // an image, if the rest is written later
	walk     stream.DelayedWalk
	from     stream.ID
	left     int64
	cutBytes int64
}

// Append implements resp.Rest.
func (r *delayedRest) Append(w *resp.Writer, limit int) (more bool) {
	start := w.Len()
	if r.left == 0 || limit <= 0 {
		return r.left > 0
	}
	r.walk.Each(r.s, r.from, func(id stream.ID, fields [][]byte) bool {
		r.from, _ = id.Next() // the read of the next entry may be aborted
		r.left--
		appendCut(w, id, fields, r.cutBytes, 1)
		if r.cutBytes > 0 {
			x, _ := r.s.ScheduleOf(id)
			w.BulkString(x.Name)
		}
		return r.left > 0 && w.Len()-start < limit
	})
	return r.left > 0
}
