package streams

import (
	"math"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
)

// supply names the sources from which `>` delivers in a group, in the order of delivery. Only
// supplyOf decides them: delivery.news takes from them, a waiting read asks hasAny, and a read in
// pieces asks atMost.
type supply struct {
	retries bool // pending entries that were given back, or whose retry is due
	overdue bool // pending entries that CLAIM takes over
	flow    bool // the entries that the group's flow chooses, unread ones and retries
	fresh   bool // the entries after the last-delivered id
}

// supplyOf returns the supply of g. minIdle is that of CLAIM, negative without.
func supplyOf(g *groups.Group, minIdle int64) supply {
	if paused(g) {
		return supply{}
	}
	f := g.Flow()
	flowRetries := f != nil && f.Rules().On() // a flow that is switched off has only unread entries
	return supply{
		retries: !flowRetries && (hasVisibility(g.Rules()) || g.HasReturned()),
		overdue: minIdle >= 0,
		flow:    f != nil,
		fresh:   f == nil,
	}
}

// hasAny reports whether a source has an entry for the XREADGROUP op at nowMS. The delivery may yet
// pass over that entry, or make it a dead letter.
func (s supply) hasAny(o *machine.Object, g *groups.Group, op *machine.Op, nowMS int64) bool {
	return s.fresh && o.Stream.Len() > 0 && g.LastID().Less(o.Stream.LastEntryID()) ||
		s.flow && g.Offers(o.Stream, op.Consumer, nowMS) ||
		s.retries && anyRetry(g, nowMS) ||
		s.overdue && anyOverdue(o, g, overdueSince(nowMS, op.N[machine.ReadClaimMS]))
}

// atMost returns an upper bound for the entries of all sources. It looks at no pending entry.
func (s supply) atMost(o *machine.Object, g *groups.Group) int64 {
	if s == (supply{}) {
		return 0
	}
	n := g.NumUnread(o.Stream)
	if s.retries || s.overdue || g.Rules() != nil { // with rules, a flow may choose retries
		n += g.NumPending()
	}
	return n
}

// anyRetry reports whether a group whose supply has retries can deliver one at nowMS.
func anyRetry(g *groups.Group, nowMS int64) bool {
	if g.HasReturned() || g.NumNacked() > 0 {
		return true
	}
	dueMS, waits := g.FirstRetry()
	return waits && dueMS <= nowMS
}

// anyOverdue reports whether a pending entry that still has data was delivered by sinceMS.
func anyOverdue(o *machine.Object, g *groups.Group, sinceMS int64) bool {
	return dataSince(o, g, sinceMS) <= sinceMS
}

// dataSince returns the earliest delivery time of a pending entry that still has data, or
// math.MaxInt64 if there is none. A result above dueMS is only a lower bound. The group caches the
// result for all its blocked readers, because thousands of pending entries may have no data.
func dataSince(o *machine.Object, g *groups.Group, dueMS int64) int64 {
	if since := g.DataSince(); since > dueMS {
		return since
	}
	oldest, again := int64(math.MaxInt64), false
	find := finder{s: o.Stream}
	g.ByIdle(math.MaxInt64, func(p groups.Pending) bool {
		if p.Stuck == 0 && find.find(p.ID) {
			oldest = p.SinceMS
			return false
		}
		again = again || o.Stream.LastID().Less(p.ID) // the stream may still get an entry of this id, after XSETID
		return true
	})
	if !again {
		g.SetDataSince(oldest)
	}
	return oldest
}
