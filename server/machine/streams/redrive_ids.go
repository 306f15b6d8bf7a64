package streams

import (
	"cmp"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// A producer that sends explicit ids is refused once the stream has a higher id. In such a stream
// XREDRIVE therefore uses the lowest free id, and does not generate one from the clock.

// noteProducer records whether an XADD has an explicit id that is a timestamp. Only streams
// whose groups have options need the flag. Counter ids need none: they are below firstTimeMS.
func noteProducer(op *machine.Op, o *machine.Object, id stream.ID) {
	explicit := op.Flags&machine.AddAutoID == 0 && timeOf(id) != 0
	if explicit != o.Stream.ExplicitIDs() && op.UseLevel4() {
		o.Stream.SetExplicitIDs(explicit)
	}
}

// producerOwnsIDs reports whether a producer assigns the ids of o, so that op must not generate one
// from the clock. last is the highest id that the producer is known to have reached.
func producerOwnsIDs(op *machine.Op, o *machine.Object, last stream.ID) bool {
	isCounter := !last.IsZero() && last.MS < firstTimeMS
	return (isCounter || o.Stream.ExplicitIDs() && hasHalfMaxAgeLeft(op, o, last)) && op.UseLevel4()
}

// hasHalfMaxAgeLeft reports whether an entry with this id would be at most half of MAXAGE old.
func hasHalfMaxAgeLeft(op *machine.Op, o *machine.Object, id stream.ID) bool {
	return o.Rules == nil || !id.Less(youngFrom(o, op.AtMS+o.Rules.MaxAgeMS/2))
}

// autoIDWouldExpire reports whether an id from the clock would make MAXAGE delete the entries of o:
// their ids are counters, which have no age until a timestamp follows. o may be nil.
func autoIDWouldExpire(o *machine.Object) bool {
	return o != nil && o.Rules != nil && o.Rules.MaxAgeMS > 0 &&
		o.Stream.Len() > 0 && o.Stream.LastID().MS < firstTimeMS
}

// appendLetter appends the message of a dead letter to its stream o, and returns the entry's id.
// The ids of o must not be exhausted.
func appendLetter(m *machine.Machine, op *machine.Op, o *machine.Object, letter deadLetter) stream.ID {
	s, id := o.Stream, letter.id
	last, added := s.LastID(), s.EntriesAdded()
	switch {
	case !producerOwnsIDs(op, o, cmp.Or(last, id)):
		id, _ = s.AutoID(uint64(op.AtMS))
	case id.Seq > 0 && s.LastEntryID().Less(id) && !last.Less(id) && !o.Groups.Pending(id) && hasHalfMaxAgeLeft(op, o, id):
		// The producer may use consecutive sequence numbers, so the original id is reused.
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
