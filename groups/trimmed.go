package groups

import (
	"sort"

	"github.com/streamd/streamd/stream"
)

// A producer may trim with each XADD. So the count of the jobs that a trim takes reads no bundle,
// and its work is bounded. Where that makes it inexact, it is too low.

const (
	maxLaggards     = 64  // groups that are looked at, the furthest behind first
	maxTrimmedAhead = 256 // entries that are read to find the end of a trim
)

// Retries reports whether any group has RETRY.
func (x *Set) Retries() bool { return x.retrying > 0 }

// TrimmedUnread calls trim, which applies t to s and removes only the oldest entries. It returns
// the largest number of unread entries that a group with RETRY has lost by that.
func (x *Set) TrimmedUnread(s *stream.Stream, t *stream.Trim, trim func()) (lost int64) {
	type laggard struct {
		g      *Group
		unread int64
	}
	laggards := make([]laggard, 0, 4)
	x.eachBehind(trimBound(s, t), func(g *Group) bool {
		if g.Rules() == nil || !g.Rules().Retry {
			return true
		}
		unread := g.minUnread(s)
		laggards = append(laggards, laggard{g, unread})
		return unread < s.Len() // else no other group can lose more
	})
	trim()
	for _, l := range laggards {
		lost = max(lost, l.unread-l.g.minUnread(s))
	}
	return lost
}

// trimBound returns an upper bound for the ids that t removes from s.
func trimBound(s *stream.Stream, t *stream.Trim) stream.ID {
	n := s.Len() - t.MaxLen
	switch {
	case t.ByMinID:
		return t.MinID
	case n <= 1:
		return s.FirstID()
	case n <= s.DiskLen():
		b, _, _ := s.BundleAt(n - 1)
		return b.Last
	case n > maxTrimmedAhead || s.Bundled():
		return s.LastID()
	}
	c := s.Scan(stream.MinID, stream.MaxID)
	for range n {
		c.Next()
	}
	return c.ID()
}

// eachBehind visits up to maxLaggards groups whose LastID is below id, until visit returns false.
func (x *Set) eachBehind(id stream.ID, visit func(*Group) bool) {
	if !x.lowestLast().Less(id) {
		return
	}
	ix := x.indexed()
	if ix == nil {
		x.Ascend(func(g *Group) bool { return !g.last.Less(id) || visit(g) })
		return
	}
	left := maxLaggards
	for _, idle := range [...]bool{false, true} {
		ix.eachRead(x, idle, func(g *Group) bool {
			left--
			return left >= 0 && g.last.Less(id) && visit(g)
		})
	}
}

// minUnread returns a lower bound for NumUnread of a group with rules.
func (g *Group) minUnread(s *stream.Stream) (n int64) {
	looked, _ := g.SweepTo(s)
	if f := g.flowing(); f != nil {
		n = f.CountAbove(looked)
		looked = higher(looked, f.Looked())
	}
	if g.Filters() { // the other entries may not match
		return n
	}
	passed := g.ext.passed
	passed = passed[sort.Search(len(passed), func(i int) bool { return looked.Less(passed[i]) }):]
	return n + minAbove(s, looked) - s.NumExpiredAbove(looked) - int64(len(passed))
}

// minAbove returns a lower bound for countAbove. It leaves out the bundle that contains id.
func minAbove(s *stream.Stream, id stream.ID) int64 {
	if id.Less(s.FirstID()) {
		return s.Len()
	}
	n := maxAbove(s, id)
	if b, _, ok := s.BundleAt(s.Len() - n); ok && !id.Less(b.First) {
		n -= b.Entries
	}
	return n
}
