package machine

import (
	"math"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/budget"
)

// Ranker makes a list of the streams with the best ranks.
type Ranker interface {
	// Wants reports whether a stream of this rank may enter the list.
	Wants(*Rank) bool
	// Rate adds a stream to the summary, and to the list if it belongs there. It must not change o.
	Rate(o *Object, into *Summary)
	// RateSketch is Rate for a packed stream. It does nothing and returns false if it needs the
	// whole stream.
	RateSketch(key string, s *Sketch, into *Summary) bool
}

// Ranking is an incremental walk that passes the streams of databases to a Ranker. It skips a range
// whose summary (summaries.go) is still valid and has no rank that the Ranker wants. A stream that
// exists during the whole walk counts once.
type Ranking struct {
	Totals StreamTotals // totals of the ranges that are done
	// Repeats reports whether a step was cut off by a panic and taken again. The Ranker may then
	// see a stream twice, and Totals may count it twice.
	Repeats  bool
	stepping bool

	question Question
	home     *database // the database of the last step
	answer   *answer   // its summaries; nil: none are kept
	open     Summary   // summary of the range under way
	keepAt   *Summary  // where `open` is stored when its range is done; nil: nowhere

	ahead         lookahead
	pattern, name []byte
	sketch        Sketch
	objects       []*Object   // streams of the bucket under way that wait for Ranker.Rate
	packed        []packedKey // the same for packed streams
}

// Steps of work, see package budget.
const (
	sketchesAStep = 4
	objectSteps   = 2  // a stream, or one of its groups, is seldom in the processor's cache
	unpackSteps   = 12 // for a stream, and again for each of its groups
)

// Step continues the walk over db at the cursor, which is 0 at first. It stops after about the
// given number of steps, and returns the next cursor, 0 at the end. It heeds AsOf and MayRead.
func (r *Ranking) Step(m *Machine, db int, q Question, ranker Ranker, cursor uint64, steps int) (next uint64) {
	r.resume(m, m.dbs[db], q, cursor)
	for end := m.Spent() + int64(steps); ; {
		m.Spend(1)
		cursor = r.advance(m, db, ranker, cursor)
		if cursor == 0 || m.Spent() >= end {
			r.stepping = false
			return cursor
		}
	}
}

// resume finds the summaries for a step.
func (r *Ranking) resume(m *Machine, d *database, q Question, cursor uint64) {
	if r.stepping {
		r.Repeats, r.keepAt, r.objects, r.packed = true, nil, nil, nil
	}
	r.stepping = true
	q.reader = m.Reader
	if q.Governed {
		q.rollout = m.rollout.last
	}
	switch {
	case cursor == 0:
		r.ahead.to = 0
		r.answer, r.open, r.keepAt = d.answerTo(q), Summary{}, nil // the last walk may have been cut off
	case d != r.home || q != r.question || d.summaries == nil || !slices.Contains(d.summaries.answers, r.answer):
		r.answer, r.keepAt = nil, nil
	}
	r.home, r.question, r.pattern = d, q, append(r.pattern[:0], q.Pattern...)
	for i := range m.holds.list { // a hold begins without a change of its key
		d.outdate(m.hash(m.holds.list[i].Key))
	}
}

// advance passes over a range, or rates the streams of one bucket. It returns the next cursor.
func (r *Ranking) advance(m *Machine, db int, ranker Ranker, cursor uint64) uint64 {
	last := uint64(math.MaxUint64) // largest hash of the range
	if r.answer != nil {
		all := r.home.summaries
		within, i := last>>all.bits, cursor>>(64-all.bits)
		last = cursor | within
		if cursor&within == 0 {
			s := &r.answer.ranges[i]
			if s.version == all.versions[i] && m.readMS < s.untilMS && (!s.ranked || !ranker.Wants(&s.best)) {
				r.Totals.Add(&s.Totals)
				return last + 1
			}
			r.open, r.keepAt = Summary{version: all.versions[i], untilMS: Never}, s
		}
	}
	r.ahead.fetch(&r.home.keys, &r.question, cursor, last)
	b := r.home.keys.bucket(cursor)
	to := min(last, b.stepEnd(cursor))
	r.gatherObjects(m, b, cursor, to)
	if !r.question.OnlyDelayed { // a packed stream has no delayed entries
		r.rateSketches(m, b, ranker, cursor, to)
	}
	r.rateGathered(m, db, ranker)
	if to == last {
		r.Totals.Add(&r.open.Totals)
		if r.keepAt != nil {
			*r.keepAt = r.open
		}
		r.open, r.keepAt = Summary{}, nil
	}
	return to + 1
}

