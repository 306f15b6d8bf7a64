package groups

import (
	"bytes"
	"slices"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// An entry can concern a group in several ways: it may be pending there, or unread, and so on. For
// each such concern, the index keeps one range of ids per group, outside of which no entry concerns
// the group. The index sorts the ranges of a concern when it is first queried, and updates the
// changed groups at each later query. So a stream pays only for the queries that its options need.

// concern is a way in which entries concern groups.
type concern uint8

const (
	pendingIn  concern = iota // the group has the entry pending
	listedIn                  // the group's flow lists the entry as unread or pending
	receivedBy                // the group has read the entry, or passed over it
	readByFlow                // the group's flow has read the entry or a later one
	buriedBy                  // the group makes dead letters of expired entries

	// The next two are for each tally, whose number is added.
	aheadOf                               // the group is not in the tally, and has not seen the entry
	seenBy   = aheadOf + concern(tallies) // the group is in the tally, but has seen the entry
	concerns = seenBy + concern(tallies)
)

// span is a range of ids, with both ends.
type span struct{ from, to stream.ID }

// spanOf returns the ids that may concern g. ok is false if none does.
func (c concern) spanOf(g *Group) (s span, ok bool) {
	switch f := g.flowing(); {
	case c == pendingIn:
		s.from, ok = g.FirstPending()
		s.to, _ = g.LastPending()
	case c == listedIn && f != nil:
		s, ok = pendingIn.spanOf(g)
		if oldest, waits := f.Oldest(); waits {
			if !ok || oldest.Less(s.from) {
				s.from = oldest
			}
			s.to, ok = higher(s.to, f.Looked()), true
		}
	case c == receivedBy:
		s.from, _ = g.Began().Next()
		s.to = g.atMost(g.seenTo())
		ok = g.Began().Less(s.to)
	case c == readByFlow && f != nil:
		s.to, ok = g.atMost(f.Highest()), true
	case c == buriedBy:
		s.to, ok = stream.MaxID, g.buriesExpired()
	case c >= seenBy:
		return tally(c - seenBy).seenBy(g)
	case c >= aheadOf:
		return tally(c - aheadOf).aheadOf(g)
	}
	return s, ok
}

// atMost returns an upper bound for a position of the group, valid until the group's range is next
// updated. A group with a filter skips new entries without such an update, so its bound is
// stream.MaxID.
func (g *Group) atMost(id stream.ID) stream.ID {
	if g.Filters() {
		return stream.MaxID
	}
	return id
}

// seenTo returns the id up to which the group has read entries, or its flow has looked at them.
func (g *Group) seenTo() stream.ID {
	if f := g.flowing(); f != nil {
		return higher(g.last, f.Looked())
	}
	return g.last
}

func (g *Group) buriesExpired() bool { return g.Rules() != nil && g.Rules().BuriesExpired }

// spans has the ranges of all groups for one concern.
type spans struct {
	tree  *btrees.Tree[spanItem]
	filed map[*indexEntry]span
	stale []*indexEntry // groups that have changed or were removed since the last update
}

type spanItem struct {
	span
	name string
}

func spanLess(a, b spanItem) bool {
	switch {
	case a.to != b.to:
		return a.to.Less(b.to)
	case a.from != b.from:
		return a.from.Less(b.from)
	}
	return a.name < b.name
}

// Steps of work, see TakeSteps.
const (
	fileSteps    = 4  // cost of updating the range of a group
	spansPerStep = 16 // ranges that are skipped in one step
)

// TakeSteps returns the work that searches for groups have taken since the last call, in the steps
// of package budget.
func (x *Set) TakeSteps() (steps int) {
	if x.index != nil {
		steps, x.index.steps = x.index.steps, 0
	}
	return steps
}

// outdate notes that the ranges of a group may have changed.
func (ix *index) outdate(p *indexEntry) {
	if ix.sorted&^p.stale == 0 {
		return
	}
	for c, s := range ix.spans {
		switch bit := uint16(1) << c; {
		case s == nil || p.stale&bit != 0:
		case len(s.stale) > 2*len(ix.places): // groups come and go, but nothing queries the ranges
			ix.spans[c], ix.sorted = nil, ix.sorted&^bit
		default:
			s.stale, p.stale = append(s.stale, p), p.stale|bit
		}
	}
}

// ranges returns the current ranges of a concern. The index must be complete.
func (ix *index) ranges(x *Set, c concern) *btrees.Tree[spanItem] {
	ix.settle()
	if ix.spans[c] == nil {
		ix.sort(x, c)
	}
	s := ix.spans[c]
	for _, p := range s.stale { // a group that is gone comes before a new one of its name
		p.stale &^= 1 << c
		is, has := span{}, false
		if ix.places[p.name] == p {
			is, has = p.spanOf(c, x.named(p.name))
		}
		was, had := s.filed[p]
		ix.steps++
		if had == has && (!has || was == is) {
			continue
		}
		ix.steps += fileSteps
		if had {
			btrees.Of(s.tree).Delete(spanItem{was, p.name})
			delete(s.filed, p)
		}
		if has {
			btrees.Of(s.tree).Set(spanItem{is, p.name})
			s.filed[p] = is
		}
	}
	clear(s.stale)
	s.stale = s.stale[:0]
	return s.tree
}

// sort makes the ranges of a concern.
func (ix *index) sort(x *Set, c concern) {
	var items []spanItem
	x.Ascend(func(g *Group) bool {
		if is, has := ix.places[text(g.name)].spanOf(c, g); has {
			items = append(items, spanItem{is, text(g.name)})
		}
		return true
	})
	s := &spans{tree: btrees.New(spanLess), filed: make(map[*indexEntry]span, len(items))}
	for _, item := range items {
		s.filed[ix.places[item.name]] = item.span
	}
	for _, p := range ix.places {
		p.stale &^= 1 << c
	}
	load(s.tree, items, spanLess)
	ix.spans[c], ix.sorted, ix.steps = s, ix.sorted|1<<c, ix.steps+x.Len()
}

// anyConcerned reports whether test is true for a group. It calls test, in no particular order, for
// all groups that the entry id concerns, and maybe for others.
func (x *Set) anyConcerned(c concern, id stream.ID, test func(*Group) bool) (found bool) {
	ix := x.indexed()
	if ix == nil {
		x.Ascend(func(g *Group) bool {
			found = test(g)
			return !found
		})
		return found
	}
	passed := 0
	btrees.Of(ix.ranges(x, c)).Ascend(spanItem{span: span{to: id}}, func(at spanItem) bool {
		if id.Less(at.from) {
			passed++
			return at.to != stream.MaxID
		}
		ix.steps++
		found = test(x.named(at.name))
		return !found
	})
	ix.steps += passed / spansPerStep
	return found
}

// find appends to x.found the groups that the entry id concerns and for which wanted returns true.
func (x *Set) find(c concern, id stream.ID, wanted func(*Group, stream.ID) bool) {
	x.anyConcerned(c, id, func(g *Group) bool {
		if wanted(g, id) {
			x.found = append(x.found, g)
		}
		return false
	})
}

// updateFound calls change once for each group of x.found, in the order of their names.
func (x *Set) updateFound(change func(*Group)) {
	found := x.found
	x.found = nil // change may search too
	slices.SortFunc(found, func(a, b *Group) int { return bytes.Compare(a.name, b.name) })
	for _, g := range slices.Compact(found) {
		change(x.owned(g))
	}
	if x.index != nil {
		x.index.steps += len(found)
	}
	clear(found)
	x.found = found[:0]
}

// UpdateHolding calls change, in the order of their names, for the groups that have id pending.
func (x *Set) UpdateHolding(id stream.ID, change func(*Group)) {
	if x.Pending(id) {
		x.find(pendingIn, id, (*Group).holds)
		x.updateFound(change)
	}
}

// PendingBesides reports whether a group other than g has id pending.
func (x *Set) PendingBesides(g *Group, id stream.ID) bool {
	return x.anyConcerned(pendingIn, id, func(other *Group) bool {
		return other.holds(id) && !bytes.Equal(other.name, g.name)
	})
}

// Received reports whether some group has read the entry id, or passed over it.
func (x *Set) Received(id stream.ID) bool {
	return x.anyConcerned(receivedBy, id, func(g *Group) bool { return g.Passed(id) })
}

// EachBurying visits the groups that make dead letters of expired entries, for reading.
func (x *Set) EachBurying(visit func(*Group)) {
	x.anyConcerned(buriedBy, stream.MaxID, func(g *Group) bool {
		if g.buriesExpired() {
			visit(g)
		}
		return false
	})
}
