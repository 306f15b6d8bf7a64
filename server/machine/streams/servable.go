package streams

import (
	"math"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// servable reports whether an XREAD or XREADGROUP would answer something now.
func servable(m *machine.Machine, op *machine.Op) bool {
	if op.Filter != nil {
		return matches(m, op)
	}
	for i := range op.Args {
		if op.Kind == machine.XReadGroup && groupReadable(m, op, i, m.AsOfMS()) || op.Kind == machine.XRead && readable(m, op, i) {
			return true
		}
	}
	return false
}

// readable tells whether XREAD has an answer for key i of op.
func readable(m *machine.Machine, op *machine.Op, i int) bool {
	if _, err := lookupStream(m, op.DB, op.Args[i]); err != nil {
		return true
	}
	s, _ := unreadFrom(m, op, i)
	return s != nil
}

// groupReadable reports whether XREADGROUP has an answer for key i of op.
func groupReadable(m *machine.Machine, op *machine.Op, i int, nowMS int64) bool {
	o, g, err := lookupGroup(m, op.DB, op.Args[i], op.Group)
	if err != nil || g == nil || op.IDs[i] != stream.MaxID {
		return true
	}
	if o.Expiring {
		return false // StreamDue wakes the readers when it has handled the expired entries
	}
	return supplyOf(g, op.N[machine.ReadClaimMS]).hasAny(o, g, op, nowMS)
}

// ResolveMarks fixes what '$' means for an XREAD that begins to wait: what is last now. '+' keeps its meaning.
func ResolveMarks(m *machine.Machine, op *machine.Op) {
	for i, mark := range op.Marks {
		if mark != '$' {
			continue
		}
		op.Marks[i] = 0
		if o, err := lookupStream(m, op.DB, op.Args[i]); err == nil && o != nil {
			op.IDs[i] = o.Stream.LastID()
		} else {
			op.IDs[i] = stream.MinID
		}
	}
}

// minLookMS is how long an XREADGROUP CLAIM waits at least before it looks for what others were
// given meanwhile.
const minLookMS = 10

// ClaimDueMS tells when a waiting XREADGROUP CLAIM is to be looked at again because the oldest pending entry may reach the
// min-idle time, or a min-idle time from now, but at least minLookMS, when none is pending. False:
// op has no CLAIM.
func ClaimDueMS(m *machine.Machine, op *machine.Op, nowMS int64) (ms int64, ok bool) {
	if op.Kind != machine.XReadGroup || op.N[machine.ReadClaimMS] < 0 {
		return 0, false
	}
	m.AsOf(nowMS)
	oldest := nowMS + max(minLookMS-op.N[machine.ReadClaimMS], 0)
	for _, key := range op.Args {
		o, g, err := lookupGroup(m, op.DB, key, op.Group)
		if err != nil || g == nil || !supplyOf(g, op.N[machine.ReadClaimMS]).overdue {
			continue
		}
		since := nowMS + minLookMS - op.N[machine.ReadClaimMS] // that look loads the block
		machine.ReadIfLoaded.Read(o.Stream, func() { since = dataSince(o, g, overdueSince(nowMS, op.N[machine.ReadClaimMS])) })
		oldest = min(oldest, since)
	}
	if oldest > math.MaxInt64-op.N[machine.ReadClaimMS] {
		return math.MaxInt64, true
	}
	return oldest + op.N[machine.ReadClaimMS], true
}

// ActiveConsumer returns the name of the consumer that alone may get entries from a group with
// SINGLE. ok is false if any consumer may.
func ActiveConsumer(m *machine.Machine, db int, key, group []byte) (name []byte, ok bool) {
	if o := m.StreamAt(db, key); o != nil && o.Groups.Flows() {
		if g := o.Groups.Get(group); g != nil && g.Active() != nil {
			return g.Active().Name(), true
		}
	}
	return nil, false
}
