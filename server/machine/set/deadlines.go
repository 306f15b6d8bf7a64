package set

import (
	"bytes"
	"iter"
	"math"

	"github.com/streamd/streamd/server/internal/fieldmap"
	"github.com/streamd/streamd/server/machine/packed"
)

// maxIntLength is the length of the longest integer as text.
const maxIntLength = 20

// Deadline returns when a member expires. It returns 0 if it never does, or if text is not a
// member.
func (s *Set) Deadline(text []byte) int64 {
	if s.deadlines == nil {
		return 0
	}
	_, ms, _ := s.deadlines.Get(text)
	return ms
}

// Find returns the deadline of text, 0 for none, and reports whether text is a member. A nil set
// has no members.
func (s *Set) Find(text []byte) (deadlineMS int64, found bool) {
	if s == nil {
		return 0, false
	}
	ms := s.Deadline(text)
	return ms, ms != 0 || s.Has(text)
}

// AllowDeadlines gives s a form whose members can have deadlines, as Redis does before it sets a
// deadline.
func (s *Set) AllowDeadlines(l *Limits) {
	switch {
	case s.deadlines != nil || s.form == formMany:
	case int64(s.Len()) > l.ListpackEntries || s.form == formInts && l.ListpackValue < maxIntLength:
		s.becomeMany()
	default:
		if s.form == formInts {
			s.becomeFew()
		}
		s.deadlines = fieldmap.New()
	}
}

// SetDeadline gives a member a deadline. 0 removes it. text must not be a part of s.
func (s *Set) SetDeadline(text []byte, ms int64, l *Limits) {
	if s.Deadline(text) == ms {
		return
	}
	s.AllowDeadlines(l)
	if s.form == formMany {
		s.tree.touch(text)
	}
	if ms == 0 {
		s.dropDeadline(text)
	} else {
		s.putDeadline(text, ms)
	}
	if s.form == formFew {
		s.reorder(text, ms)
	}
}

// putDeadline notes the deadline of a member. It does not move the member.
func (s *Set) putDeadline(text []byte, ms int64) {
	if s.deadlines == nil {
		s.deadlines = fieldmap.New()
		if s.form == formMany {
			s.deadlines.Enlarge()
		}
	}
	s.deadlines.Set(text, nil, true, fieldmap.Limits{Entries: math.MaxInt, Bytes: math.MaxInt})
	s.deadlines.SetDeadline(text, ms)
}

// dropDeadline forgets the deadline of text, if it has one. It does not move the member.
func (s *Set) dropDeadline(text []byte) {
	s.deadlines.Delete(text)
	if s.form == formMany && s.deadlines.Len() == 0 {
		s.deadlines = nil
	}
}

// reorder moves a member of a small set (formFew) to the position for its new deadline. As in
// Redis, the member goes before other members with the same deadline, or to the end if it has no
// deadline.
func (s *Set) reorder(text []byte, ms int64) {
	s.remove(text)
	at := len(s.small)
	if ms != 0 {
		at = s.From(s.deadlines.Due(ms-1, math.MaxInt)).at
	}
	s.small = packed.Insert(s.small, at, text)
	s.n++
}

// NextDue returns the earliest deadline, 0 if there is none.
func (s *Set) NextDue() int64 {
	if s.deadlines == nil {
		return 0
	}
	return s.deadlines.NextDue()
}

// Due returns how many members have expired at nowMS. It counts up to limit.
func (s *Set) Due(nowMS int64, limit int) int {
	if s.deadlines == nil {
		return 0
	}
	return s.deadlines.Due(nowMS, limit)
}

// Expire removes up to limit members that have expired at nowMS, and returns how many it removed.
// It removes the earliest deadline first and breaks ties by the order of the set, so that equal
// sets lose the same members. If gone is not nil, Expire calls it with each removed member. The
// member is valid only during that call.
func (s *Set) Expire(nowMS int64, limit int, gone func(text []byte)) (n int) {
	for ; n < limit; n++ {
		if ms := s.NextDue(); ms == 0 || ms > nowMS {
			break
		}
		text := s.deadlines.Soonest()
		if gone != nil {
			gone(text)
		}
		s.Remove(text)
	}
	return n
}

// Timed iterates over the members with their deadlines. Each member is valid only until the next
// iteration.
func (s *Set) Timed() iter.Seq2[[]byte, int64] {
	return func(yield func([]byte, int64) bool) {
		for text := range s.All() {
			if !yield(text, s.Deadline(text)) {
				return
			}
		}
	}
}

// LoadTimed is Load for members with deadlines, 0 for none. In a small set (formFew), members with
// the same deadline keep their order.
func (s *Set) LoadTimed(members [][]byte, deadlinesMS []int64, packed bool, l *Limits) {
	if s.Len() == 0 {
		s.form = formFew
	}
	s.Load(members, packed, l)
	s.AllowDeadlines(l)
	for i := len(members) - 1; i >= 0; i-- {
		s.SetDeadline(members[i], deadlinesMS[i], l)
	}
}

// sameDeadlines reports whether two small sets have the same deadlines.
func sameDeadlines(a, b *Set) bool {
	if a.deadlines == nil || b.deadlines == nil {
		return a.deadlines == b.deadlines
	}
	if a.deadlines.Len() != b.deadlines.Len() {
		return false
	}
	for x, y := a.deadlines.Cursor(), b.deadlines.Cursor(); x.Next() && y.Next(); {
		if x.DeadlineMS() != y.DeadlineMS() || !bytes.Equal(x.Field(), y.Field()) {
			return false
		}
	}
	return true
}
