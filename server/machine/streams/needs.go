package streams

import (
	"slices"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// The most frequent ops predict which blocks they will read, so that they need no savepoint. Each
// function here covers a few simple cases. A wrong prediction costs a stall, which the tests with
// tiny bundles report.

// maxTrimmedAhead bounds the entries that are examined to predict the reads of a trim.
const maxTrimmedAhead = 256

// needsOf implements machine.StreamSpec.Needs.
func needsOf(m *machine.Machine, op *machine.Op, nowMS int64) machine.Needs {
	if op.Kind == machine.XReadGroup {
		return readNeeds(m, op, nowMS)
	}
	o := m.StreamAt(op.DB, op.Key)
	bundled := o != nil && o.Stream.Bundled()
	switch op.Kind {
	case machine.XAdd:
		if bundled {
			return addNeeds(m, op, o, nowMS)
		}
	case machine.XDelivery:
		if op.N[machine.NackMode] <= machine.NackFatal { // it may write dead letters
			return machine.NeedsUnknown
		}
		fallthrough
	case machine.XAck:
		goes := func(id stream.ID) bool { return goesWhenFinished(o, id) }
		if bundled && (o.Stream.AnyExpired() || slices.ContainsFunc(op.IDs, goes)) {
			return deleteNeeds(o.Stream, op.IDs)
		}
	case machine.XAckDel, machine.XDel, machine.XDelEx:
		if bundled {
			return deleteNeeds(o.Stream, op.IDs)
		}
	case machine.StreamDue, machine.XTrim, machine.XClaim, machine.XAutoClaim, machine.XNack, machine.Restore:
		if op.Kind == machine.StreamDue && o != nil && o.Stream.DelayedOnDisk() {
			return machine.NeedsUnknown
		}
		if bundled || o != nil && (o.Groups.Ruled() || o.Stream.Totals() != nil) { // these write to other streams
			return machine.NeedsUnknown
		}
	default:
		return machine.NeedsUnknown
	}
	return machine.NeedsNothing
}

// ifLoaded returns NeedsLoaded if look finds its blocks in memory and returns true.
func ifLoaded(s *stream.Stream, look func() bool) machine.Needs {
	sure := false
	machine.ReadIfLoaded.Read(s, func() { sure = look() })
	if sure {
		return machine.NeedsLoaded
	}
	return machine.NeedsUnknown
}

func addNeeds(m *machine.Machine, op *machine.Op, o *machine.Object, nowMS int64) machine.Needs {
	s, r := o.Stream, o.Rules
	trims := op.Flags&(machine.TrimMaxLen|machine.TrimMinID) != 0
	limited := r != nil && (r.MaxAgeMS > 0 || !r.Reject && (r.MaxLen > 0 || r.MaxBytes > 0))
	switch {
	case op.Flags&machine.AddReplace != 0 || r != nil && r.Replace, !o.Surveyed && !o.NamesNoField:
		return machine.NeedsUnknown
	case o.Groups.Filters() && !o.Groups.SiftsInMemory(s):
		return machine.NeedsUnknown
	case trims && !limited && references(o, op) == policy.KeepRef:
		return ifLoaded(s, func() bool { return prefetchTrim(m, op, s) })
	case trims:
		return machine.NeedsUnknown
	case limited:
		return ifLoaded(s, func() bool { return prefetchLimits(op, o, nowMS) })
	}
	return machine.NeedsNothing
}

// prefetchTrim reads the entries that the trim of an XADD will read. It reports whether the trim
// reads no others.
func prefetchTrim(m *machine.Machine, op *machine.Op, s *stream.Stream) bool {
	t := stream.Trim{MaxLen: max(op.N[machine.TrimLength]-1, 0), Approx: op.Flags&machine.TrimApprox != 0, Limit: trimLimit(m, op)}
	if op.Flags&machine.TrimMinID != 0 {
		t.ByMinID, t.MinID = true, op.IDs[len(op.IDs)-1]
	}
	n := s.TrimLen(t)
	if n == 0 || n > maxTrimmedAhead || n == s.Len() {
		return n == 0
	}
	var c stream.Cursor
	for c.Start(s, stream.MinID, s.LastBundledID()); n >= 0 && c.Next(); {
		n--
	}
	return true
}

// prefetchLimits reads the entries that the limits of o may remove for an XADD, and the next one.
// It reports whether the XADD reads no others.
func prefetchLimits(op *machine.Op, o *machine.Object, nowMS int64) bool {
	s, r, young := o.Stream, o.Rules, youngFrom(o, nowMS)
	length, size := s.Len()+1, s.DataBytes()+stream.MostDataBytes(op.Args)
	switch {
	case r.MaxAgeMS > 0 && s.LastID().MS < firstTimeMS: // the new id may give all entries an age
		return false
	case !exceeds(r, length, size) && !s.FirstID().Less(young):
		return true
	case r.TrimMode == policy.Acked:
		return s.LastBundledID().Less(o.Groups.Marks.HeldTo) && !o.Groups.Filters()
	case r.TrimMode != policy.KeepRef:
		return false
	}
	var c stream.Cursor
	for c.Start(s, stream.MinID, s.LastBundledID()); c.Next() && (exceeds(r, length, size) || c.ID().Less(young)); {
		length, size = length-1, size-int64(c.PackedBytes())
		if s.Len()-length > maxTrimmedAhead {
			return false
		}
	}
	return true
}

// deleteNeeds returns the needs of deleting entries.
func deleteNeeds(s *stream.Stream, ids []stream.ID) machine.Needs {
	if len(ids) > machine.MostAtOnce || s.NumSchedules() > 0 {
		return machine.NeedsUnknown
	}
	return ifLoaded(s, func() bool {
		bundledTo := s.LastBundledID()
		for _, id := range ids {
			if id == s.LastEntryID() && s.Len()-s.DiskLen() <= int64(len(ids)) {
				return false // the newest node may come back from a directory
			}
			if !bundledTo.Less(id) {
				s.Has(id)
			}
		}
		return true
	})
}

func readNeeds(m *machine.Machine, op *machine.Op, nowMS int64) machine.Needs {
	needs := machine.NeedsNothing
	for i, key := range op.Args {
		o := m.StreamAt(op.DB, key)
		if o == nil || !o.Stream.Bundled() && !o.Groups.Ruled() {
			continue
		}
		g := o.Groups.Get(op.Group)
		if g == nil || op.IDs[i] != stream.MaxID || op.N[machine.ReadClaimMS] >= 0 || anyRetry(g, nowMS) || Expires(o, nowMS) {
			return machine.NeedsUnknown
		}
		needs = min(needs, freshNeeds(op, o, g))
	}
	return needs
}

// flowsInMemory reports whether the flow of g has left all bundles behind. A flow reads its pending
// entries and those from LastID on. A filter may also delete entries.
func flowsInMemory(s *stream.Stream, g *groups.Group) bool {
	from := g.LastID()
	if first, any := g.FirstPending(); any {
		from = minID(from, first)
	}
	return s.LastBundledID().Less(from) && g.Flow().Rules().On() && !g.Filters()
}

// freshNeeds returns the needs of an XREADGROUP that finds nothing but unread entries.
func freshNeeds(op *machine.Op, o *machine.Object, g *groups.Group) machine.Needs {
	s, count := o.Stream, op.N[machine.ReadCount]
	switch {
	case g.Flow() != nil && (s.Bundled() && !flowsInMemory(s, g) || g.Flow().Rules().SingleMS > 0):
		return machine.NeedsUnknown
	case !s.Bundled():
		return machine.NeedsNothing
	case op.Flags&machine.ReadNoAck != 0 && o.Rules != nil && o.Rules.HeedsGroups():
		return machine.NeedsUnknown
	case !g.LastID().Less(s.LastBundledID()):
		return machine.NeedsNothing
	case count <= 0 || count > machine.MostAtOnce || len(op.Args) > 1 || g.PassesAny() || s.AnyExpired():
		return machine.NeedsUnknown
	}
	if last, any := g.LastPending(); any && g.LastID().Less(last) {
		return machine.NeedsUnknown
	}
	return ifLoaded(s, func() bool {
		var c stream.Cursor
		from, _ := g.LastID().Next()
		for c.Start(s, from, s.LastBundledID()); count > 0 && c.Next(); {
			count--
		}
		return true
	})
}
