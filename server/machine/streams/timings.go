package streams

import (
	"maps"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// A leader measures how long the messages of some groups wait and are worked on. It times the
// groups with options while there is room, and the groups whose timings a client has asked for.
// Like rates, timings are not part of the state.

const (
	maxTimedUnasked = 1000   // once this many groups are timed, only a query adds another
	maxTimed        = 10_000 // each takes about 550 bytes and its names
	maxTimedName    = 1024   // bytes of the key and the group's name together
	timedForMS      = 3_600_000
)

// timeBoundsMS are the upper bounds of the buckets of Durations. A last bucket has no bound.
var timeBoundsMS = [...]int64{5, 25, 100, 250, 1000, 2500, 10_000, 30_000, 60_000, 300_000, 900_000, 3_600_000}

// Durations is a histogram.
type Durations struct {
	Count int64
	SumMS float64

	buckets [len(timeBoundsMS) + 1]int64
	last    int // the bucket of the last duration, where the search for the next one begins
}

func (d *Durations) add(ms int64) {
	i := d.last
	for i < len(timeBoundsMS) && ms > timeBoundsMS[i] {
		i++
	}
	for i > 0 && ms <= timeBoundsMS[i-1] {
		i--
	}
	d.buckets[i]++
	d.last, d.Count, d.SumMS = i, d.Count+1, d.SumMS+float64(max(ms, 0))
}

// AtMost maps each bound, in seconds, to the number of durations up to that bound.
func (d *Durations) AtMost() map[float64]uint64 {
	counts, n := map[float64]uint64{}, int64(0)
	for i, ms := range timeBoundsMS {
		n += d.buckets[i]
		counts[float64(ms)/1000] = uint64(n)
	}
	return counts
}

// Timings has the histograms of a group.
type Timings struct {
	Waiting Durations // from the time in an entry's id to its first delivery
	Working Durations // from a delivery until it is acknowledged or given back

	outcomes outcomes

	name   queueName
	keptMS int64 // time of the last query, or of the last use if the group has options
}

// delivered counts the first delivery of the entry id.
func (t *Timings) delivered(id stream.ID, nowMS int64) {
	if addedMS := timeOf(id); addedMS > 0 {
		t.Waiting.add(nowMS - addedMS)
	}
}

// settling records the duration of the delivery of the entry id, which is about to end with this
// value of machine.NackMode. t may be nil.
func (t *Timings) settling(g *groups.Group, id stream.ID, mode, nowMS int64) {
	if t != nil {
		t.worked(g, id, mode, nowMS)
	}
}

func (t *Timings) worked(g *groups.Group, id stream.ID, mode, nowMS int64) {
	if sinceMS, held := g.DeliveredMS(id); held {
		t.Working.add(nowMS - sinceMS)
		t.outcomes.add(mode, 1)
	}
}

// timingTable has the timings of a machine.
type timingTable struct {
	groups map[queueName]*Timings
	last   *Timings // the last result of find, or nil
}

// find returns the timings of a group. If the group has none, find creates them, unless `room`
// groups are timed already.
func (b *timingTable) find(db int, key, group []byte, room int) *Timings {
	if t := b.last; t != nil && t.name.db == db && t.name.key == string(key) && t.name.group == string(group) {
		return t
	}
	t := b.groups[queueName{db, string(key), string(group), true}]
	b.last = t
	if t != nil || len(b.groups) >= room || len(key)+len(group) > maxTimedName {
		return t
	}
	if b.groups == nil {
		b.groups = map[queueName]*Timings{}
	}
	t = &Timings{name: queueName{db, string(key), string(group), true}}
	b.groups[t.name] = t
	return t
}

func (b *timingTable) forget(db int, key, group []byte) {
	b.last = nil
	delete(b.groups, queueName{db, string(key), string(group), true})
}

func (b *timingTable) expire(nowMS int64) {
	b.last = nil
	maps.DeleteFunc(b.groups, func(_ queueName, t *Timings) bool { return nowMS-t.keptMS > timedForMS })
}

// timings returns the histograms that the op under way updates, nil if there are none.
func (l *lifeOf) timings() *Timings {
	b, room := &scratchOf(l.m).timings, 0
	if l.rules != nil {
		room = maxTimedUnasked
	}
	if l.op.Known == 0 || room+len(b.groups) == 0 {
		return nil
	}
	t := b.find(l.op.DB, l.key, l.g.Name(), room)
	if t == nil {
		return nil
	}
	if l.rules != nil {
		t.keptMS = l.op.AtMS
	}
	t.outcomes.advance(l.op.ClockMS())
	if l.m.MayAbort() {
		was := *t
		l.m.OnRollback(func() { *t = was })
	}
	return t
}

// lookAtTimings returns a copy of the timings of a group, which is timed from now on.
func lookAtTimings(m *machine.Machine, db int, key, group []byte) *Timings {
	t := scratchOf(m).timings.find(db, key, group, maxTimed)
	if t == nil {
		return new(Timings)
	}
	t.keptMS = m.AsOfMS()
	return new(*t)
}

// answerTimes answers XRATES with TIMES.
func answerTimes(m *machine.Machine, op *machine.Op, g *groups.Group, w *resp.Writer) {
	list := func(name string, numbers []int64) {
		w.BulkString(name)
		w.Array(len(numbers))
		for _, n := range numbers {
			w.Int(n)
		}
	}
	t := lookAtTimings(m, op.DB, op.Key, op.Group)
	w.Map(4)
	list("bounds-ms", timeBoundsMS[:])
	list("waiting", t.Waiting.buckets[:])
	list("working", t.Working.buckets[:])
	infoInt(w, "held", g.NumPending()-g.NumRetries()-g.NumNacked())
}
