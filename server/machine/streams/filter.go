package streams

import (
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// A group with FILTER counts the entries that do not match as read and acknowledged (package
// groups). This file does what follows from that for the stream.

// sift lets the groups with a filter look at the entry that was just appended to o.
func sift(m *machine.Machine, at *machine.Op, key []byte, o *machine.Object) {
	if m.Follows() {
		return
	}
	x := scratchOf(m)
	x.unwanted = x.unwanted[:0]
	o.Groups.EachFiltering(func(g *groups.Group) {
		last := g.LastID()
		x.sifter.Sift(g, o.Stream, at.ClockMS())
		lastMoved(o, g, last)
		ids := x.sifter.TakeFiltered()
		noteFiltered(m, o, g, ids)
		x.unwanted = append(x.unwanted, ids...)
	})
	slices.SortFunc(x.unwanted, stream.ID.Compare)
	dropFiltered(m, at.DB, key, o, slices.Compact(x.unwanted))
}

// filtered is called when a Dealer has ended its work for the group.
func (l *lifeOf) filtered(d *groups.Dealer) {
	ids := d.TakeFiltered()
	noteFiltered(l.m, l.o, l.g, ids)
	dropFiltered(l.m, l.op.DB, l.key, l.o, ids)
}

func noteFiltered(m *machine.Machine, o *machine.Object, g *groups.Group, ids []stream.ID) {
	for _, id := range ids {
		noteIn(m, o, g, stream.Filtered, &groups.Pending{ID: id})
	}
}

// dropFiltered is called when filters have passed over entries. If no group needs such an entry,
// its name is free, and DELETEACKED removes it.
func dropFiltered(m *machine.Machine, db int, key []byte, o *machine.Object, ids []stream.ID) {
	if len(ids) == 0 {
		return
	}
	m.Event(db, 't', "xfiltered", key)
	if !o.Surveyed {
		censusOf(m, db, o) // while the entries are there
	}
	length := o.Stream.Len()
	for _, id := range ids {
		if o.Stream.Timed() && !needed(o, id) {
			o.Stream.FreeName(id)
		}
		if release(m, o, id) {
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
	return c.Next() && !scratchOf(m).matcher.Match(g.Rules().Filter, &c)
}
