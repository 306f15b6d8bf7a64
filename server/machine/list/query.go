package list

import (
	"bytes"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// elementAt converts a command's index argument to a position in l. A negative index counts from
// the end. ok is false if there is no such element.
func elementAt(l *List, index int64) (at int, ok bool) {
	if index < 0 {
		index += int64(l.Len())
	}
	return int(index), index >= 0 && index < int64(l.Len())
}

// elementsIn converts the index range start to stop into a first position and a number of elements.
// Negative indexes count from the end.
func elementsIn(l *List, start, stop int64) (from, n int) {
	from, to := machine.RankRange(start, stop, l.Len(), false)
	return from, to - from
}

// elementRest is the part of an array of elements that is not written yet.
type elementRest struct {
	c     Cursor // walks an image
	left  int
	later bool // the reply refers to bytes of the list, which must not change
}

// Append implements resp.Rest.
func (r *elementRest) Append(w *resp.Writer, limit int) (more bool) {
	for start := w.Len(); r.left > 0 && w.Len()-start < limit; r.left-- {
		text, ok := r.c.Next()
		if !ok {
			panic("machine: a list has fewer elements than it counts")
		}
		r.later = w.BulkLater(text) || r.later
	}
	return r.left > 0
}

// answerElements writes an array of n elements, beginning at position `at`. With `back` it walks
// towards the front.
func answerElements(w *resp.Writer, l *List, at, n int, back bool) {
	if w == nil { // w is nil when a log is replayed
		return
	}
	w.Array(n)
	rest := elementRest{c: l.Cursor(at, back), left: n}
	if rest.Append(w, w.Room()) {
		later := rest // a copy, so that short replies need nothing from the heap
		later.c.Detach()
		w.PutOff(&later)
	}
	if rest.later {
		l.Keep()
	}
}

func queryIndex(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, l, err := machine.ReadItems[*List](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Null()
		return 0
	}
	index, ok := resp.ParseInt(op.Args[0])
	if !ok {
		return machine.Refuse(w, resp.ErrNotInteger)
	}
	if at, ok := elementAt(l, index); ok {
		answerElement(w, l, l.At(at))
	} else {
		w.Null()
	}
	return 0
}

func queryRange(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, l, err := machine.ReadItems[*List](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		w.Array(0)
		return 0
	}
	from, n := elementsIn(l, op.N[machine.RangeFirst], op.N[machine.RangeLast])
	answerElements(w, l, from, n, false)
	return 0
}

func queryPos(m *machine.Machine, op *machine.Op, w *resp.Writer) machine.Result {
	o, l, err := machine.ReadItems[*List](m, op.DB, op.Key)
	if err != nil {
		return machine.Refuse(w, err)
	}
	if o == nil {
		l = New()
	}
	if op.N[machine.PosCount] < 0 {
		found := false
		eachMatch(l, op, func(index int) bool {
			w.Int(int64(index))
			found = true
			return false
		})
		if !found {
			w.Null()
		}
		return 0
	}
	found, mark := 0, w.Begin()
	eachMatch(l, op, func(index int) bool {
		w.Int(int64(index))
		found++
		return int64(found) != op.N[machine.PosCount]
	})
	w.End(mark, found)
	return 0
}

// eachMatch calls f with the index of each element that LPOS finds, until f returns false.
func eachMatch(l *List, op *machine.Op, f func(index int) bool) {
	rank, look := op.N[machine.PosRank], l.Len()
	if limit := op.N[machine.PosMaxLen]; limit > 0 {
		look = int(min(limit, int64(look)))
	}
	at, step := 0, 1
	if rank < 0 {
		at, step, rank = l.Len()-1, -1, -rank
	}
	c := l.Cursor(at, step < 0)
	for range look {
		if text, _ := c.Next(); bytes.Equal(text, op.Args[0]) {
			rank--
			if rank <= 0 && !f(at) {
				return
			}
		}
		at += step
	}
}
