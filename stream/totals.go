package stream

import (
	"cmp"
	"slices"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/totals"
)

// Totals returns the totals of the stream in the order of their names. The caller may change each
// total, but not the list.
func (s *Stream) Totals() []*totals.Total {
	if s.ext == nil {
		return nil
	}
	return s.ext.totals
}

func (s *Stream) findTotal(name string) (i int, found bool) {
	return slices.BinarySearchFunc(s.Totals(), name, func(t *totals.Total, name string) int { return cmp.Compare(t.Name, name) })
}

// Total returns the total with a name, nil if there is none.
func (s *Stream) Total(name string) *totals.Total {
	if i, found := s.findTotal(name); found {
		return s.ext.totals[i]
	}
	return nil
}

// PutTotal adds a total, or replaces the one with the same name.
func (s *Stream) PutTotal(t *totals.Total) {
	s.DeleteTotal(t.Name)
	i, _ := s.findTotal(t.Name)
	s.extend().totals = slices.Insert(s.Totals(), i, t)
}

// DeleteTotal removes the total with a name, if there is one.
func (s *Stream) DeleteTotal(name string) {
	if i, found := s.findTotal(name); found {
		s.ext.totals = slices.Delete(s.ext.totals, i, i+1)
	}
}

// DeleteTotals removes all totals.
func (s *Stream) DeleteTotals() {
	if s.ext != nil {
		s.ext.totals = nil
	}
}

func forkTotals(all []*totals.Total) (copies []*totals.Total) {
	for _, t := range all {
		copies = append(copies, t.Copy())
	}
	return copies
}

func totalsBytes(all []*totals.Total) (n int64) {
	for _, t := range all {
		n += t.SizeBytes()
	}
	return n
}

// totals writes all totals if tag is the one that their grammar needs, and otherwise nothing.
func (e *encoder) totals(all []*totals.Total, tag uint64) {
	if slices.ContainsFunc(all, func(t *totals.Total) bool { return t.Grammar == field.Revised }) != (tag == tagRevisedTotals) {
		return
	}
	for _, t := range all {
		t.Encode(func(item []byte) {
			e.item(tag)
			e.bytes(item)
		})
	}
	e.endField()
}

func (r *payload) totals(s *Stream) {
	for !r.bad && r.p < len(r.buf) {
		var ok bool
		s.ext.totals, ok = totals.Decode(s.ext.totals, r.bytes())
		r.bad = r.bad || !ok
	}
}
