package stream

import (
	"fmt"
	"math"
)

// From version 4 on, a stream ends with tagged fields. Each section begins with its tag. The tags
// ascend, a long list continues in further sections with the same tag, and the last section has
// only tagEnd. A new field needs only a new tag.
const (
	tagEnd       = iota
	tagCounters  // expired, replaced, deduplicated, missed, filtered, lost results
	tagMarks     // the ids of terms.marks
	tagSchedules // (name, cron, zone, every, until, flags, next id, last ms, last id, missed) …
	// The tables have this tag and the next five, in the order of terms.tables:
	// (ms above that of the item before, seq, the bytes of the value) …
	tagTables
	tagTotals      = tagTables + 6  // the items of totals/codec.go, each after its length
	tagHistory     = tagTotals + 1  // the time since which it is complete, then a section for each chunk
	tagExplicitIDs = tagHistory + 1 // no content
	// Schedules and totals in the grammar of feature level 4 have tags that older releases refuse.
	tagRevisedSchedules = tagExplicitIDs + 1      // like tagSchedules
	tagRevisedTotals    = tagRevisedSchedules + 1 // instead of tagTotals, if one of the totals needs it
	tagBundles          = tagRevisedTotals + 1    // see bundlecodec.go
	tagDelayBundles     = tagBundles + 1          // see delaycodec.go
	lastTag             = tagDelayBundles
)

// Flags of a schedule in the encoding.
const (
	flagNoMissed = 1 << iota
	flagNoOverlap
)

// hasFields reports whether the extension has a tagged field.
func (x *extension) hasFields() bool {
	return x != nil && (x.hasTaggedCounters() || x.terms.hasMarks() ||
		x.terms.len() > 0 || x.schedules != nil && x.schedules.byNext.n > 0 ||
		len(x.totals) > 0 || x.history != nil || x.explicitIDs || x.disk != nil || x.delayDisk != nil)
}

func (x *extension) hasTaggedCounters() bool {
	c := &x.counters
	return c.Expired|c.Replaced|c.Deduplicated|c.Missed|c.Filtered|c.LostResults != 0
}

func (x *terms) hasMarks() bool {
	return x != nil && (!x.agedFrom.IsZero() || !x.review.IsZero() || !x.freeTo.IsZero())
}

func (e *encoder) fields(s *Stream) {
	x := s.ext
	if x.hasTaggedCounters() {
		e.item(tagCounters)
		for _, n := range x.counters.tagged() {
			e.num(uint64(*n))
		}
	}
	e.endField()
	if x.terms.hasMarks() {
		e.item(tagMarks)
		for _, id := range x.terms.marks() {
			e.id(*id)
		}
	}
	e.endField()
	e.schedules(s, tagSchedules)
	if x.terms != nil {
		for i, t := range x.terms.tables() {
			e.table(uint64(tagTables+i), t)
		}
	}
	e.totals(x.totals, tagTotals)
	if x.history != nil {
		e.history(x.history)
	}
	if x.explicitIDs {
		e.item(tagExplicitIDs)
		e.endField()
	}
	e.schedules(s, tagRevisedSchedules)
	e.totals(x.totals, tagRevisedTotals)
	e.bundles(x.disk)
	e.delayBundles(x.delayDisk)
	e.item(tagEnd)
	e.endField()
}

// item begins an item of a field, in a new section if the current one is full.
func (e *encoder) item(tag uint64) {
	if e.gathered() >= sectionDelayed {
		e.flush(nil)
	}
	if e.gathered() == 0 {
		e.num(tag)
	}
}

func (e *encoder) endField() {
	if e.gathered() > 0 {
		e.flush(nil)
	}
}

// schedules writes the schedules that belong under a tag.
func (e *encoder) schedules(s *Stream, tag uint64) {
	s.EachSchedule(func(x *Schedule) {
		if x.Revised == (tag == tagRevisedSchedules) {
			e.item(tag)
			e.schedule(x)
		}
	})
	e.endField()
}

