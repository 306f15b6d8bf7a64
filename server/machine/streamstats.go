package machine

import (
	"math/bits"

	"github.com/streamd/streamd/groups"
)

// StreamStats are the histograms of INFO streams. They are not part of the state.
type StreamStats struct {
	Groups    Histogram // for each stream, how many groups it has
	Pending   Histogram // for each group, how many entries are pending
	Consumers Histogram // for each group, how many consumers it has
}

// Histogram counts numbers by their magnitude. Bucket 0 counts zeros. Bucket i counts the numbers
// from 1<<(i-1) to 1<<i - 1.
type Histogram [64]int64

// count adds a stream with its groups, or takes it away if sign is -1.
func (s *StreamStats) count(set *groups.Set, sign int64) {
	s.Groups[bits.Len(uint(set.Len()))] += sign
	set.Ascend(func(g *groups.Group) bool {
		s.Pending[bits.Len64(uint64(g.NumPending()))] += sign
		s.Consumers[bits.Len(uint(g.NumConsumers()))] += sign
		return true
	})
}

// join adds other histograms, or takes them away if sign is -1.
func (s *StreamStats) join(other *StreamStats, sign int64) {
	for i := range s.Groups {
		s.Groups[i] += sign * other.Groups[i]
		s.Pending[i] += sign * other.Pending[i]
		s.Consumers[i] += sign * other.Consumers[i]
	}
}

// streamCensus keeps the StreamStats of a database up to date. A stream is subtracted from the
// stats before an op changes it, and added again afterwards. Streams that existed before the census
// began are added when a walk between ops reaches them (Machine.CountStreams).
type streamCensus struct {
	stats  StreamStats
	cursor uint64 // the walk has counted the streams with smaller hashes
	walked bool   // the walk has counted all streams
	// crowded has the streams with many groups. They are counted lazily, so that an op does not
	// spend time on every group. Each map value is what the stream has added to stats. A nil value
	// means that the stream will be counted when stats is next read. Streams with many groups are
	// never packed, so the pointers stay valid.
	crowded map[*Object]*StreamStats
}

func (c *streamCensus) enter(o *Object) {
	if o.Groups.Len() > groups.FewGroups {
		c.crowded[o] = nil
	} else {
		c.stats.count(o.Groups, 1)
	}
}

func (c *streamCensus) leave(o *Object) {
	added, crowded := c.crowded[o]
	if !crowded {
		c.stats.count(o.Groups, -1)
		return
	}
	delete(c.crowded, o)
	if added != nil {
		c.stats.join(added, -1)
	}
}

// counted reports whether o is a stream that the census of its database includes, or must include.
func (m *Machine) counted(o *Object) bool {
	return m.counting && o.kind == TypeStream && o.home != nil && o.home.census != nil && m.censusReached(o)
}

func (m *Machine) censusReached(o *Object) bool {
	return o.home.census.walked || m.hash(o.key) < o.home.census.cursor
}

// CountStreams makes the machine keep StreamStats from now on. It looks at about budget keys, fewer
// if they are streams, and reports whether some streams are not counted yet. It is called
// repeatedly between ops, because databases may be replaced.
func (m *Machine) CountStreams(budget int) (more bool) {
	m.counting = true
	for _, d := range m.dbs {
		if d.census == nil {
			if d.keys.n == 0 {
				continue // there may be a million databases
			}
			d.census = &streamCensus{crowded: map[*Object]*StreamStats{}}
		}
		for !d.census.walked {
			if budget <= 0 {
				return true
			}
			cost := d.census.step(&d.keys)
			m.Spend(cost / sketchesAStep)
			budget -= cost
		}
	}
	return false
}

// step counts the streams of the next bucket, and returns the cost. One unit of cost is the time
// needed for a key that is not a stream.
func (c *streamCensus) step(t *table) (cost int) {
	b := t.bucket(c.cursor)
	for i := range b.len() {
		packed := i - len(b.entries)
		if b.hash(i) < c.cursor || packed >= 0 && b.packed[packed].kind() != TypeStream {
			continue
		}
		if o := b.object(i); o.kind == TypeStream {
			c.enter(o)
			cost += 4 * streamSteps // unpacking a stream takes longer than encoding it
		}
	}
	c.cursor = b.after(c.cursor)
	c.walked = c.cursor == 0
	return cost + b.len() + 1
}

// StopCounting ends what CountStreams has begun.
func (m *Machine) StopCounting() {
	if m.counting {
		m.counting = false
		for _, d := range m.dbs {
			d.census = nil
		}
	}
}

// StreamStatsOf returns the histograms of database db, summed over machines. It returns nil if no
// machine counts the streams of db. The histograms cover the streams that CountStreams has reached.
func StreamStatsOf(machines []*Machine, db int) (sum *StreamStats) {
	for _, m := range machines {
		if db >= len(m.dbs) || m.dbs[db].census == nil {
			continue
		}
		if sum == nil {
			sum = new(StreamStats)
		}
		sum.join(m.dbs[db].census.current(), 1)
	}
	return sum
}

// current returns the stats, after it has counted the crowded streams that have changed.
func (c *streamCensus) current() *StreamStats {
	for o, added := range c.crowded {
		if added == nil {
			added = new(StreamStats)
			added.count(o.Groups, 1)
			c.stats.join(added, 1)
			c.crowded[o] = added
		}
	}
	return &c.stats
}
