package stream

import (
	"bytes"
	"iter"
	"slices"
)

// WithoutEntries returns a copy of s that has everything except the entries. TakeEntries completes
// it.
func (s *Stream) WithoutEntries() *Stream {
	rest := s.Clone()
	rest.TakeEntries(New())
	return rest
}

// TakeEntries replaces the entries of s by those of another stream, and changes nothing else. No
// entry may be above LastID. It reads no bundle.
func (s *Stream) TakeEntries(from *Stream) {
	was := *s
	*s = *from.Clone()
	disk := s.disk()
	s.ext, s.idmp = was.ext, was.idmp
	s.SetID(was.lastID, was.maxDeleted, was.added)
	if disk != nil || s.ext != nil {
		s.extend().disk = disk
	}
}

// WithoutDelayed returns a copy of s whose only delayed entries are the runs of schedules. It reads
// no bundle. Merging the DelayedParts completes it.
func (s *Stream) WithoutDelayed() *Stream {
	rest := s.Clone()
	for id := range s.DelayedIDs(MinID) {
		if _, isRun := s.ScheduleOf(id); !isRun {
			rest.CancelDelayed(id)
		}
	}
	return rest
}

// DelayedParts yields the delayed entries that WithoutDelayed lacks, with their terms and in their
// order, as streams of about sizeBytes.
func (s *Stream) DelayedParts(sizeBytes int64) iter.Seq[*Stream] {
	const entryBytes = 128 // bounds the number of small entries
	return func(yield func(*Stream) bool) {
		left := s.Clone()
		left.DeleteSchedules()
		for left.NumDelayed() > 0 {
			part := New()
			part.extend().delayed.promised = s.ext.delayed.promised
			part.Idmp().SetConfig(s.Idmp().Config())
			for left.NumDelayed() > 0 && part.DelayedBytes()+part.NumDelayed()*entryBytes < sizeBytes {
				e, _ := left.TakeDelayed()
				part.Delay(e.ID, e.Fields, e.Note)
				part.SetDelayedTerms(e.ID, e.Terms)
			}
			if !yield(part) {
				return
			}
		}
	}
}

// mergedBundleBytes is the size of the bundles that Merge makes.
const mergedBundleBytes = 4 << 20

// Merge puts the entries of an older stream before those of s. The older stream must not be used
// afterwards. Its entries replace all entries of s up to its LastID. s also gets the delayed
// entries, schedules, totals, names and options that it lacks. The caller merges the producers.
func (s *Stream) Merge(older *Stream) {
	s.mergeDelayed(older)
	s.mergeEntries(older)
	s.mergeTerms(older)
	for _, t := range older.Totals() {
		if s.Total(t.Name) == nil {
			s.PutTotal(t)
		}
	}
	s.SetOptions(s.Options().Over(older.Options()))
	if older.ExplicitIDs() {
		s.SetExplicitIDs(true)
	}
}

func (s *Stream) mergeEntries(older *Stream) {
	newer := int64(0)
	if from, ok := older.lastID.Next(); ok {
		newer = s.Count(from, MaxID)
	}
	s.Trim(Trim{MaxLen: newer})
	all, rest := New(), New()
	all.lastID, rest.lastID = older.lastID, s.lastID
	all.TakeEntries(older)
	rest.TakeEntries(s)
	all.continueWith(rest)
	s.TakeEntries(all)
	higher := func(a, b ID) ID { return slices.MaxFunc([]ID{a, b}, ID.Compare) }
	s.SetID(higher(s.lastID, older.lastID), higher(s.maxDeleted, older.maxDeleted),
		max(s.added, older.added+newer, s.length))
}

// continueWith appends the entries of rest, which are above LastID. rest must not be used
// afterwards. Its oldest block and node may begin with removed entries whose ids s has too.
func (s *Stream) continueWith(rest *Stream) {
	if rest.Bundled() {
		rest.RewriteBundles(rest.first, rest.first)
		for s.MakeBundle(rest.Source(), mergedBundleBytes, true) { // bundles come before all blocks
		}
		if !s.Bundled() {
			s.extend().disk = &bundleList{source: rest.Source()}
		}
		for b := range rest.disk().from(MinID) {
			s.disk().push(b, s.epoch)
		}
	} else if rest.length > 0 {
		b := rest.oldest()
		last := b.lastLive()
		rest.nodes.each(func(n *node) bool {
			s.take(rest, &node{first: n.first, last: slices.MinFunc([]ID{n.last, last}, ID.Compare)})
			return n.last.Less(last)
		})
		rest.Trim(Trim{MaxLen: rest.length - int64(b.live)})
	}
	if rest.length > 0 {
		c := rest.nodes.own(0, rest.epoch)
		c.recs[c.head].first = rest.first
		s.share(rest)
	}
}

