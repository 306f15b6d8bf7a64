package set

import (
	"math"
	"strconv"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/machine/choice"
)

// queryCard answers SCARD. Unlike in Redis, members that have expired never count.
func queryCard(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, s, err := machine.ReadItems[*Set](m, op.DB, op.Key)
	switch {
	case err != nil:
		return machine.Refuse(w, err)
	case o == nil:
		w.Int(0)
	default:
		w.Int(int64(s.Len() - s.Due(m.AsOfMS(), s.Len())))
	}
	return 0
}

// queryIsMember answers SISMEMBER and SMISMEMBER.
func queryIsMember(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, s, err := machine.ReadItems[*Set](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if op.Flags&machine.SetSingle == 0 {
		w.Array(len(op.Args))
	}
	for _, text := range op.Args {
		if o != nil && s.Has(text) && !m.Passed(s.Deadline(text)) {
			w.Int(1)
		} else {
			w.Int(0)
		}
	}
	return 0
}

func queryMembers(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	s, err := machine.ReadLive[*Set](m, op.DB, op.Key)
	switch {
	case err != nil:
		return machine.Refuse(w, err)
	case s == nil:
		w.Set(0)
	default:
		w.Set(s.Len())
		putMembers(w, s)
	}
	return 0
}

// memberRest is the part of a list of members that is not written yet.
type memberRest struct{ c Cursor }

// Append implements resp.Rest.
func (r *memberRest) Append(w *resp.Writer, limit int) (more bool) {
	for start := w.Len(); r.c.Left() > 0 && w.Len()-start < limit; {
		r.c.Next()
		w.Bulk(r.c.Text())
	}
	return r.c.Left() > 0
}

// putMembers writes all members. If they do not all fit in the reply, it writes the rest later,
// from an image.
func putMembers(w *resp.Writer, s *Set) {
	if w == nil {
		return
	}
	rest := memberRest{s.Members()}
	if rest.Append(w, w.Room()) {
		w.PutOff(&memberRest{s.Freeze().From(s.Len() - rest.c.Left())})
	}
}

func queryRandom(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	s, err := machine.ReadLive[*Set](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	var from choice.Source
	if s != nil {
		from = chosenTexts{s}
	}
	if err := choice.Reply(w, from, op.Flags&machine.SetCounted != 0, op.N[machine.SampleCount], uint64(m.Random())); err != nil {
		return machine.Refuse(w, err)
	}
	return 0
}

// chosenTexts is a set from which SRANDMEMBER and SPOP choose.
type chosenTexts struct{ *Set }

func (s chosenTexts) NumPlaces() int       { return s.Len() }
func (s chosenTexts) Paired() bool         { return false }
func (s chosenTexts) Image() choice.Source { return chosenTexts{s.Freeze()} }

func (s chosenTexts) Put(w *resp.Writer, place int) bool {
	c := s.From(place)
	c.Next()
	w.Bulk(c.Text())
	return true
}

func (s chosenTexts) PutAll(w *resp.Writer) {
	w.Array(s.Len())
	putMembers(w, s.Set)
}

// queryCombine answers SINTER, SUNION, SDIFF and the commands that only count members.
func queryCombine(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	sets, err := setsOf(m, op)
	if err != nil {
		return machine.Refuse(w, err)
	}
	combine(m, op, sets)()(w)
	return 0
}

// longCombine is queryCombine for large sets. It works on images of the sets.
func longCombine(m *machine.Machine, op *machine.Op) func() (answer func(*resp.Writer)) {
	members := 0
	for _, key := range op.Args {
		if o := m.Lookup(op.DB, key); o != nil {
			s, ok := o.Items.(*Set)
			if !ok {
				return nil
			}
			members += s.Len()
		}
	}
	if members <= machine.MostAtOnce {
		return nil
	}
	sets, err := setsOf(m, op)
	if err != nil {
		return nil
	}
	return combine(m, op, frozenSets(sets))
}

// combine returns a function that computes the answer to op. That function returns another one,
// which writes the reply. Neither needs the machine or op.
func combine(m *machine.Machine, op *machine.Op, sets []*Set) func() (answer func(*resp.Writer)) {
	how, limit, l := op.N[machine.SetOperation], op.N[machine.CardLimit], limitsOf(m.Limits())
	return func() func(*resp.Writer) {
		var result *Set
		count := func(n int64) func(*resp.Writer) { return func(w *resp.Writer) { w.Int(n) } }
		switch how {
		case machine.SetInterCard:
			return count(InterCard(sets, limit))
		case machine.SetUnionCard:
			return count(UnionCard(sets, limit, &l))
		case machine.SetDiffCard:
			return count(DiffCard(sets, limit))
		case machine.SetInter:
			result = Inter(sets)
		case machine.SetUnion:
			result = Union(sets, false, &l)
		default:
			result = Diff(sets, false, &l)
		}
		return func(w *resp.Writer) {
			w.Set(result.Len())
			putMembers(w, result)
		}
	}
}

// queryScan answers SSCAN. The cursor is a lower bound for the hashes of the members still to
// visit.
func queryScan(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, s, err := machine.ReadItems[*Set](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o != nil && op.Err != nil {
		return machine.Refuse(w, op.Err)
	}
	w.Array(2)
	if o == nil {
		w.BulkString("0")
		w.Array(0)
		return 0
	}
	var scratch [20]byte
	c, next := s.Scan(uint64(op.N[machine.ScanCursor]), min(op.N[machine.ScanCount], machine.MostAtOnce))
	w.Bulk(strconv.AppendUint(scratch[:0], next, 10))
	pattern := op.Args[0]
	if pattern == nil && !m.Passed(s.NextDue()) {
		w.Array(c.Left())
		rest := memberRest{c}
		rest.Append(w, math.MaxInt)
		return 0
	}
	mark, n := w.Begin(), 0
	for c.Next() {
		if text := c.Text(); (pattern == nil || resp.Match(pattern, text)) && !m.Passed(s.Deadline(text)) {
			w.Bulk(text)
			n++
		}
	}
	w.End(mark, n)
	return 0
}
