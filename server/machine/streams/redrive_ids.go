package streams

import (
	"cmp"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// A producer that chooses its ids cannot go on once the stream has a higher id. So in its stream,
// XREDRIVE takes no id from the clock, but the lowest one that is free.

// noteProducer records whether the id of an XADD is a time that the producer has chosen. Only
// streams whose groups have options need to know, and counters are told by their size.
func noteProducer(op *machine.Op, o *machine.Object, id stream.ID) {
	explicit := op.Flags&machine.AddAutoID == 0 && timeOf(id) != 0
	if explicit != o.Stream.ExplicitIDs() && op.Corrects() {
		o.Stream.SetExplicitIDs(explicit)
	}
}

// leavesIDs reports whether op leaves the ids of o to a producer, who has got to the id `last`.
func leavesIDs(op *machine.Op, o *machine.Object, last stream.ID) bool {
	isCounter := !last.IsZero() && last.MS < firstTimeMS
	return (isCounter || o.Stream.ExplicitIDs() && isYoung(op, o, last)) && op.Corrects()
}

// isYoung reports whether an entry with this id would have at least half of its MAXAGE left.
func isYoung(op *machine.Op, o *machine.Object, id stream.ID) bool {
	return o.Rules == nil || !id.Less(youngFrom(o, op.AtMS+o.Rules.MaxAgeMS/2))
}

// agedByClockID reports whether an id from the clock would make MAXAGE delete the entries of o,
// whose ids are counters and have no age so far. o may be nil.
func agedByClockID(o *machine.Object) bool {
	return o != nil && o.Rules != nil && o.Rules.MaxAgeMS > 0 &&
		o.Stream.Len() > 0 && o.Stream.LastID().MS < firstTimeMS
}

// appendLetter appends the message of a dead letter to its stream o, which has ids left. It returns
// the id.
func appendLetter(m *machine.Machine, op *machine.Op, o *machine.Object, letter deadLetter) stream.ID {
	s, id := o.Stream, letter.id
	last, added := s.LastID(), s.EntriesAdded()
	switch {
	case !leavesIDs(op, o, cmp.Or(last, id)):
		id, _ = s.AutoID(uint64(op.AtMS))
	case id.Seq > 0 && s.LastEntryID().Less(id) && !last.Less(id) && !o.Groups.Pending(id) && isYoung(op, o, id):
		// The producer may count in the second part and leave no gaps, so the old id is used again.
		o.Groups.Gone(id)
		s.SetID(s.LastEntryID(), s.MaxDeletedID(), added)
		appendChecked(m, op, o, id, letter.fields)
		s.SetID(last, s.MaxDeletedID(), max(added, s.Len()))
		return id
	default:
		id, _ = last.Next()
	}
	appendChecked(m, op, o, id, letter.fields)
	return id
}
