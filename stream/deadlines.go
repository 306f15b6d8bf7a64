package stream

import (
	"encoding/binary"

	"github.com/streamd/streamd/internal/btrees"
)

// The table of deadlines is in the order of ids, so that a deadline leaves with its entry at little
// cost. A second tree orders the pages by their earliest deadline.

// Forever is the deadline of an entry that never expires.
const Forever = 1<<(8*timeBytes) - 1

// timeBytes is the width of a time in a table. It is enough for the next 8,000 years.
const timeBytes = 6

func putTime(value []byte, ms int64) {
	ms = min(max(ms, 0), Forever)
	binary.LittleEndian.PutUint32(value, uint32(ms))
	binary.LittleEndian.PutUint16(value[4:], uint16(ms>>32))
}

func timeIn(value []byte) int64 {
	return int64(binary.LittleEndian.Uint32(value)) | int64(binary.LittleEndian.Uint16(value[4:]))<<32
}

// pageTime is a sealed page with its minMS.
type pageTime struct {
	ms int64
	to ID
}

func pageTimeLess(a, b pageTime) bool { return a.ms < b.ms || a.ms == b.ms && a.to.Less(b.to) }

func (t *table) setDeadline(id ID, ms int64) {
	value, p := t.put(id)
	putTime(value, ms)
	t.setMinMS(p, min(p.minMS, timeIn(value)))
}

// setMinMS sets the minMS of an owned page.
func (t *table) setMinMS(p *tablePage, ms int64) {
	if ms != p.minMS && p != t.tail {
		btrees.Of(t.soonest).Delete(pageTime{p.minMS, p.to})
		btrees.Of(t.soonest).Set(pageTime{ms, p.to})
		t.noteSoonest()
	}
	p.minMS = ms
}

// noteSoonest is called after each change of t.soonest.
func (t *table) noteSoonest() {
	t.sealedMS = Forever
	if first, ok := btrees.Of(t.soonest).Min(); ok {
		t.sealedMS = first.ms
	}
}

// soonestPage returns the first of the pages with the lowest minMS. The table must not be empty.
func (t *table) soonestPage() *tablePage {
	if first, ok := btrees.Of(t.soonest).Min(); ok && first.ms <= t.tail.minMS {
		return t.pageFor(first.to)
	}
	return t.tail
}

// takeEarliest removes the items of an owned page whose deadline is its minMS, at most limit of
// them, and appends their ids to dst.
func (t *table) takeEarliest(dst []ID, p *tablePage, limit int) []ID {
	kept, least := p.start, int64(Forever)
	for i := p.start; i < len(p.ids); i++ {
		ms := timeIn(t.value(p, i))
		switch {
		case ms != p.minMS || limit == 0:
			if kept != i {
				p.ids[kept] = p.ids[i]
				copy(t.value(p, kept), t.value(p, i))
			}
			kept, least = kept+1, min(least, ms)
			continue
		case i == p.start:
			p.start, kept = i+1, i+1
		}
		dst, limit = append(dst, p.ids[i]), limit-1
		t.n--
	}
	p.ids, p.values = p.ids[:kept], p.values[:kept*timeBytes]
	t.setMinMS(p, least)
	t.tidy(p)
	return dst
}

// Deadline returns the deadline that SetTerms has given to an entry, until TakeDue takes it.
func (s *Stream) Deadline(id ID) (ms int64, ok bool) {
	if x := s.terms(); x != nil {
		if value, ok := x.deadlines.get(id); ok {
			return timeIn(value), true
		}
	}
	return 0, false
}

// DelayedDeadline returns the deadline that SetDelayedTerms has given to an entry.
func (s *Stream) DelayedDeadline(id ID) (ms int64, ok bool) {
	if x := s.terms(); x != nil {
		if value, ok := x.delayedDeadlines.get(id); ok {
			return timeIn(value), true
		}
	}
	return 0, false
}

// NextDeadline returns the earliest deadline or an earlier time. It returns Forever if there is
// none.
func (s *Stream) NextDeadline() int64 {
	if x := s.terms(); x != nil && x.deadlines.n > 0 {
		return min(x.deadlines.sealedMS, x.deadlines.tail.minMS)
	}
	return Forever
}

// TakeDue removes deadlines up to nowMS, at most limit of them, and appends their ids to dst. It
// takes them in the order of the deadlines, then of the ids. The entries stay in the stream.
func (s *Stream) TakeDue(dst []ID, nowMS int64, limit int) []ID {
	for end := len(dst) + limit; len(dst) < end && s.NextDeadline() <= min(nowMS, Forever-1); {
		t := &s.ext.terms.deadlines
		dst = t.takeEarliest(dst, t.own(t.soonestPage()), end-len(dst))
	}
	return dst
}

// KeepExpired records that the entry id stays in the stream although it has expired.
func (s *Stream) KeepExpired(id ID) { s.ownTerms().expired.put(id) }

// AnyExpired reports whether IsExpired is true for any entry.
func (s *Stream) AnyExpired() bool {
	return s.ext != nil && s.ext.terms != nil && s.ext.terms.expired.n > 0
}

// IsExpired reports whether KeepExpired was called for the entry id.
func (s *Stream) IsExpired(id ID) bool { return s.AnyExpired() && s.ext.terms.isExpired(id) }

func (x *terms) isExpired(id ID) bool {
	_, ok := x.expired.get(id)
	return ok
}

// NumExpiredAbove counts the expired entries above id.
func (s *Stream) NumExpiredAbove(id ID) int64 {
	if from, ok := id.Next(); ok && s.AnyExpired() {
		return s.ext.terms.expired.countFrom(from)
	}
	return 0
}

// ReviewExpired makes TakeReview return all expired entries.
func (s *Stream) ReviewExpired() {
	if s.AnyExpired() {
		s.ext.terms.review, _ = s.ext.terms.expired.first()
	}
}

// Reviews reports whether TakeReview has more to do.
func (s *Stream) Reviews() bool { return s.terms() != nil && !s.ext.terms.review.IsZero() }

// TakeReview appends the ids of the next expired entries to dst, at most limit of them.
func (s *Stream) TakeReview(dst []ID, limit int) []ID {
	x, from := s.ext.terms, s.ext.terms.review
	x.review = ID{}
	x.expired.each(from, func(id ID, _ []byte) bool {
		limit--
		if limit < 0 {
			x.review = id
			return false
		}
		dst = append(dst, id)
		return true
	})
	return dst
}

// AgedFrom returns the first id to which the TTL of the stream has not been applied yet.
func (s *Stream) AgedFrom() ID {
	if x := s.terms(); x != nil {
		return x.agedFrom
	}
	return ID{}
}

// NumSpared counts the entries from an id up to AgedFrom that have not expired and have no
// deadline.
func (s *Stream) NumSpared(from ID) int64 {
	end := s.AgedFrom()
	if !from.Less(end) {
		return 0
	}
	last, _ := end.Prev()
	n := s.Count(from, last)
	for _, t := range []*table{&s.ext.terms.deadlines, &s.ext.terms.expired} {
		n -= t.countFrom(from) - t.countFrom(end)
	}
	return n
}

// SetAgedFrom sets the result of AgedFrom.
func (s *Stream) SetAgedFrom(id ID) {
	if id != s.AgedFrom() {
		s.ownTerms().agedFrom = id
	}
}
