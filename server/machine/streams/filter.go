package streams

import (
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// A group with FILTER counts the entries that do not match as read and acknowledged (package
// groups). This file applies the consequences to the stream.

// sift lets the groups with a filter look at the entry that was just appended to o.
func sift(m *machine.Machine, at *machine.Op, key []byte, o *machine.Object) {
	if m.Follows() {
		return
	}
	x, newest := scratchOf(m), o.Stream.LastID()
	x.unwanted, x.sifter.Level = x.unwanted[:0], at
	traces, kept := o.Stream.History() != nil, false
	x.sifter.SiftAll(o.Groups, o.Stream, memoOf(m, o), at.ClockMS(), func(g *groups.Group, last stream.ID, ids []stream.ID) {
		lastMoved(o, g, last)
		if traces {
			noteFiltered(m, o, g, ids)
			m.Spend(len(ids))
		}
		switch n := len(x.unwanted); {
		case len(ids) == 0:
			kept = kept || !g.Idle() && g.Unread(newest)
		case len(ids) > 1 || n == 0 || x.unwanted[n-1] != ids[0]:
			x.unwanted = append(x.unwanted, ids...)
		}
	})
	x.sifter.Level = nil
	m.Spend(x.sifter.TakeSteps())
	if kept && len(x.unwanted) == 1 && x.unwanted[0] == newest { // the groups need not be checked
		m.Event(at.DB, 't', "xfiltered", key)
		return
	}
	slices.SortFunc(x.unwanted, stream.ID.Compare)
	dropFiltered(m, at, key, o, slices.Compact(x.unwanted))
}

// filtered is called when a Dealer has ended its work for the group.
func (l *lifeOf) filtered(d *groups.Dealer) {
	d.Level = nil
	ids := d.TakeFiltered()
	l.m.Spend(d.TakeSteps())
	noteFiltered(l.m, l.o, l.g, ids)
	dropFiltered(l.m, l.op, l.key, l.o, ids)
}

func noteFiltered(m *machine.Machine, o *machine.Object, g *groups.Group, ids []stream.ID) {
	for _, id := range ids {
		noteIn(m, o, g, stream.Filtered, &groups.Pending{ID: id})
	}
}

// dropFiltered is called when filters have passed over entries. If no group needs such an entry,
// its name is free, and DELETEACKED removes it.
func dropFiltered(m *machine.Machine, op *machine.Op, key []byte, o *machine.Object, ids []stream.ID) {
	if len(ids) == 0 {
		return
	}
	db := op.DB
	m.Event(db, 't', "xfiltered", key)
	if !o.Surveyed {
		censusOf(m, db, o) // count before the entries are removed
	}
	length := o.Stream.Len()
	for _, id := range ids {
		notePassed(op, o, id)
		if o.Stream.Timed() && !needed(o, id) {
			o.Stream.FreeName(id)
		}
		if release(m, op, o, id, true) {
			o.Stream.Counters().Filtered++
		}
	}
	if o.Stream.Len() < length {
		m.Event(db, 't', "xdel", key)
		m.Changed(db, key, machine.Dirty)
	}
}

// unwanted reports whether g has a filter that the entry id of o does not match.
func unwanted(m *machine.Machine, o *machine.Object, g *groups.Group, id stream.ID) bool {
	if !g.Filters() {
		return false
	}
	c := o.Stream.Scan(id, id)
	return c.Next() && !meets(m, g.Rules().Filter, &c)
}

// meets reports whether the entry under c matches f.
func meets(m *machine.Machine, f *filter.Filter, c *stream.Cursor) bool {
	matcher := &scratchOf(m).matcher
	ok := matcher.Match(f, c)
	m.Spend(matcher.TakeSteps())
	return ok
}
