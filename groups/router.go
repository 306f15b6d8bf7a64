package groups

import (
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/stream"
)

// router dispatches new entries to many groups with filters. It is a part of the index, and only
// saves time: it changes no result.
//
// A group is at rest if, for an entry that does not match, Dealer.Sift would only skip the entry.
// The router defers the skipping to Set.present. Any other change of the group ends its rest.
type router struct {
	routes  []*route // in the order of the names
	filters filter.Index[*route]
	matched []*route // scratch space of the method route

	// head is the LastID of all groups that are at rest and have no unread entries. index.read
	// lists these groups at stream.MaxID, so that they need not be moved with each entry.
	head   stream.ID
	atHead [2]int // number of groups at the head: those that are not idle, and idle ones

	bundledTo stream.ID // LastBundledID of the stream at the last entry
}

// route is the router's data about a group.
type route struct {
	g      *Group    // nil: the group is not at rest, and the next four fields mean nothing
	lowest stream.ID // the rest ends when this entry is trimmed
	unread bool      // the flow has unread entries, so LastID stands still
	timed  bool      // the rest may end by time alone
	dry    bool      // `>` has nothing to deliver

	unsettled bool // Group.unsettled was true when the rest began

	atHead  bool // counted in router.atHead
	matches bool // the filter matches the current entry

	sureTo stream.ID // LastBundledID for which siftsInMemory was true during this rest

	name   string
	place  *indexEntry
	filter *filter.Filter
	item   *filter.Item[*route]
}

// Costs in the steps of package budget.
const (
	siftSteps     = 8  // Dealer.Sift, without its filter
	copySteps     = 32 // copying a group that an image shares
	passesPerStep = 32 // groups at rest that pass over an entry
)

// routed returns the router of a complete index, and builds it on first use.
func (ix *index) routed(x *Set) *router {
	if ix.router == nil {
		ix.router = &router{}
		btrees.Of(x.filtering).Scan(func(name string) bool {
			ix.router.set(name, ix.places[name], x.named(name).Rules().Filter)
			return true
		})
	}
	return ix.router
}

func (v *router) find(name string) (at int, found bool) {
	return slices.BinarySearchFunc(v.routes, name, func(r *route, name string) int { return strings.Compare(r.name, name) })
}

// set gives a group the filter f, which may be nil. p is nil if the group was destroyed.
func (v *router) set(name string, p *indexEntry, f *filter.Filter) {
	at, found := v.find(name)
	if found {
		r := v.routes[at]
		if r.filter.Equal(f) {
			return
		}
		v.wake(r.place)
		v.filters.Remove(r.item)
		v.routes, r.place.route = slices.Delete(v.routes, at, at+1), nil
	}
	if f != nil {
		p.route = &route{name: p.name, place: p, filter: f}
		p.route.item = v.filters.Add(f, p.route)
		v.routes = slices.Insert(v.routes, at, p.route)
	}
}

// wake ends the rest of a group. index.update then moves the group to its true position. v may be
// nil.
func (v *router) wake(p *indexEntry) {
	if r := p.route; r != nil {
		if r.atHead {
			*v.numAtHead(p.idle)--
		}
		r.g, r.atHead = nil, false
	}
}

func (v *router) numAtHead(idle bool) *int {
	if idle {
		return &v.atHead[1]
	}
	return &v.atHead[0]
}

// lowestAtHead returns the LastID of the idle groups at the head, or of the others. It returns
// stream.MaxID if there are none. v may be nil.
func (v *router) lowestAtHead(idle bool) stream.ID {
	if v == nil || *v.numAtHead(idle) == 0 {
		return stream.MaxID
	}
	return v.head
}

// spanOf is concern.spanOf for the group at p. No entry is ahead of a group at the head, as long as
// the caller has called leaveHead.
func (p *indexEntry) spanOf(c concern, g *Group) (s span, ok bool) {
	if c >= aheadOf && c < seenBy && p.route != nil && p.route.atHead {
		return s, false
	}
	return c.spanOf(g)
}

// leaveHead moves the groups at the head to their true positions, if they have yet to read the
// entry id.
func (ix *index) leaveHead(x *Set, id stream.ID) {
	if v := ix.router; v != nil && v.head.Less(id) && v.atHead != [2]int{} {
		for _, r := range v.routes {
			if r.atHead {
				ix.update(r.place, x.named(r.name), false)
				ix.steps += fileSteps
			}
		}
	}
}

// rest puts g at rest if it has nothing to do. settled says that Dealer.Sift has just run.
func (ix *index) rest(r *route, g *Group, s *stream.Stream, nowMS int64, settled bool) {
	ix.settle()
	f := g.flowing()
	oldest, unread := f.Oldest()
	r.g = nil
	switch {
	case f.lookAtMS != 0 || f.sweeping || !f.Tracks() || f.NumUnlinked() > 0 || !f.Rules().On():
	case unread && (!settled || f.Highest().Less(oldest)): // Group.settle may yet move LastID
	case g.PassesAny() || f.Looked().Less(g.last) || f.NeedsSweep(g.SweepTo(s)) || f.NeedsWake(nowMS):
	default:
		r.g, r.lowest, r.unread, r.timed = g, f.Lowest(), unread, f.Timed()
		r.sureTo, r.unsettled = stream.ID{}, g.unsettled()
		r.dry = !unread && f.AllHeld() && !f.lapsed
	}
}

