package stream

import (
	"unsafe"

	"github.com/streamd/streamd/internal/btrees"
)

// Terms are the deadline and the name of an entry. The zero value has neither.
type Terms struct {
	DeadlineMS int64 // when the entry expires; 0: as the stream's options say
	Name       Name
	SinceMS    int64 // time of the first in a series of entries that replaced each other
}

// terms has the Terms of a stream's entries. An item leaves its table together with its entry.
type terms struct {
	deadlines        table // deadlines of the entries in the stream that have not expired
	delayedDeadlines table
	expired          table // entries that stay although they have expired; no values
	agedFrom         ID    // see AgedFrom
	review           ID    // see ReviewExpired

	names        table // maps the hash of a name to the entry that owns it
	named        table // maps the id of an entry in the stream to the first half of that hash
	delayedNames table // the same for delayed entries
	freeTo       ID    // names of entries up to this id are free, but still in the tables

	// These fields save searches when entries replace each other. They are not part of the state.
	nameless ID // the entry that has lost its name last
	removed  removal
}

const (
	idsInPage   = 256
	namesInPage = 64
)

func newTerms() *terms {
	return &terms{
		deadlines:        table{width: timeBytes, pageItems: idsInPage, soonest: btrees.New(pageTimeLess), sealedMS: Forever},
		delayedDeadlines: table{width: timeBytes, pageItems: idsInPage},
		expired:          table{pageItems: idsInPage},
		names:            table{width: holderBytes, pageItems: namesInPage},
		named:            table{width: halfHashBytes, pageItems: idsInPage},
		delayedNames:     table{width: halfHashBytes, pageItems: idsInPage},
	}
}

// tables returns the tables in the order of their tags in the encoding.
func (x *terms) tables() [6]*table {
	return [...]*table{&x.deadlines, &x.delayedDeadlines, &x.expired, &x.names, &x.named, &x.delayedNames}
}

// marks returns the ids that are part of the state, in the order of the encoding.
func (x *terms) marks() [3]*ID { return [...]*ID{&x.agedFrom, &x.review, &x.freeTo} }

func (x *terms) fork() *terms {
	if x == nil {
		return nil
	}
	c := *x
	for i, t := range x.tables() {
		*c.tables()[i] = t.fork()
	}
	return &c
}

// len counts the items of all tables.
func (x *terms) len() int64 {
	if x == nil {
		return 0
	}
	return x.deadlines.n + x.delayedDeadlines.n + x.expired.n + x.names.n
}

func (x *terms) sizeBytes() int64 {
	if x == nil {
		return 0
	}
	return int64(unsafe.Sizeof(*x)) + x.deadlines.memory + x.delayedDeadlines.memory + x.expired.memory +
		x.names.memory + x.named.memory + x.delayedNames.memory
}

// terms returns the terms of the entries, nil if no entry ever had any.
func (s *Stream) terms() *terms {
	if s.ext == nil {
		return nil
	}
	return s.ext.terms
}

// ownTerms returns the terms of the entries, and makes the tables if there are none.
func (s *Stream) ownTerms() *terms {
	if s.extend().terms == nil {
		s.ext.terms = newTerms()
	}
	return s.ext.terms
}

// Timed reports whether the stream has, or may have, delayed entries, deadlines, names or totals.
func (s *Stream) Timed() bool {
	return s.ext != nil && (s.ext.delayed.n > 0 || s.ext.delayDisk != nil || s.ext.terms != nil || s.ext.totals != nil)
}

// SetTerms gives terms to the entry id of the stream. A deadline replaces the entry's old one. A
// name may be given only to an entry without one, and is taken from any other entry that has it.
func (s *Stream) SetTerms(id ID, t Terms) {
	if t.DeadlineMS != 0 {
		s.ownTerms().deadlines.setDeadline(id, t.DeadlineMS)
	}
	if t.Name != (Name{}) {
		s.ownTerms().assignName(t.Name, Holder{ID: id, SinceMS: t.SinceMS})
	}
}

// SetDelayedTerms is SetTerms for a delayed entry.
func (s *Stream) SetDelayedTerms(id ID, t Terms) {
	if t.DeadlineMS != 0 {
		value, _ := s.ownTerms().delayedDeadlines.put(id)
		putTime(value, t.DeadlineMS)
	}
	if t.Name != (Name{}) {
		s.ownTerms().assignName(t.Name, Holder{ID: id, SinceMS: t.SinceMS, Delayed: true})
	}
}

// takeDelayedTerms removes the terms of a delayed entry, and returns them.
func (s *Stream) takeDelayedTerms(id ID) (t Terms) {
	if x := s.terms(); x != nil {
		var value [timeBytes]byte
		if x.delayedDeadlines.remove(id, value[:]) {
			t.DeadlineMS = timeIn(value[:])
		}
		t.Name, t.SinceMS = x.free(id, true)
	}
	return t
}

// forget is called when the entry id has left the stream.
func (x *terms) forget(id ID) {
	x.deadlines.remove(id, nil)
	x.expired.remove(id, nil)
	if id != x.nameless {
		x.free(id, false)
	}
}

// forgetRange is called when the entries from first to last have left the stream.
func (x *terms) forgetRange(first, last ID) {
	var ids []ID
	for _, t := range [...]*table{&x.deadlines, &x.expired, &x.named} {
		t.each(first, func(id ID, _ []byte) bool {
			if last.Less(id) {
				return false
			}
			ids = append(ids, id)
			return true
		})
	}
	for _, id := range ids {
		x.forget(id)
	}
}

// forgetOldest is called when the oldest entries have left the stream.
func (s *Stream) forgetOldest() {
	x, to := s.terms(), s.lastID
	if x == nil {
		return
	}
	if s.length > 0 {
		to, _ = s.first.Prev()
	}
	x.deadlines.removeUpTo(to)
	x.expired.removeUpTo(to)
	s.FreeNamesUpTo(to)
}
