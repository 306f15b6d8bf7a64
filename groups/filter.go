package groups

import (
	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/stream"
)

// A group with FILTER has a flow. The flow looks at each entry when it is appended, and keeps only
// the matching ones as unread. The other entries count as read. So the lag of the group is exact,
// and readers are woken only for entries that they get.

// noteFilter updates Set.filtering after the rules of g have changed, or g was removed.
func (x *Set) noteFilter(g *Group, filters bool) {
	if ix := x.index; ix != nil && ix.router != nil {
		var f *filter.Filter
		if filters {
			f = g.Rules().Filter
		}
		ix.router.set(text(g.name), ix.places[text(g.name)], f)
	}
	switch {
	case filters && x.filtering == nil:
		x.filtering = btrees.New(func(a, b string) bool { return a < b })
		fallthrough
	case filters:
		btrees.Of(x.filtering).Set(text(g.name))
	case x.filtering != nil:
		btrees.Of(x.filtering).Delete(text(g.name))
		if btrees.Of(x.filtering).Len() == 0 {
			x.filtering = nil
		}
	}
	if ix := x.index; filters && ix != nil && !ix.placing.running {
		ix.routed(x) // else the next XADD would add all groups at once
	}
}

// Filters reports whether any group has a filter.
func (x *Set) Filters() bool { return x.filtering != nil }

// EachFiltering visits the groups that have a filter, in the order of their names. visit may change
// the group, but not its rules.
func (x *Set) EachFiltering(visit func(*Group)) {
	btrees.Of(x.filtering).Scan(func(name string) bool {
		g := x.named(name)
		visit(x.owned(g))
		return true
	})
}

// Filters reports whether the group has a filter.
func (g *Group) Filters() bool { return g.Rules() != nil && g.Rules().Filter != nil }

// Unexamined reports whether s has unread entries that the group's filter has yet to examine.
func (g *Group) Unexamined(s *stream.Stream) bool { return g.flowing().unseen(s) }

// Sift lets a group with a filter look at the entries that were just appended to s. It leaves them
// to CatchUp if that is working through a backlog.
func (d *Dealer) Sift(g *Group, s *stream.Stream, nowMS int64) {
	if g.flowing().lookAtMS != 0 {
		g.LookSoon(s, nowMS) // a lazy flow may have lost its bundles
		return
	}
	d.begin(g, s, nowMS, fewSteps)
	if d.prepare() {
		d.lookAhead()
	}
	d.sifting = true
	d.End()
}

// Sifted is called after a group has filtered new entries. last is the group's previous LastID, and
// passed has the entries that did not match. If several groups have done the same, it is called for
// only one of them, unless the stream has a history.
type Sifted func(g *Group, last stream.ID, passed []stream.ID)

// SiftAll does what Sift does for all groups of x that have a filter, in the order of their names.
// memo belongs to the entry that was just appended to s.
func (d *Dealer) SiftAll(x *Set, s *stream.Stream, memo *field.Memo, nowMS int64, sifted Sifted) {
	d.memo, d.passed[0] = memo, s.LastID()
	if ix := x.indexed(); ix != nil && d.seekNewest(s) {
		d.route(x, ix, s, nowMS, sifted)
	} else {
		x.EachFiltering(func(g *Group) { d.siftOne(g, s, nowMS, sifted) })
	}
	d.memo, d.newest = nil, stream.Cursor{}
}

func (d *Dealer) seekNewest(s *stream.Stream) bool {
	d.newest = s.Scan(s.LastID(), stream.MaxID)
	return d.newest.Next()
}

func (d *Dealer) siftOne(g *Group, s *stream.Stream, nowMS int64, sifted Sifted) {
	last, spent := g.last, d.spent
	d.Sift(g, s, nowMS)
	d.spent = spent + siftSteps // the steps of the op assume that each group parses the entry
	sifted(g, last, d.TakeFiltered())
}

// own returns an existing group for writing, like Set.Get, and counts the steps that this takes.
func (d *Dealer) own(x *Set, name string) *Group {
	g, _ := btrees.MapOf(&x.groups).Get(name)
	d.spent++
	if g.epoch != x.epoch {
		d.spent += copySteps
	}
	return x.present(x.owned(g))
}

// memoOf returns the memo of the entry under c, nil if there is none.
func (d *Dealer) memoOf(c *stream.Cursor) *field.Memo {
	if d.memo != nil && c.ID() == d.passed[0] {
		return d.memo
	}
	return nil
}

// TakeSteps returns the work since the last call, in the steps of package budget.
func (d *Dealer) TakeSteps() (steps int) {
	steps, d.spent = d.spent+d.matcher.TakeSteps(), 0
	return steps
}

// wants reports whether the group's filter lets the entry under c pass. If it does not, the entry
// counts as read.
func (d *Dealer) wants(c *stream.Cursor) bool {
	if d.filter == nil {
		return true
	}
	d.matcher.Memo = d.memoOf(c)
	matches := d.matcher.Match(d.filter, c)
	if steps := d.matcher.Arithmetic(); steps > 0 && d.Op != nil && d.Op.Corrects() {
		d.steps -= steps
	}
	d.steps -= d.filter.Steps(c.PackedBytes())
	if matches {
		return true
	}
	d.f.Pass(c.ID())
	d.g.Counters().Filtered++
	d.filtered, d.changed = append(d.filtered, c.ID()), true
	return false
}

// TakeFiltered returns the entries that a filter has skipped since the last call. They are valid
// until the Dealer is used again.
func (d *Dealer) TakeFiltered() (ids []stream.ID) {
	ids, d.filtered = d.filtered, d.filtered[:0]
	return ids
}

// Searching reports whether the last deliveries of a group with a filter ended because the steps
// were used up. Another op may find more entries.
func (d *Dealer) Searching() bool { return d.searching }