// pass makes a group at rest skip the new entry at once.
func (ix *index) pass(r *route, g *Group, to passes) {
	g.passTo(to)
	if !r.unread && !r.atHead {
		ix.moveInRead(r.place, r.place.idle, stream.MaxID)
		ix.outdate(r.place)
		r.atHead = true
		*ix.router.numAtHead(r.place.idle)++
	}
}

// arrival is a new entry that the router is dispatching.
type arrival struct {
	s     *stream.Stream
	id    stream.ID
	first stream.ID // first entry of s
	nowMS int64

	// unbundled says that entries have left the bundles, so Dealer.End may settle more groups.
	unbundled bool

	looked stream.ID // last argument of follows
	isNext bool      // last result of follows
}

// follows reports whether a is the next entry after an id.
func (a *arrival) follows(looked stream.ID) bool {
	if looked != a.looked {
		from, _ := looked.Next()
		c := a.s.Scan(from, stream.MaxID)
		a.looked, a.isNext = looked, looked.Less(a.id) && c.Next() && c.ID() == a.id
	}
	return a.isNext
}

// rests reports whether the group of r is still at rest.
func (a *arrival) rests(r *route) bool {
	return r.g != nil && !r.lowest.Less(a.first) && !a.unbundled && !r.mayMove(a.s) &&
		(!r.timed || !r.g.ext.flow.NeedsWake(a.nowMS))
}

// mayMove reports whether Dealer.Sift may move the LastID of a group at rest, see settlesOnDisk.
func (r *route) mayMove(s *stream.Stream) bool { return r.unsettled && r.g.mayHaveLost(s) }

// route is SiftAll for a set with an index. d.newest stands on the new entry.
func (d *Dealer) route(x *Set, ix *index, s *stream.Stream, nowMS int64, sifted Sifted) {
	v, id := ix.routed(x), d.newest.ID()
	a := arrival{s: s, id: id, first: s.FirstID(), nowMS: nowMS, looked: id, unbundled: s.LastBundledID().Less(v.bundledTo)}
	before, to := v.head, passes{x.passes.n + 1, id} // groups at rest have examined the entries up to `before`
	v.head, v.bundledTo, d.matcher.Memo = id, s.LastBundledID(), d.memo
	v.matched = v.filters.Match(v.matched[:0], &d.matcher, &d.newest)
	for _, r := range v.matched {
		r.matches = true
	}
	clear(v.matched)
	expired, traces := s.IsExpired(id), s.History() != nil
	told, toldHead := false, false // whether sifted was called for a group at rest, and for one at the head
	for _, r := range v.routes {
		unwanted := !r.matches && !expired
		r.matches = false
		if unwanted && (r.unread && told || r.atHead && toldHead) && a.rests(r) {
			continue
		}
		g := r.g
		if g != nil && g.epoch == x.epoch {
			x.present(g)
		} else {
			g = d.own(x, r.name)
			if r.g != nil {
				r.g = g
			} else if unwanted {
				ix.rest(r, g, s, nowMS, false)
			}
		}
		f, last := g.ext.flow, g.last
		if looked := f.Looked(); unwanted && a.rests(r) && a.follows(looked) {
			if looked == before && !traces {
				told, toldHead = true, toldHead || r.atHead
			}
			ix.pass(r, g, to)
			sifted(g, last, d.passed[:])
			continue
		}
		g.ext.passes = to.n
		d.siftOne(g, s, nowMS, sifted)
		if unwanted && f.Looked() == id {
			ix.rest(r, g, s, nowMS, true)
		}
	}
	x.passes, x.atLowest = to, 0
	d.spent += len(v.routes) / passesPerStep
}

// siftsInMemory is Set.SiftsInMemory. It checks a group at rest only once for each new bundle.
func (v *router) siftsInMemory(x *Set, s *stream.Stream) bool {
	x.index.settle()
	bundledTo, first := s.LastBundledID(), s.FirstID()
	for _, r := range v.routes {
		if r.g != nil && r.sureTo == bundledTo && !r.lowest.Less(first) && !r.mayMove(s) {
			continue
		}
		if !x.named(r.name).siftsInMemory(s) {
			return false
		}
		r.sureTo = bundledTo
	}
	return true
}

// Dry reports whether the router knows, without accessing the group, that `>` has nothing to
// deliver in it. newest is the last entry of the stream. The caller keeps *hint for its next call
// about the same group.
func (x *Set) Dry(name string, newest stream.ID, hint *int) bool {
	if x.index == nil || x.index.router == nil || x.index.router.head.Less(newest) {
		return false
	}
	x.index.settle()
	v := x.index.router
	if *hint >= len(v.routes) || v.routes[*hint].name != name {
		var found bool
		if *hint, found = v.find(name); !found {
			return false
		}
	}
	r := v.routes[*hint]
	return r.g != nil && r.atHead && r.dry
}
