package groups

import (
	"slices"

	"github.com/streamd/streamd/stream"
)

// The functions of this file deal with a range of ids without the entries, which may be on disk.

// RangeUse says how the groups of a stream need the entries in a range.
type RangeUse struct {
	AllUnread  bool // one group has read none of them
	SomeUnread bool // a group may have yet to read some
	Pending    bool // a group has a pending entry among them
}

// UseOf returns the use of the entries from first to last. It visits every group.
func (x *Set) UseOf(first, last stream.ID) (u RangeUse) {
	x.Ascend(func(g *Group) bool {
		looked, pending := g.last, g.Pendings(first)
		if f := g.flowing(); f != nil {
			looked = higher(looked, f.Looked())
		}
		u.AllUnread = u.AllUnread || looked.Less(first) && !g.PassesAny()
		u.SomeUnread = u.SomeUnread || g.last.Less(last)
		u.Pending = u.Pending || pending.Next() && !last.Less(pending.Pending().ID)
		return true
	})
	return u
}

// NextPending returns the lowest id from `from` on that a group has pending, or else stream.MaxID.
func (x *Set) NextPending(from stream.ID) stream.ID {
	next := stream.MaxID
	x.Ascend(func(g *Group) bool {
		if c := g.Pendings(from); c.Next() && c.Pending().ID.Less(next) {
			next = c.Pending().ID
		}
		return true
	})
	return next
}

// GoneRange is Gone for all entries from first to last.
func (x *Set) GoneRange(first, last stream.ID) {
	x.Unverify(first)
	var ids []stream.ID
	x.Ascend(func(g *Group) bool {
		if f := g.flowing(); f != nil {
			ids = f.AppendUnread(ids, first, last)
			for c := g.Pendings(first); c.Next() && !last.Less(c.Pending().ID); {
				ids = append(ids, c.Pending().ID)
			}
		}
		return true
	})
	slices.SortFunc(ids, stream.ID.Compare)
	for _, id := range slices.Compact(ids) {
		x.Gone(id)
	}
}