// mergeDelayed takes the delayed entries and schedules of older. An entry keeps its id unless s has
// promised that to another one.
func (s *Stream) mergeDelayed(older *Stream) {
	if older.NumDelayed() == 0 {
		return
	}
	q := &s.extend().delayed
	q.promised = max(q.promised, older.ext.delayed.promised, uint64(s.NumDelayed()+older.NumDelayed()))
	lastOnDisk := s.LastIDOnDisk()
	for e, more := older.TakeDelayed(); more; e, more = older.TakeDelayed() {
		_, _, delayed := s.findDelayed(e.ID)
		delayed = delayed || !lastOnDisk.Less(e.ID) && s.IsDelayed(e.ID)
		x, isRun := older.ScheduleOf(e.ID)
		if _, known := s.Schedule(x.Name); isRun && known || !isRun && s.hasDelayed(&e, delayed) {
			continue
		}
		if delayed {
			var free bool
			if e.ID, free = s.PromiseID(e.ID.MS); !free {
				s.Counters().Lost++
				continue
			}
		}
		if _, taken := s.Holder(e.Terms.Name); taken {
			e.Terms.Name = Name{}
		}
		s.Delay(e.ID, e.Fields, e.Note)
		s.SetDelayedTerms(e.ID, e.Terms)
		if isRun {
			x.number, x.Next = 0, e.ID
			s.PutSchedule(&x)
		}
	}
}

// LastIDOnDisk returns the highest id in a bundle, delayed or not; 0-0 if there is none. It takes a
// step for each bundle of delayed entries, as a search for one id may do.
func (s *Stream) LastIDOnDisk() ID {
	last := s.LastBundledID()
	for b := range s.DelayedBundles(MinID) {
		if last.Less(b.Last) {
			last = b.Last
		}
	}
	return last
}

// hasDelayed reports whether s has the entry e with the same fields: among its delayed entries, or
// else already in the stream.
func (s *Stream) hasDelayed(e *DelayedEntry, delayed bool) bool {
	var fields [][]byte
	if delayed {
		fields = s.DelayedFields(e.ID)
	} else if c := s.Scan(e.ID, e.ID); c.Next() {
		fields = c.Fields(nil)
	}
	return slices.EqualFunc(fields, e.Fields, bytes.Equal)
}

// mergeTerms copies the deadlines and names of the entries that have come from older.
func (s *Stream) mergeTerms(older *Stream) {
	x := older.terms()
	if x == nil {
		return
	}
	x.deadlines.each(MinID, func(id ID, value []byte) bool {
		s.SetTerms(id, Terms{DeadlineMS: timeIn(value)})
		return true
	})
	x.expired.each(MinID, func(id ID, _ []byte) bool {
		s.KeepExpired(id)
		return true
	})
	x.names.each(MinID, func(name ID, value []byte) bool {
		h := holderIn(value)
		if _, taken := s.Holder(Name(name)); !taken && x.freeTo.Less(h.ID) {
			s.SetTerms(h.ID, Terms{Name: Name(name), SinceMS: h.SinceMS})
		}
		return true
	})
	if s.AnyExpired() {
		s.ReviewExpired()
	}
}

// vacatedSeq is the first seq of ids that have moved. Promised ids never get that far in practice.
const vacatedSeq = 1 << 52

// VacateLastMS moves the ids in the millisecond of LastID to the end of the previous millisecond.
// That is needed if the stream was deleted and recreated within that millisecond, and so has issued
// these ids twice. The result maps each id to its new one. It is nil, and nothing has changed, if
// there is no room.
func (s *Stream) VacateLastMS() (moved func(ID) ID) {
	last, ms, added := s.lastID, s.lastID.MS, s.added
	if ms == 0 || last.Seq >= vacatedSeq || s.Count(ID{ms - 1, vacatedSeq}, ID{ms - 1, MaxID.Seq}) > 0 {
		return nil
	}
	moved = func(id ID) ID {
		if id.MS != ms {
			return id
		}
		return ID{ms - 1, vacatedSeq + id.Seq}
	}
	was := s.Clone()
	for c := was.Scan(ID{ms, 0}, MaxID); c.Next(); {
		s.remove(c.ID())
	}
	s.lastID = s.lastLive
	for c := was.Scan(ID{ms, 0}, MaxID); c.Next(); {
		_ = s.Append(moved(c.ID()), c.Fields(nil), Limits{}) // it has fitted before
		var t Terms
		if x := was.terms(); x != nil {
			t.DeadlineMS, _ = was.Deadline(c.ID())
			t.Name, t.SinceMS = x.free(c.ID(), false)
		}
		s.SetTerms(s.lastID, t)
		if was.IsExpired(c.ID()) {
			s.KeepExpired(s.lastID)
		}
	}
	s.SetID(moved(last), moved(s.maxDeleted), added)
	return moved
}
