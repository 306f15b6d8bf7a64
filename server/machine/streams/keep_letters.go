package streams

import (
	"cmp"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// The KEEP of a queue's policy spares the queue's dead letters, as its TTL does (letterlimits.go):
// a group that reads letters seldom handles them. The KEEP of another policy still applies.

// letterKeptUntil returns until when the entry id stays although the KEEP in force for o is over.
// That is 0 unless the entry is a dead letter, and this KEEP comes from a policy of its queue.
func letterKeptUntil(m *machine.Machine, o *machine.Object, id stream.ID) int64 {
	if !o.Rules.KeepByPolicy {
		return 0
	}
	find := finder{s: o.Stream}
	if !find.find(id) {
		return 0
	}
	letter, ok := letterAt(&find.c)
	if !ok || string(letter.stream) == o.Key() {
		return 0
	}
	m.Spend(measureSteps + m.Policies().Len())
	ms, spared := m.Policies().LetterKeep(o.Key(), string(letter.stream))
	switch {
	case !spared || ms == 0:
		return 0
	case ms < 0 || timeOf(id) == 0 || timeOf(id) >= machine.Never-ms:
		return machine.Never
	}
	// Each check looks at all spared letters, so their times are rounded to make checks rare.
	untilMS := timeOf(id) + ms
	return untilMS - untilMS%max(ms/earlyShare, 1)
}

// spareLetter reports whether KEEP has to spare the finished entry id, and notes when that ends.
func spareLetter(m *machine.Machine, op *machine.Op, o *machine.Object, id stream.ID) bool {
	untilMS := letterKeptUntil(m, o, id)
	if untilMS <= op.ClockMS() || !op.UseLevel7() {
		return false
	}
	setLettersDue(o, min(lettersDue(o), untilMS))
	return true
}

func lettersDue(o *machine.Object) int64 {
	return cmp.Or(o.Groups.Keeping().LettersDueMS, machine.Never)
}

func setLettersDue(o *machine.Object, ms int64) {
	k := o.Groups.Keeping()
	k.LettersDueMS = ms
	o.Groups.SetKeeping(k)
}

// reviewLetters lets KEEP look at the letters again that it has spared, if there are any.
func reviewLetters(o *machine.Object) {
	if o.Groups.Keeping().LettersDueMS != 0 {
		setLettersDue(o, 0)
		letGo(o)
	}
}

// firstLetter returns the first dead letter up to the id last, among about the first maxCount
// entries of s. It reads only the bundles that have letters.
func firstLetter(m *machine.Machine, s *stream.Stream, last stream.ID, maxCount int64) (id stream.ID, found bool) {
	var c stream.Cursor
	from := stream.MinID
	for n := int64(0); n < maxCount && !last.Less(from); {
		b, before, bundled := s.BundleAt(n)
		to := last
		if bundled {
			to = minID(b.Last, last)
		}
		if !bundled || b.Letters {
			for c.Start(s, from, to); n < maxCount && c.Next(); n++ {
				if n%scannedPerStep == 0 {
					m.Spend(1)
				}
				if _, ok := letterAt(&c); ok {
					return c.ID(), true
				}
			}
		}
		if to == last {
			break
		}
		from, _ = to.Next()
		n = before + b.Entries
	}
	return id, false
}
