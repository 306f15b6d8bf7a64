package groups

import "github.com/streamd/streamd/stream"

// Keeping is what the option KEEP remembers about a stream, beside Marks.
type Keeping struct {
	// Filters have passed over the backlog from PassedFrom to PassedTo since PassedMS. PassedMS is 0
	// if there is no such backlog.
	PassedFrom, PassedTo stream.ID
	PassedMS             int64
	// Refiltered reports whether a filter has changed since, and so no longer shows what it passed.
	Refiltered bool
	// LettersDueMS is when the dead letters that KEEP has spared are checked again; 0: there are none.
	LettersDueMS int64
	// Early counts the entries that were deleted before their time. The last one went at EarlyMS.
	Early, EarlyMS int64
}

// Keeping returns the value of SetKeeping.
func (x *Set) Keeping() Keeping {
	if x.keeping == nil {
		return Keeping{}
	}
	return *x.keeping
}

// SetKeeping stores k. Any value but the zero value needs version 6 of the encoding.
func (x *Set) SetKeeping(k Keeping) {
	if k == (Keeping{}) {
		x.keeping = nil
	} else if k != x.Keeping() {
		stored := k
		x.keeping = &stored
	}
}

// Passed reports whether the group has read the entry id, or its filter has passed over it.
func (g *Group) Passed(id stream.ID) bool {
	return g.Began().Less(id) && (!g.last.Less(id) || g.ReadAhead(id))
}

func (e *encoder) keeping(k Keeping) {
	e.id(k.PassedFrom)
	e.id(k.PassedTo)
	e.int(k.PassedMS)
	e.bool(k.Refiltered)
	e.int(k.LettersDueMS)
	e.int(k.Early)
	e.int(k.EarlyMS)
}

func (d *decoder) keeping() Keeping {
	k := Keeping{
		PassedFrom:   d.id(),
		PassedTo:     d.id(),
		PassedMS:     d.int(),
		Refiltered:   d.bool(),
		LettersDueMS: d.int(),
		Early:        d.int(),
		EarlyMS:      d.int(),
	}
	if min(k.PassedMS, k.LettersDueMS, k.Early, k.EarlyMS) < 0 {
		d.fail("bad figures of KEEP")
	}
	return k
}
