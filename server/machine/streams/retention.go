package streams

import (
	"fmt"
	"math"

	"github.com/streamd/streamd/internal/oom"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// The rules of a stream remove entries. MAXLEN, MAXBYTES and MAXAGE remove the oldest entries when
// there are too many, when they are too large together, or when they are too old. DELETEACKED
// removes the entries that no group needs any more (release.go), and KEEP does so later (keep.go).
// XADD and XACK do their part at once, and StreamDue does the rest.

// retain applies the retention rules of o at op's time. It examines at most limit entries and
// returns how many it examined, 0 if nothing has changed.
func retain(m *machine.Machine, op *machine.Op, o *machine.Object, limit int64) (n int64) {
	if o.Rules == nil || limit <= 0 {
		return 0
	}
	length, key := o.Stream.Len(), []byte(o.Key())
	n = disregard(m, o, op.AtMS)
	if lettersDue(o) <= op.AtMS {
		reviewLetters(o)
		n++
	}
	if o.Rules.KeepMS > 0 {
		n += deleteFinished(m, op, o, limit-n)
	} else {
		n += review(m, op, o, limit-n)
	}
	if o.Stream.Len() < length {
		m.Event(op.DB, 't', "xdel", key)
	}
	left := o.Stream.Len()
	n += keepWithin(m, op, o, limit-n)
	if o.Stream.Len() < left {
		m.Event(op.DB, 't', "xtrim", key)
	}
	if o.Stream.Len() < length {
		m.Changed(op.DB, key, trimmed(o))
	}
	return n
}

// trimmedForEntry bounds the entries that are trimmed for each entry that timed work adds. If a
// limit was lowered, retain removes the others in pieces.
const trimmedForEntry = 64

// retainAdded is retain for a stream that has just got the entry id.
func retainAdded(m *machine.Machine, op *machine.Op, key []byte, o *machine.Object, id stream.ID) {
	if marks := &o.Groups.Marks; id.Less(marks.HeldTo) && !needed(o, id) {
		marks.HeldTo = id
	}
	length := o.Stream.Len()
	limit := int64(math.MaxInt64)
	if op.Kind == machine.StreamDue && op.MayCorrect() {
		limit = trimmedForEntry
	}
	n := keepWithin(m, op, o, limit)
	m.Spend(int(n / scannedPerStep))
	if n >= limit {
		op.UseLevel4()
	}
	if o.Stream.Len() < length {
		m.Event(op.DB, 't', "xtrim", key)
	}
}

// full reports whether entries have to be removed because there are too many or because they are
// too large. The newest entry stays, however large it is.
func full(o *machine.Object) bool { return exceeds(o.Rules, o.Stream.Len(), o.Stream.DataBytes()) }

// exceeds reports whether a stream with the given number of entries and bytes would be full.
func exceeds(r *policy.StreamRules, length, size int64) bool {
	return !r.Reject && (r.MaxLen > 0 && length > r.MaxLen || r.MaxBytes > 0 && size > r.MaxBytes && length > 1)
}

// firstTimeMS is the smallest ms part of an id that is treated as a timestamp. A smaller value
// would be a time before 2001, so it is treated as a counter, and the entry has no age.
const firstTimeMS = 1_000_000_000_000

// youngFrom returns the smallest id that is not too old at nowMS.
func youngFrom(o *machine.Object, nowMS int64) stream.ID {
	age := o.Rules.MaxAgeMS
	if age == 0 || age > nowMS || o.Stream.LastID().MS < firstTimeMS {
		return stream.ID{}
	}
	return stream.ID{MS: uint64(nowMS-age) + 1}
}

// keepWithin removes the entries that MAXLEN, MAXBYTES and MAXAGE do not allow. It returns how many
// it looked at.
func keepWithin(m *machine.Machine, op *machine.Op, o *machine.Object, limit int64) (n int64) {
	young := youngFrom(o, op.ClockMS())
	for n < limit && o.Stream.Bundled() && o.Rules.TrimMode != policy.Acked {
		n += dropBundles(m, op, o, young, limit-n)
		b, _, _ := o.Stream.BundleAt(0)
		// Stop at the end of this bundle: the next one may be dropped without being read.
		maxCount := max(min(limit-n, b.Entries), 0)
		trimmed := trimToLimits(m, op, o, young, maxCount)
		n += trimmed
		if trimmed < maxCount {
			return n
		}
	}
	if o.Stream.Bundled() {
		n += dropBundles(m, op, o, young, limit-n)
	}
	return n + trimToLimits(m, op, o, young, limit-n)
}

// trimToLimits is the part of keepWithin that looks at each entry.
func trimToLimits(m *machine.Machine, op *machine.Op, o *machine.Object, young stream.ID, limit int64) (n int64) {
	if limit <= 0 {
		return 0
	}
	if o.Rules.TrimMode == policy.Acked {
		return trimUnneeded(m, op, o, young, limit)
	}
	if r := o.Rules; r.MaxLen > 0 && !r.Reject {
		n = o.Stream.Len() - r.MaxLen
	}
	if o.Stream.FirstID().Less(young) {
		last, _ := young.Prev()
		n = max(n, o.Stream.Count(stream.MinID, last))
	}
	n = max(min(n, limit), 0)
	if n > 0 {
		trimOldest(m, op, o, n)
	}
	for n < limit && full(o) { // MAXBYTES
		trimOldest(m, op, o, 1)
		n++
	}
	return n
}

// trimOldest removes the n oldest entries, even if groups need them.
func trimOldest(m *machine.Machine, op *machine.Op, o *machine.Object, n int64) {
	lost := neededOf(o, n) + lostLetters(op, o, stream.MinID, n)
	t := stream.Trim{MaxLen: o.Stream.Len() - n}
	if o.Rules.TrimMode == policy.DelRef {
		t.Removed = o.Groups.Drop
	}
	trimCountingUnread(m, op, o, t)
	count := o.Stream.Counters()
	count.Trimmed += n
	count.Lost += lost
}

// neededOf counts, among the n oldest entries, those that some group has not acknowledged.
func neededOf(o *machine.Object, n int64) (needed int64) {
	if o.Groups.Len() == 0 {
		return 0
	}
	unread, flows := o.Groups.UnreadFrom(), o.Groups.Flows()
	for c := o.Stream.Scan(stream.MinID, stream.MaxID); n > 0 && c.Next(); n-- {
		if !flows && !c.ID().Less(unread) {
			return needed + n
		}
		if o.Groups.Referenced(c.ID()) && (!flows || o.Groups.Needs(c.ID(), false)) {
			needed++
		}
	}
	return needed
}

// trimUnneeded is keepWithin for TRIMMODE ACKED: it removes only entries that no group needs, the
// oldest first.
func trimUnneeded(m *machine.Machine, op *machine.Op, o *machine.Object, young stream.ID, limit int64) int64 {
	marks := &o.Groups.Marks
	if marks.HeldTo == stream.MaxID || !full(o) && !maxID(marks.HeldTo, o.Stream.FirstID()).Less(young) {
		return 0
	}
	n, at := eachUnneeded(o, marks.HeldTo, readTo(o), limit, func(id stream.ID) bool {
		if !full(o) && !id.Less(young) {
			return false
		}
		o.Stream.Counters().Lost += lostLetters(op, o, id, 1)
		removeUnneeded(m, o, id, stream.Trimmed)
		o.Stream.Counters().Trimmed++
		return true
	})
	marks.HeldTo = at
	return max(n, 1) // the mark has moved, and that counts as a change
}

func minID(a, b stream.ID) stream.ID {
	if b.Less(a) {
		return b
	}
	return a
}

func maxID(a, b stream.ID) stream.ID {
	if a.Less(b) {
		return b
	}
	return a
}

// oldestRemovable returns the lowest id that the limits of o may remove.
func oldestRemovable(o *machine.Object) stream.ID {
	if o.Rules.TrimMode == policy.Acked {
		return maxID(o.Stream.FirstID(), o.Groups.Marks.HeldTo)
	}
	return o.Stream.FirstID()
}

// retentionDue returns when retain has something to do again, or an earlier time. It assumes that
// the work due at nowMS has been done.
func retentionDue(o *machine.Object, nowMS int64) int64 {
	r, s, marks := o.Rules, o.Stream, &o.Groups.Marks
	if r == nil {
		return machine.Never
	}
	oldest, next := oldestRemovable(o), int64(machine.Never)
	switch {
	case !marks.Review.IsZero() && r.KeepMS == 0, crowded(o), oldest != stream.MaxID && full(o):
		return nowMS
	case r.MaxAgeMS > 0 && s.Len() > 0 && s.LastID().MS >= firstTimeMS && oldest.MS < uint64(machine.Never-r.MaxAgeMS):
		next = int64(oldest.MS) + r.MaxAgeMS
	}
	if o.Rejected > 0 {
		next = min(next, nowMS+countEveryMS)
	}
	return min(next, idleDue(o, nowMS), keepDue(o), graceDue(o, false), lettersDue(o))
}

// countEveryMS is how often refused XADDs are added to the stream's counter. The XADD itself cannot
// do that, because an op that answers an error changes nothing; StreamDue does it.
const countEveryMS = 1000

// overflow returns the error for an XADD if OVERFLOW REJECT keeps its fields out of o, else nil.
// leaving is an entry that the XADD removes, or 0-0.
func overflow(m *machine.Machine, o *machine.Object, fields [][]byte, leaving stream.ID) error {
	limit := lacksRoom(o, fields, leaving)
	if limit == "" {
		return nil
	}
	if m.MayAbort() {
		m.WillChange(o)
	}
	o.Rejected++
	m.Schedule(o)
	return resp.Error(fmt.Sprintf("OOM stream '%.128s' is full (%s)", o.Key(), limit)) + oom.Quote
}

// lacksRoom returns the option that keeps an entry out of o, "" if there is room. The entries
// `leaving` do not count.
func lacksRoom(o *machine.Object, fields [][]byte, leaving ...stream.ID) string {
	r, s := o.Rules, o.Stream
	if r == nil || !r.Reject {
		return ""
	}
	length, size := s.Len(), s.DataBytes()
	for _, id := range leaving {
		if c := s.Scan(id, id); !id.IsZero() && c.Next() {
			length, size = length-1, size-int64(c.PackedBytes())
		}
	}
	if r.MaxLen > 0 && length >= r.MaxLen {
		return fmt.Sprint("MAXLEN ", r.MaxLen)
	}
	if r.MaxBytes > 0 && length > 0 {
		for _, f := range fields {
			size += int64(len(f))
		}
		if size > r.MaxBytes {
			return "MAXBYTES " + policy.FormatSize(r.MaxBytes)
		}
	}
	return ""
}

// countRejected adds n refused XADDs to the counter of o.
func countRejected(o *machine.Object, n int64) {
	if n > 0 {
		o.Stream.Counters().Rejected += n
		o.Rejected = max(o.Rejected-n, 0) // a replica has not refused any itself
	}
}
