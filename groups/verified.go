package groups

import "github.com/streamd/streamd/stream"

// XAUTOCLAIM reports the pending entries that were deleted. For a bundled entry, that check needs a
// read of its block. So a group remembers how far it has checked. This position is not part of the
// state.

// VerifiedTo returns an id below which each pending entry is in the stream, or below its first id.
func (g *Group) VerifiedTo() stream.ID { return g.verifiedTo }

// SetVerifiedTo raises the result of VerifiedTo.
func (g *Group) SetVerifiedTo(id stream.ID) {
	g.mustOwn()
	g.verifiedTo, g.home.verifies = higher(g.verifiedTo, id), true
}

// Unverify is called when pending entries from id on may have lost their data.
func (x *Set) Unverify(id stream.ID) {
	if x.verifies {
		x.updateSome(func(g *Group) bool { return id.Less(g.verifiedTo) }, func(g *Group) { g.verifiedTo = id })
	}
}
