package groups

import (
	"sort"

	"github.com/streamd/streamd/stream"
)

// Appends and changes of rules must not depend on the disk. If a flow would have to read a bundle
// for them, it defers that work to the next delivery or to timed work. Bundles are replicated
// state, so all replicas defer the same work. The exception is an append after unread entries were
// removed: LastID then moves as it does for a stream in memory.

// maxAbove returns an upper bound for countAbove. It counts whole bundles, so it reads none.
func maxAbove(s *stream.Stream, id stream.ID) int64 {
	if !s.Bundled() || !id.Less(s.LastBundledID()) {
		return countAbove(s, id)
	}
	return s.Len() - int64(sort.Search(int(s.DiskLen()), func(position int) bool {
		b, _, _ := s.BundleAt(int64(position))
		return id.Less(b.Last)
	}))
}

// settleReads reports whether settle may read a bundle.
func (g *Group) settleReads(s *stream.Stream) bool {
	if !s.Bundled() || s.LastBundledID().Less(g.last) {
		return false
	}
	f := g.flowing()
	oldest, unread := f.Oldest()
	return !f.Rules().On() || unread && !f.Highest().Less(oldest)
}

// lagsOnDisk reports whether the oldest unread entry is in a bundle, and settle would have to read
// a bundle to find the entry before it.
func (g *Group) lagsOnDisk(s *stream.Stream) bool {
	if !g.settleReads(s) {
		return false
	}
	oldest, _ := g.flowing().Oldest()
	return !s.LastBundledID().Less(oldest)
}

// settlesOnDisk reports whether Sift calls settle even if lagsOnDisk is true.
func (d *Dealer) settlesOnDisk() bool { return (d.swept || d.g.mayHaveLost(d.s)) && d.useLevel5() }

// mayHaveLost reports whether the oldest unread entry may have been removed by something other than
// a trim.
func (g *Group) mayHaveLost(s *stream.Stream) bool {
	return g.last.Less(s.MaxDeletedID()) || s.AnyExpired() || g.Idle()
}

// unsettled reports whether settle would have to search for the entry before the oldest unread one.
func (g *Group) unsettled() bool {
	oldest, unread := g.flowing().Oldest()
	return unread && g.flowing().settled != span{g.last, oldest}
}

// SiftsInMemory reports whether it is certain that Sift reads no bundle after the next append.
func (x *Set) SiftsInMemory(s *stream.Stream) (sure bool) {
	if x.index != nil && x.index.router != nil {
		return x.index.router.siftsInMemory(x, s)
	}
	sure = true
	x.Ascend(func(g *Group) bool {
		sure = !g.Filters() || g.siftsInMemory(s)
		return sure
	})
	return sure
}

func (g *Group) siftsInMemory(s *stream.Stream) bool {
	f, bundledTo := g.flowing(), s.LastBundledID()
	oldest, unread := f.Oldest()
	searches := unread && (bundledTo.Less(oldest) || g.mayHaveLost(s)) && g.unsettled()
	return f.lookAtMS != 0 || f.Tracks() && f.NumUnlinked() == 0 && !f.Looked().Less(bundledTo) &&
		(bundledTo.Less(g.last) || !f.NeedsSweep(g.SweepTo(s)) && !searches)
}
