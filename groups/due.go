package groups

import (
	"math"
	"slices"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/stream"
)

// StuckEvery is the interval, in ms, at which the server checks whether a dead-letter stream for
// stuck entries has been created.
const StuckEvery = 1000

// StaleChecks is how many times per CONSUMERTTL or GROUPIDLE period the server looks for consumers
// or groups that have had no request for that long.
const StaleChecks = 4

// Due returns the next time after nowMS at which a rule of the group has something to do, or a
// lower bound for that time. It returns math.MaxInt64 if no rule has anything to do.
func (g *Group) Due(nowMS int64) int64 {
	r, next := g.Rules(), int64(noTime)
	if r == nil {
		return next
	}
	if r.VisibilityMS > 0 {
		if since, held := g.HeldBound(); held {
			next = g.HeldSince(since) + r.VisibilityMS
		}
		// Blocked readers wait for the next retry. If a retry is due already, no reader is blocked,
		// because a blocked reader would have received the entry.
		if due, waits := g.FirstRetry(); waits && due > nowMS {
			next = min(next, due)
		}
	}
	if g.ext.flow != nil {
		next = min(next, g.flowDue(nowMS))
	}
	if g.NumStuck() > 0 {
		next = min(next, nowMS+StuckEvery)
	}
	if r.ConsumerTTLMS > 0 && g.NumConsumers() > 0 {
		next = min(next, nowMS+max(r.ConsumerTTLMS/StaleChecks, 1))
	}
	return next
}

// Due returns the earliest Due of all groups.
func (x *Set) Due(nowMS int64) int64 {
	next := int64(noTime)
	if x.ruled == 0 {
		return next
	}
	if x.unprepared(0) {
		return 0 // the caller asks again at once, after Prepare
	}
	if ix := x.indexed(); ix != nil {
		ix.nowMS = nowMS
		if first, ok := btrees.Of(ix.due).Min(); ok {
			next = first.ms
		}
		return next
	}
	x.scan(func(_ string, g *Group) bool {
		next = min(next, g.Due(nowMS))
		return true
	})
	return next
}

// EachDue calls visit, in the order of their names, for the groups with rules that may have
// something to do at nowMS. The other groups have nothing to do then.
func (x *Set) EachDue(nowMS int64, visit func(*Group)) {
	x.EachDueWhile(nowMS, func() bool { return true }, visit)
}

// EachDueWhile is EachDue for a caller with a limit. Once more returns false, it may leave out
// groups that have only timeouts and retries due. They stay due.
func (x *Set) EachDueWhile(nowMS int64, more func() bool, visit func(*Group)) {
	if x.ruled == 0 {
		return
	}
	var names []string
	ix := x.indexed()
	if ix == nil {
		x.scan(func(name string, g *Group) bool {
			if g.Rules() != nil {
				names = append(names, name)
			}
			return true
		})
	} else {
		ix.nowMS = nowMS
		for name := range ix.watch {
			names = append(names, name)
		}
		btrees.Of(ix.due).Scan(func(at timeItem) bool {
			if at.ms <= nowMS && !ix.watch[at.name] {
				names = append(names, at.name)
			}
			return at.ms <= nowMS
		})
		slices.Sort(names)
		ix.steps += len(names) / 2
	}
	for _, name := range names {
		if ix != nil && !more() {
			if p := ix.places[name]; p.simple {
				continue
			}
		}
		g := x.named(name)
		g = x.owned(g)
		if g.Rules() != nil { // the index may still have the time of former rules
			visit(g)
		}
		if x.index != nil {
			x.index.settle()
			x.index.update(x.index.places[name], g, true)
		}
	}
}

// Ruled reports whether any group has rules in force.
func (x *Set) Ruled() bool { return x.ruled > 0 }

// WatchesConsumers reports whether any group has CONSUMERTTL or SINGLE.
func (x *Set) WatchesConsumers() bool { return x.watching > 0 }

// NumStuck counts the stuck entries of all groups.
func (x *Set) NumStuck() int64 { return x.stuck }

// Disregard marks a group as idle if it has had no request for idleMS. It returns how many groups
// have become idle.
func (x *Set) Disregard(idleMS, nowMS int64) (n int64) {
	var idle []string
	ix := x.indexed()
	if ix == nil {
		x.scan(func(name string, g *Group) bool {
			if g.mayGoIdle() && x.AskedMS(g)+idleMS <= nowMS {
				idle = append(idle, name)
			}
			return true
		})
	} else {
		ix.askedFor(x, idleMS)
		for first, ok := btrees.Of(ix.asked).Min(); ok && first.ms <= nowMS; first, ok = btrees.Of(ix.asked).Min() {
			g := x.named(first.name)
			next := nowMS + idleMS // an idle group may be asked at once
			if g.mayGoIdle() {
				next = x.AskedMS(g) + idleMS
				if next <= nowMS {
					idle, next = append(idle, first.name), nowMS+idleMS
				}
			}
			btrees.Of(ix.asked).Delete(first)
			btrees.Of(ix.asked).Set(timeItem{next, first.name})
			ix.places[first.name].askedMS = next
		}
	}
	for _, name := range idle {
		g := x.named(name)
		x.owned(g).SetIdle(nowMS)
	}
	return int64(len(idle))
}