func (e *encoder) schedule(x *Schedule) {
	flags := uint64(0)
	if x.NoMissed {
		flags |= flagNoMissed
	}
	if x.NoOverlap {
		flags |= flagNoOverlap
	}
	e.text(x.Name)
	e.text(x.Cron)
	e.text(x.Zone)
	e.num(uint64(x.EveryMS))
	e.num(uint64(x.UntilMS))
	e.num(flags)
	e.id(x.Next)
	e.num(uint64(x.LastMS))
	e.id(x.LastID)
	e.num(uint64(x.Missed))
}

func (e *encoder) table(tag uint64, t *table) {
	before := uint64(0)
	t.each(MinID, func(id ID, value []byte) bool {
		e.item(tag)
		e.id(ID{id.MS - before, id.Seq})
		e.buf, before = append(e.buf, value...), id.MS
		return e.err == nil
	})
	e.endField()
}

func (d *decoder) fields(s *Stream) error {
	var before ID // last id of the current table
	for last := uint64(tagEnd); ; {
		r, err := d.section()
		if err != nil {
			return err
		}
		tag := r.num()
		if tag != last {
			before = ID{}
		}
		switch {
		case tag > lastTag:
			return fmt.Errorf("%w: a stream with field %d", ErrNewer, tag)
		case tag == tagEnd && r.done():
			return s.ext.checkFields(s.idmp.Dated())
		case tag < last:
			r.bad = true
		case tag == tagCounters:
			for _, n := range s.ext.counters.tagged() {
				*n = int64(r.count(math.MaxInt64))
			}
		case tag == tagMarks:
			for _, id := range s.ownTerms().marks() {
				*id = r.id()
			}
		case tag == tagSchedules || tag == tagRevisedSchedules:
			r.schedules(s, tag == tagRevisedSchedules)
		case tag == tagTotals || tag == tagRevisedTotals:
			r.totals(s)
		case tag == tagHistory:
			r.history(s)
		case tag == tagExplicitIDs:
			s.ext.explicitIDs = true
		case tag == tagBundles:
			r.bundles(s, d.source)
		case tag == tagDelayBundles:
			before = r.delayBundles(s, d.source, before)
		case tag >= tagTables:
			before = r.table(s.ownTerms().tables()[tag-tagTables], before)
		}
		last = tag
		if !r.done() {
			return damaged("field %d", tag)
		}
	}
}

func (x *extension) checkFields(mayBeEmpty bool) error {
	if t := x.terms; !x.hasFields() && !mayBeEmpty || t != nil && t.names.n != t.named.n+t.delayedNames.n {
		return damaged("tagged fields")
	}
	return nil
}

func (r *payload) schedules(s *Stream, revised bool) {
	for !r.bad && r.p < len(r.buf) {
		x := Schedule{Name: string(r.bytes()), Timing: Timing{Revised: revised}}
		x.Cron, x.Zone, x.EveryMS, x.UntilMS = string(r.bytes()), string(r.bytes()), int64(r.count(Forever)), int64(r.count(Forever))
		flags := r.count(flagNoMissed | flagNoOverlap)
		x.NoMissed, x.NoOverlap = flags&flagNoMissed != 0, flags&flagNoOverlap != 0
		x.Next, x.LastMS, x.LastID, x.Missed = r.id(), int64(r.count(math.MaxInt64)), r.id(), int64(r.count(math.MaxInt64))
		_, sameName := s.Schedule(x.Name)
		_, sameRun := s.ScheduleOf(x.Next)
		r.bad = r.bad || sameName || sameRun || (x.Cron == "") == (x.EveryMS == 0) || !s.IsDelayed(x.Next)
		if !r.bad {
			s.PutSchedule(&x)
		}
	}
}

// table adds the items of a section to t, whose last id is `before`. It returns the new last id.
func (r *payload) table(t *table, before ID) ID {
	for !r.bad && r.p < len(r.buf) {
		id := r.id()
		id.MS += before.MS
		value := r.take(uint64(t.width))
		r.bad = r.bad || !before.Less(id)
		if r.bad {
			break
		}
		before = id
		if t.soonest != nil {
			t.setDeadline(id, timeIn(value))
		} else {
			to, _ := t.put(id)
			copy(to, value)
		}
	}
	return before
}
