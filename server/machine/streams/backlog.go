package streams

import (
	"github.com/streamd/streamd/server/internal/budget"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// Most timed work ends by itself if the commands on its stream wait. Schedules and totals create
// new work, and may do so faster than the server can finish it. Such a stream is overloaded.

const (
	// OverloadMS is how long a stream must be behind before it can count as overloaded.
	OverloadMS = 1000
	// minRenewed is how many new entries show that the work of a stream renews itself.
	minRenewed = 1000
	// leapMS is how far an overloaded schedule jumps ahead when it skips runs. Without the jump,
	// its next run would be too late again when its turn comes.
	leapMS = 5000
)

// Steps of package budget.
const (
	dueOpSteps    = 8 // cost of a StreamDue without its entries
	dueEntrySteps = 3 // cost of an entry that expires, arrives or fails
	// copiedPerStep is how many bytes of a new entry are copied in one step.
	copiedPerStep = 8 * budget.StepBytes
	// scannedPerStep is how many entries are passed over in one step.
	scannedPerStep = 8
)

// entriesEver counts the entries that s has ever added, delayed or skipped. The arrival of a
// delayed entry does not change the count.
func entriesEver(s *stream.Stream) int64 {
	return s.EntriesAdded() + s.NumDelayed() + s.Counted().Missed
}

// backlogOf returns the backlog of o, nil if there is none. A backlog ends if the server stood
// still, or if the clock was set.
func backlogOf(o *machine.Object, nowMS int64) *machine.Backlog {
	if b := o.Backlog; b != nil && b.SinceMS <= nowMS && nowMS-b.LastMS < maxLateMS {
		return b
	}
	return nil
}

// noteBacklog notes whether a StreamDue has left work undone.
func noteBacklog(op *machine.Op, o *machine.Object, undone bool) {
	switch {
	case !undone || op.Known == 0:
		o.Backlog = nil
	case backlogOf(o, op.AtMS) == nil:
		o.Backlog = &machine.Backlog{SinceMS: op.AtMS, LastMS: op.AtMS, Entries: entriesEver(o.Stream)}
	default:
		o.Backlog.LastMS = op.AtMS
	}
}

// BehindMS returns for how long the stream o has had timed work left undone. ok is false if the
// last StreamDue has left none.
func BehindMS(o *machine.Object, nowMS int64) (ms int64, ok bool) {
	if b := backlogOf(o, nowMS); b != nil {
		return nowMS - b.SinceMS, true
	}
	return 0, false
}

// Renews reports whether the timed work of the stream o may never end, even if its commands wait.
func Renews(o *machine.Object, nowMS int64) bool {
	if totalsDue(o) <= nowMS {
		return true
	}
	if b := backlogOf(o, nowMS); b != nil {
		return entriesEver(o.Stream)-b.Entries >= minRenewed
	}
	return o.Stream.NumSchedules() > 0
}

// Expires reports whether the stream o may have expired entries. An op that delivers would remove
// them all.
func Expires(o *machine.Object, nowMS int64) bool { return expiryDueSoon(o, nowMS) <= nowMS }

// Overfull reports whether the stream o has entries over its limits, all of which an XADD would
// remove. With a limit on age, they must have been over it for a while.
func Overfull(o *machine.Object, nowMS int64) bool {
	if o.Rules == nil || o.Stream.Len() == 0 {
		return false
	}
	oldest := oldestRemovable(o)
	return oldest != stream.MaxID && (full(o) || oldest.Less(youngFrom(o, nowMS-OverloadMS)))
}

// judgedAt returns the time at which the lateness of a run that was due at dueMS is measured.
func judgedAt(o *machine.Object, dueMS, nowMS int64) int64 {
	switch b := backlogOf(o, nowMS); {
	case b == nil || dueMS >= nowMS-maxLateMS:
		return nowMS
	case dueMS < b.SinceMS-maxLateMS || nowMS < b.SinceMS+OverloadMS:
		return b.SinceMS // the time that catching up takes does not add to an outage
	}
	return nowMS + leapMS
}

// starves reports whether late runs of schedules use up all steps of the ops on o, and so starve
// its other timed work. It also returns the time up to which all delayed entries have arrived.
func starves(op *machine.Op, o *machine.Object) (arrivedMS int64, ok bool) {
	first, _ := o.Stream.FirstDelayed()
	others := o.Rules != nil || o.Groups.Ruled() || o.Stream.Totals() != nil
	return int64(first.MS) - 1, others && o.Stream.NumSchedules() > 0 && int64(first.MS) <= op.AtMS-OverloadMS
}

// DueLimit returns how many entries the next StreamDue of the stream at key can handle in about the
// given number of steps.
func DueLimit(m *machine.Machine, db int, key []byte, steps int, nowMS int64) int64 {
	each := int64(dueEntrySteps)
	if o := m.StreamAt(db, key); o != nil {
		each = max(each, int64(o.DueSteps), arrivalSteps(o, nowMS))
		if o.Groups.Ruled() && o.Stream.Len() > 0 { // a dead letter is a copy
			each = max(each, o.Stream.DataBytes()/o.Stream.Len()/copiedPerStep)
		}
	}
	return max(int64(steps)/each, 1)
}

// arrivalSteps estimates the work for a delayed entry of o. It returns 0 if none is due.
func arrivalSteps(o *machine.Object, nowMS int64) int64 {
	s := o.Stream
	if first, ok := s.FirstDelayed(); !ok || int64(first.MS) > nowMS {
		return 0
	}
	steps := int64(len(s.Totals()))*dueEntrySteps + (s.DelayedBytes()+s.DelayedDiskBytes())/s.NumDelayed()/copiedPerStep
	if o.DueSteps == 0 && o.Groups.Filters() {
		steps += int64(o.Groups.Len())
	}
	return steps
}

// spendCopy counts the work for an entry that the server adds by itself.
func spendCopy(m *machine.Machine, fields [][]byte) {
	size := 0
	for _, f := range fields {
		size += len(f)
	}
	m.Spend(dueEntrySteps + size/copiedPerStep + len(fields)/scannedPerStep)
}