// askedFor prepares the index for finding groups that have had no request for idleMS.
func (ix *index) askedFor(x *Set, idleMS int64) {
	if ix.asked != nil && ix.idleMS == idleMS {
		ix.ask(x, math.MaxInt)
		return
	}
	ix.asked, ix.idleMS, ix.asking = btrees.New(timeLess), idleMS, groupWalk{}
	asked := make([]timeItem, 0, btrees.MapOf(&x.groups).Len())
	x.scan(func(name string, g *Group) bool {
		p := ix.places[name]
		p.askedMS = x.askedBound(g, idleMS)
		asked = append(asked, timeItem{p.askedMS, p.name})
		return true
	})
	load(ix.asked, asked, timeLess)
}

// askedBound returns when g, a group of x, becomes idle unless it is asked before. For an idle
// group it returns the earliest time at which the group could become idle again.
func (x *Set) askedBound(g *Group, idleMS int64) int64 {
	if g.Idle() {
		return g.ext.idleMS + idleMS
	}
	return x.AskedMS(g) + idleMS
}

// NextIdle returns the next time at which Disregard makes a group idle, or a lower bound for that
// time.
func (x *Set) NextIdle(idleMS int64) int64 {
	next := int64(noTime)
	if x.unprepared(idleMS) {
		return 0 // the caller asks again at once, after Prepare
	}
	if ix := x.indexed(); ix != nil {
		ix.askedFor(x, idleMS)
		if first, ok := btrees.Of(ix.asked).Min(); ok {
			next = first.ms
		}
		return next
	}
	x.scan(func(_ string, g *Group) bool {
		if g.mayGoIdle() {
			next = min(next, x.AskedMS(g)+idleMS)
		}
		return true
	})
	return next
}

// Needs reports whether any group needs id. With unlessIdle, idle groups do not count.
func (x *Set) Needs(id stream.ID, unlessIdle bool) (needs bool) {
	return x.NeedsBesides(nil, id, unlessIdle)
}

// NeedsBesides is Needs for the groups other than `besides`, which may be nil.
func (x *Set) NeedsBesides(besides *Group, id stream.ID, unlessIdle bool) (needs bool) {
	ask := func(g *Group) bool {
		needs = g.Needs(id) && (!unlessIdle || !g.Idle()) && (besides == nil || text(g.name) != text(besides.name))
		return !needs
	}
	ix := x.indexed()
	if ix == nil {
		x.scan(func(_ string, g *Group) bool { return ask(g) })
		return needs
	}
	ix.leaveHead(x, id)
	unread := func(g *Group) bool { return g.last.Less(id) && ask(g) }
	ix.eachRead(x, false, unread)
	if !needs && !unlessIdle {
		ix.eachRead(x, true, unread)
	}
	if needs || !ix.isPending(x, id) {
		return needs
	}
	if besides != nil || unlessIdle && ix.lowest(true) != stream.MaxID { // some groups that have it pending do not count
		return x.anyConcerned(pendingIn, id, func(g *Group) bool { return !ask(g) })
	}
	return true
}

// ReadTo returns the last id that all groups have read, stream.MaxID if there are no groups. With
// unlessIdle, idle groups do not count.
func (x *Set) ReadTo(unlessIdle bool) stream.ID {
	if ix := x.indexed(); ix != nil {
		if last := ix.lowest(false); unlessIdle || last.Less(ix.lowest(true)) {
			return last
		}
		return ix.lowest(true)
	}
	last := stream.MaxID
	x.scan(func(_ string, g *Group) bool {
		if g.last.Less(last) && (!unlessIdle || !g.Idle()) {
			last = g.last
		}
		return true
	})
	return last
}

// EachIdle visits the idle groups, in no particular order.
func (x *Set) EachIdle(visit func(*Group)) {
	if ix := x.indexed(); ix != nil {
		ix.eachRead(x, true, func(g *Group) bool {
			visit(g)
			return true
		})
		return
	}
	x.scan(func(_ string, g *Group) bool {
		if g.Idle() {
			visit(g)
		}
		return true
	})
}
