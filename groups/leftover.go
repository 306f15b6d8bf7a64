package groups

import (
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// A flow is left over if its options were switched off, but Regulate could not remove it without
// reading the disk. Its group may have no rules any more, so EachDue does not find it.

// leftovers says whether a set may have leftover flows. It is no part of the state.
type leftovers uint8

const (
	noLeftovers leftovers = iota
	leftoversDue
	leftoversAwaitLevel // the last op was below feature level 5, so the set requests no further op
)

func (g *Group) hasLeftover() bool {
	f := g.flowing()
	return f != nil && f.lookAtMS != 0 && !f.lazy() && *f.Rules() == policy.Flow{}
}

func (g *Group) noteLeftover() {
	if g.hasLeftover() {
		g.home.leftovers = leftoversDue
	}
}

// LeftoversDue reports whether SettleLeftovers should run before the next command on the stream.
func (x *Set) LeftoversDue() bool { return x.leftovers == leftoversDue }

// SettleLeftovers finishes what Regulate does at once in a stream without bundles. It calls settled
// with each group that it has changed, and the group's former LastID.
func (x *Set) SettleLeftovers(s *stream.Stream, op Level5, settled func(g *Group, last stream.ID)) {
	if x.leftovers == noLeftovers {
		return
	}
	left := noLeftovers
	x.updateSome((*Group).hasLeftover, func(g *Group) {
		if !op.Corrects5() {
			left = leftoversAwaitLevel
			return
		}
		g.mustOwn()
		last := g.last
		g.flowing().lookAtMS = 0
		g.settle(s)
		settled(g, last)
	})
	x.leftovers = left
}