// stepEnd returns the largest hash that a step from the cursor covers. A step takes all of b, or
// one key if the streams of b have many groups.
func (b *bucket) stepEnd(cursor uint64) uint64 {
	groups, last := 0, b.after(cursor)-1
	for _, e := range b.entries {
		if e.hash >= cursor && e.o.kind == TypeStream {
			groups += e.o.Groups.Len()
		}
	}
	if groups > PieceSize {
		return min(last, b.bound(cursor, 1)-1)
	}
	return last
}

// covers reports whether the question is about the stream at key.
func (r *Ranking) covers(m *Machine, key string) bool {
	all := r.question.Pattern == "*"
	if all && m.MayRead == nil {
		return true
	}
	m.Spend((len(key) + len(r.pattern)) / budget.StepBytes)
	r.name = append(r.name[:0], key...)
	return (all || resp.Match(r.pattern, r.name)) && (m.MayRead == nil || m.MayRead(r.name))
}

// lasts limits the validity of the open summary to the deadline of a stream. It returns false, and
// invalidates the summary, if the deadline has passed or the stream is on hold.
func (r *Ranking) lasts(m *Machine, key string, deadlineMS int64) bool {
	if m.Passed(deadlineMS) || len(m.holds.list) > 0 && m.onHold(r.home, key) {
		r.open.untilMS = 0
		return false
	}
	if deadlineMS != 0 {
		r.open.untilMS = min(r.open.untilMS, deadlineMS)
	}
	return true
}

// gatherObjects gathers the unpacked streams of b whose hashes lie between from and to.
func (r *Ranking) gatherObjects(m *Machine, b *bucket, from, to uint64) {
	m.Spend(len(b.entries))
	for _, e := range b.entries {
		o := e.o
		if e.hash < from || e.hash > to || o.kind != TypeStream || !r.covers(m, o.key) {
			continue
		}
		o.summed = true
		if r.question.OnlyDelayed && o.Stream.NumDelayed() == 0 {
			continue
		}
		if r.lasts(m, o.key, o.deadlineMS) || m.live(o) {
			r.objects = append(r.objects, o)
		}
	}
}

// rateSketches rates the packed streams of b whose hashes lie between from and to. It gathers those
// for which a sketch is not enough.
func (r *Ranking) rateSketches(m *Machine, b *bucket, ranker Ranker, from, to uint64) {
	m.Spend(len(b.packed) / sketchesAStep)
	for i := range b.packed {
		p := &b.packed[i]
		if p.hash() < from || p.hash() > to || p.kind() != TypeStream {
			continue
		}
		key := p.key()
		if !r.covers(m, key) {
			continue
		}
		valid := r.lasts(m, key, p.deadlineMS()) && (!r.question.Governed || !m.lacksPolicy(r.home.walk.seenAt(p.hash()), key))
		if !valid || !p.sketch(&r.sketch) || !ranker.RateSketch(key, &r.sketch, &r.open) {
			r.packed = append(r.packed, *p)
		}
	}
}

// lacksPolicy reports whether a policy for key has changed after the rolled-out change `seen`.
func (m *Machine) lacksPolicy(seen uint32, key string) bool {
	for i := range m.rollout.changes {
		if c := &m.rollout.changes[i]; after(c.number, seen) && len(c.changed) > 0 {
			m.Spend(1)
			if applyTo(c.changed, key) {
				return true
			}
		}
	}
	return false
}

// rateGathered rates the gathered streams. This is done last, because a lookup may change the
// bucket.
func (r *Ranking) rateGathered(m *Machine, db int, ranker Ranker) {
	for _, o := range r.objects {
		if r.question.Governed && m.lacksPolicy(o.seen, o.key) {
			m.catchUp(o)
			m.Spend(unpackSteps)
		}
		m.Spend(objectSteps * (1 + o.Groups.Len()))
		ranker.Rate(o, &r.open)
	}
	for i := range r.packed {
		var o *Object
		p := &r.packed[i]
		if r.question.Governed {
			r.name = append(r.name[:0], p.key()...)
			o = m.Find(db, r.name)
		} else {
			o = p.unpack()
		}
		m.Spend(unpackSteps * (1 + o.Groups.Len()))
		if m.live(o) {
			ranker.Rate(o, &r.open)
		}
	}
	r.objects, r.packed = emptied(r.objects), emptied(r.packed)
}
