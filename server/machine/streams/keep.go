package streams

import (
	"math"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// KEEP is DELETEACKED with a delay. An entry is finished if a group has received it and none needs
// it. Marks.Review divides the stream: below it DELETEACKED holds, and from it on finished entries
// stay. StreamDue moves the mark up as entries grow old or room runs short, and deletes the
// finished entries that it passes. So it looks at each entry once, however long that stays pending.
// The exceptions are in keep_passed.go and keep_letters.go.

const (
	// Entries go up to a hundredth of KEEP early, and at most maxEarlyMS, so that one op takes many.
	earlyShare = 100
	maxEarlyMS = 1000
	// trimmedAsOne is how many entries at the front of a stream cost as much as one elsewhere.
	trimmedAsOne = 64
)

// goesWhenFinished reports whether the entry id is deleted as soon as it is finished.
func goesWhenFinished(o *machine.Object, id stream.ID) bool {
	r := o.Rules
	return r != nil && (r.DeleteAcked || r.KeepMS > 0 && id.Less(o.Groups.Marks.Review))
}

// heedStarts makes retention spare the entries that groups skipped when they were created.
func heedStarts(o *machine.Object) {
	o.Groups.Update(func(g *groups.Group) {
		if g.Began().Less(g.Start()) {
			g.SetBegan(g.Start())
		}
	})
}

// keptFrom returns the lowest id that KEEP has not passed yet. ok is false if it has no entry left.
func keptFrom(o *machine.Object) (id stream.ID, ok bool) {
	if o.Rules == nil || o.Rules.KeepMS == 0 || o.Groups.Len() == 0 || o.Stream.Len() == 0 {
		return id, false
	}
	id = maxID(o.Groups.Marks.Review, o.Stream.FirstID())
	return id, id != stream.MaxID && !o.Stream.LastEntryID().Less(id)
}

// KeepsFinished reports whether o may have finished entries that KEEP allows to delete.
func KeepsFinished(o *machine.Object) bool {
	from, ok := keptFrom(o)
	return ok && !finishedTo(o).Less(from)
}

// keepDue returns when KEEP is over for the next entry, or an earlier time.
func keepDue(o *machine.Object) int64 {
	from, ok := keptFrom(o)
	if !ok || o.Stream.LastID().MS < firstTimeMS || from.MS >= uint64(machine.Never-o.Rules.KeepMS) {
		return machine.Never
	}
	return int64(from.MS) + o.Rules.KeepMS
}

// crowded reports whether finished entries have to go, because OVERFLOW REJECT would soon refuse
// new ones.
func crowded(o *machine.Object) bool { return nearlyRejects(o) && KeepsFinished(o) }

func nearlyRejects(o *machine.Object) bool {
	r := o.Rules
	near := func(n, limit int64) bool { return limit > 0 && 4*n > 3*limit }
	return r.Reject && (near(o.Stream.Len(), r.MaxLen) || near(o.Stream.DataBytes(), r.MaxBytes))
}

// deleteFinished applies KEEP. It takes about limit steps at most, and returns how many it took.
func deleteFinished(m *machine.Machine, op *machine.Op, o *machine.Object, limit int64) (n int64) {
	shedBytes := op.N[machine.DueShedFinished]
	endsGrace := limit > 0 && graceDue(o, shedBytes > 0) <= op.AtMS
	if endsGrace {
		endGrace(o)
	}
	if limit > 0 && keepDue(o) <= op.AtMS {
		n = passFinished(m, op, o, oldUpTo(o, op.AtMS), math.MaxInt64, limit)
	}
	if crowded(o) {
		shedBytes = max(shedBytes, o.Stream.DataBytes()/8, 1)
	}
	if n < limit && shedBytes > 0 && KeepsFinished(o) {
		length := o.Stream.Len()
		n += passFinished(m, op, o, finishedTo(o), shedBytes, limit-n)
		countEarly(m, op, o, length-o.Stream.Len())
	}
	if endsGrace {
		n++
	}
	return n
}

// passFinished moves the mark of KEEP past the id last, and deletes the finished entries on its
// way. It stops early after about maxBytes, or limit steps. It returns the number of steps.
func passFinished(m *machine.Machine, op *machine.Op, o *machine.Object, last stream.ID, maxBytes, limit int64) int64 {
	s, marks := o.Stream, &o.Groups.Marks
	if marks.Review.IsZero() && o.Groups.Filters() {
		notePassed(op, o, s.FirstID())
	}
	last = minID(last, s.LastEntryID())
	end, ok := last.Next()
	if !ok {
		end = stream.MaxID
	}
	length, size := s.Len(), s.DataBytes()
	n := trimFinished(m, op, o, end, min(limit*trimmedAsOne, maxBytes/(size/length+1))) / trimmedAsOne
	looked, at := eachUnneeded(o, marks.Review, minID(last, finishedTo(o)), limit-n, func(id stream.ID) bool {
		if size-s.DataBytes() >= maxBytes {
			return false
		}
		if received(o, id) && !inGrace(m, o, id) && !spareLetter(m, op, o, id) {
			removeUnneeded(m, o, id, stream.Trimmed)
		}
		return true
	})
	s.Counters().DeletedAcked += length - s.Len()
	if at == stream.MaxID {
		at = end
		if c := s.Scan(end, stream.MaxID); c.Next() {
			at = c.ID() // no work is due before this entry is old
		}
	}
	marks.Review = at
	return max(n+looked, 1) // the mark has moved, and that counts as a change
}

// trimFinished deletes finished entries below end from the front of o, by whole blocks. It returns
// their number, which is at most maxCount.
func trimFinished(m *machine.Machine, op *machine.Op, o *machine.Object, end stream.ID, maxCount int64) int64 {
	first := o.Stream.FirstID()
	if maxCount == 0 || o.Groups.Referenced(first) || !received(o, first) {
		return 0
	}
	m.Spend(o.Groups.Len())
	end = minID(end, minID(o.Groups.UnreadFrom(), o.Groups.NextPending(first)))
	if k := o.Groups.Keeping(); k.PassedMS != 0 && !k.PassedTo.Less(first) {
		end = minID(end, k.PassedFrom)
	}
	if last, ok := end.Prev(); ok && o.Rules.KeepByPolicy {
		if id, found := firstLetter(m, o.Stream, last, maxCount); found && op.UseLevel7() {
			end = id
		}
	}
	return trimEntries(m, o, stream.Trim{ByMinID: true, MinID: end, Limit: maxCount})
}
