package machine

import (
	"sync/atomic"

	"github.com/streamd/streamd/resp"
)

// sortPlan is the plan of a SORT that needs no other keys for the sorting.
type sortPlan struct {
	op     *Op
	how    *sortSpec
	items  Collection
	params Params
}

// sorted is the draft of a SORT.
type sorted struct {
	Collection
	all    []sortable
	stored Collection // the list to store; nil without STORE, or if GET looks up keys
	err    error
}

// looksUp reports whether a GET pattern reads keys other than the sorted key.
func (op *Op) looksUp() bool {
	for _, pattern := range op.Args {
		if string(pattern) != "#" {
			return true
		}
	}
	return false
}

// sortRange returns which of n elements a SORT answers.
func (op *Op) sortRange(n int) (from, to int) {
	from = int(min(max(op.N[SortOffset], 0), int64(n)))
	if op.N[SortCount] < 0 {
		return from, n
	}
	return from, from + int(min(op.N[SortCount], int64(n-from)))
}

// planSort returns the plan of a SORT. It returns nil if BY looks up keys, or if GET looks up very
// many keys.
func (m *Machine) planSort(op *Op) Plan {
	o := m.Lookup(op.DB, op.Key)
	if o == nil || valueTypes[o.kind].sort.Elements == nil || len(op.SortBy()) > 0 {
		return nil
	}
	if m.OnHold(o) {
		return nil // Apply heeds deadlines that the hold hides from a draft
	}
	items := m.LiveItems(o)
	from, to := op.sortRange(items.Len())
	if op.looksUp() && (to-from)*len(op.Args) > MostAtOnce {
		return nil
	}
	return &sortPlan{op, &valueTypes[o.kind].sort, items, m.params}
}

// longSort answers a SORT of very many elements from an image. It returns nil if the SORT looks up
// keys, stores its result, or is small.
func (m *Machine) longSort(op *Op) func() (answer func(*resp.Writer)) {
	if op.Flags&SortStore != 0 || op.looksUp() || m.weightAt(op.DB, op.Key) <= MostAtOnce {
		return nil
	}
	now, ok := m.planSort(op).(*sortPlan)
	if !ok {
		return nil
	}
	m.Touch(m.Lookup(op.DB, op.Key))
	image := now.Freeze().(*sortPlan)
	return func() func(*resp.Writer) {
		all, err := (*Machine)(nil).sortItems(image.op, image.how, image.items)
		rows := (*Machine)(nil).sortedRows(image.op, all)
		return func(w *resp.Writer) { answerSorted(w, rows, err) }
	}
}

func (p *sortPlan) Freeze() Plan {
	image := &sortPlan{&Op{}, p.how, p.how.image(p.items), p.params}
	p.op.CopyTo(image.op, nil)
	return image
}

func (p *sortPlan) Same(image Plan) bool {
	then, ok := image.(*sortPlan)
	return ok && p.params == then.params && p.how == then.how && p.how.Same(p.items, then.items)
}

func (p *sortPlan) Changes(Plan, int) (members [][]byte, ok bool) { return nil, false }

func (p *sortPlan) Update(Collection, [][]byte) {}

func (p *sortPlan) Compute(*atomic.Bool) Collection {
	s := &sorted{}
	s.all, s.err = (*Machine)(nil).sortItems(p.op, p.how, p.items)
	if p.op.Flags&SortStore != 0 && !p.op.looksUp() {
		s.stored = valueTypes[TypeList].ofTexts((*Machine)(nil).sortedRows(p.op, s.all), &p.params)
	}
	return s
}

// manySorted reports whether a SORT of many elements has a draft. A SORT that neither stores nor
// looks up keys has none: it is answered from an image.
func manySorted(m *Machine, op *Op, limit int64) bool {
	if op.Flags&SortStore == 0 && !op.looksUp() || m.weightAt(op.DB, op.Key) <= limit {
		return false
	}
	return m.planOf(op) != nil
}

// tookReply and answerReply pass on the answer to the only piece. If it is a list, its header is
// written separately, because only the writing of elements can be deferred.
func tookReply(p *Pieces, m *Machine, w *resp.Writer, res Result) {
	if w.Buf[0] == '*' {
		p.At = 1
		TookList(p, m, w, res)
	} else {
		p.list.Take(w, 0)
	}
}

func answerReply(p *Pieces, w *resp.Writer) Result {
	if p.At == 1 {
		return AnswerList(p, w)
	}
	p.list.WriteTo(w)
	return 0
}
