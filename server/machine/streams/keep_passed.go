package streams

import (
	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// A filter passes over a backlog within moments, and the group that wants these entries may be
// created next. So a backlog has a grace period: for its entries that no group has received, KEEP
// counts from the time at which a filter began to pass over them.

const (
	// minGraceMS is the grace period if writes would otherwise be refused.
	minGraceMS = 60_000
	// maxAskedGroups bounds the filters that are evaluated to find out whether a group has received
	// an entry. In a stream with more groups, all entries of the backlog count as not received.
	maxAskedGroups = 64
)

// notePassed is called when filters have passed over entries from an id on.
func notePassed(op *machine.Op, o *machine.Object, from stream.ID) {
	if o.Rules == nil || o.Rules.KeepMS == 0 {
		return
	}
	s, k := o.Stream, o.Groups.Keeping()
	if o.Groups.Marks.Review.IsZero() && op.UseLevel7() {
		// KEEP has not looked at these groups yet, so they may just have passed over any entry.
		from = s.FirstID()
		o.Groups.Marks.Review = from
	}
	old := timeOf(from) > 0 && timeOf(from) < op.ClockMS()-o.Rules.KeepMS/2
	switch {
	case from == s.LastID() && !old: // a new entry is no backlog
		return
	case k.PassedMS == 0 || from.Less(k.PassedFrom):
		k.PassedFrom = from
		k.PassedMS = op.ClockMS()
	case !old || !k.PassedTo.Less(from):
		return
	}
	if op.UseLevel7() {
		k.PassedTo = s.LastID()
		o.Groups.SetKeeping(k)
	}
}

// filterChanged is called when a group of o has lost its filter, or got another.
func filterChanged(o *machine.Object) {
	if k := o.Groups.Keeping(); k.PassedMS != 0 {
		k.Refiltered = true
		o.Groups.SetKeeping(k)
	}
}

// inGrace reports whether the entry id belongs to a backlog in its grace period, and no group is
// known to have received it.
func inGrace(m *machine.Machine, o *machine.Object, id stream.ID) bool {
	k := o.Groups.Keeping()
	if k.PassedMS == 0 || o.Rules.KeepMS == 0 || id.Less(k.PassedFrom) || k.PassedTo.Less(id) {
		return false
	}
	wanted := false
	if o.Groups.Len() <= maxAskedGroups && !k.Refiltered {
		o.Groups.Ascend(func(g *groups.Group) bool {
			m.Spend(1)
			wanted = g.Passed(id) && !unwanted(m, o, g, id)
			return !wanted
		})
	}
	return !wanted
}

// graceDue returns when the grace period of o ends. short says that there is no other way to room.
func graceDue(o *machine.Object, short bool) int64 {
	sinceMS, ms := o.Groups.Keeping().PassedMS, o.Rules.KeepMS
	if sinceMS == 0 || ms == 0 {
		return machine.Never
	}
	if (short || nearlyRejects(o)) && !KeepsFinished(o) {
		ms = min(ms, minGraceMS)
	}
	return min(sinceMS, machine.Never-ms) + ms
}

// MayEndGrace reports whether an op that sheds finished entries would end a grace period of o.
func MayEndGrace(o *machine.Object, nowMS int64) bool {
	return o.Rules != nil && graceDue(o, true) <= nowMS
}

// endGrace ends the grace period, if there is one, and lets KEEP look at the backlog again.
func endGrace(o *machine.Object) {
	k := o.Groups.Keeping()
	if k.PassedMS == 0 {
		return
	}
	o.Groups.Marks.Review = minID(o.Groups.Marks.Review, k.PassedFrom)
	k.PassedFrom, k.PassedTo = stream.ID{}, stream.ID{}
	k.PassedMS = 0
	k.Refiltered = false
	o.Groups.SetKeeping(k)
}
