package groups

import (
	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// A group counts each entry that leaves the stream before the group has read it. Thousands of
// groups that nobody reads would all count the same entries. So a set with an index counts such an
// entry once, in a tally. A group joins the tally when it has missed an entry, and leaves it when
// it has read an entry that the tally is about to count.
//
// Only the sum of a group's counter and its share of the tally is state, see Set.Counted.

// tally names a counter that the set keeps for many groups at once.
type tally uint8

const (
	expiredTally tally = iota // Counters.Expired
	lostTally                 // Counters.Lost of idle groups
	tallies
)

func (t tally) counter(c *Counters) *int64 {
	if t == expiredTally {
		return &c.Expired
	}
	return &c.Lost
}

// applies reports whether g counts entries of this kind.
func (t tally) applies(g *Group) bool { return t == expiredTally || g.Idle() }

// has reports whether g is in the tally.
func (t tally) has(g *Group) bool { return g.ext != nil && g.ext.tallyFrom[t] != 0 }

// suits reports whether g can join the tally: it would count every entry above seenTo, and do
// nothing else with it.
func (t tally) suits(g *Group) bool {
	last, _ := g.LastPending()
	return t.applies(g) && !g.Filters() && !g.PassesAny() && !g.seenTo().Less(last) &&
		(t == lostTally || !g.buriesExpired())
}

// aheadOf returns the ids that g has not seen, unless g is in the tally.
func (t tally) aheadOf(g *Group) (span, bool) {
	from, more := g.seenTo().Next()
	return span{from, stream.MaxID}, more && !t.has(g) && t.applies(g)
}

// seenBy returns the ids that the tally must not count while g is in it.
func (t tally) seenBy(g *Group) (span, bool) {
	if t.has(g) && t.suits(g) {
		return span{to: g.seenTo()}, true
	}
	return span{to: stream.MaxID}, t.has(g)
}

// Counted returns the counters of g, a group of x.
func (x *Set) Counted(g *Group) Counters {
	c := g.Counted()
	for t := range tallies {
		if t.has(g) {
			*t.counter(&c) += x.tallied[t] + 1 - g.ext.tallyFrom[t]
		}
	}
	return c
}

// Expire is UpdateNeeding for an entry that has expired. If a group would only count the entry,
// Expire may count it instead of calling change.
func (x *Set) Expire(id stream.ID, change func(*Group)) {
	if x.Referenced(id) {
		x.miss(expiredTally, id, change)
	}
}

// LoseIdle counts a removed entry as lost in the idle groups that have not read it. It reports
// whether an idle group needed the entry.
func (x *Set) LoseIdle(id stream.ID) (needed bool) {
	tallied := x.Referenced(id) && x.miss(lostTally, id, func(g *Group) {
		// A group that has the entry pending counts it later, when it finds that the entry is gone.
		needed = true
		if g.last.Less(id) && !g.ReadAhead(id) {
			g.Counters().Lost++
		}
	})
	return needed || tallied
}

// Joining or leaving a tally takes several times as long as counting an entry. So one call moves
// one group for each movedShare that it visits, and lets minJoining more join.
const (
	movedShare = 4
	minJoining = 256
)

// miss calls change for the groups that need the entry id, unless the tally counts the entry for
// them. It reports whether the tally has counted the entry.
func (x *Set) miss(t tally, id stream.ID, change func(*Group)) (tallied bool) {
	needs := func(g *Group, id stream.ID) bool { return g.Needs(id) && t.applies(g) }
	ix := x.indexed()
	if ix == nil {
		x.updateSome(func(g *Group) bool { return needs(g, id) }, change)
		return false
	}
	ix.leaveHead(x, id)
	if tallied = x.fitTally(t, id); tallied {
		x.tallied[t]++
	} else {
		btrees.Of(ix.ranges(x, seenBy+concern(t))).Scan(func(at spanItem) bool {
			if at.to.Less(id) {
				x.found = append(x.found, x.named(at.name))
			}
			return at.to.Less(id)
		})
	}
	x.find(aheadOf+concern(t), id, needs)
	if x.flows > 0 {
		x.find(listedIn, id, needs)
	}
	if x.Pending(id) {
		x.find(pendingIn, id, needs)
	}
	joining := minJoining + len(x.found)/movedShare
	x.updateFound(func(g *Group) {
		// The group's own counter tells the codec that the group has something to write.
		change(g)
		if joining > 0 && g.ext != nil && *t.counter(&g.ext.counters) > 0 &&
			!t.has(g) && g.seenTo().Less(id) && t.suits(g) {
			g.mustOwn()
			g.ext.tallyFrom[t], joining = x.tallied[t]+1, joining-1
		}
	})
	return tallied
}

// fitTally removes the groups that have seen the entry id from a tally. It reports whether the
// tally now has groups, and all of them count the entry. It gives up if most groups have seen the
// entry, because visiting the others is cheaper then.
func (x *Set) fitTally(t tally, id stream.ID) bool {
	c, behind := seenBy+concern(t), 0
	members := btrees.Of(x.index.ranges(x, c))
	leaving := members.Len()
	if middle, ok := members.GetAt(leaving / 2); ok && !middle.to.Less(id) {
		members.Scan(func(at spanItem) bool {
			behind++
			return at.to.Less(id)
		})
		leaving = behind / movedShare
	}
	for ; ; leaving-- {
		last, ok := btrees.Of(x.index.ranges(x, c)).Max()
		if !ok || last.to.Less(id) || leaving <= 0 && last.to != stream.MaxID {
			return ok && last.to.Less(id)
		}
		g := x.owned(x.named(last.name))
		g.mustOwn()
		sum := x.Counted(g)
		*t.counter(&g.ext.counters), g.ext.tallyFrom[t] = *t.counter(&sum), 0
	}
}
