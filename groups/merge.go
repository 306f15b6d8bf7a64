package groups

import (
	"math"

	"github.com/streamd/streamd/internal/filter"
	"github.com/streamd/streamd/stream"
)

// AddPending gives g the consumers and pending entries of another group that it lacks.
func (g *Group) AddPending(from *Group) {
	g.addPending(from, func(id stream.ID) stream.ID { return id })
}

func (g *Group) addPending(from *Group, moved func(stream.ID) stream.ID) {
	owners := make([]*Consumer, from.numbers())
	from.Ascend(func(c *Consumer) bool {
		owners[c.number] = g.Consumer(c.name)
		if owners[c.number] == nil {
			owners[c.number] = g.AddConsumer(c.name, c.SeenMS)
			owners[c.number].ActiveMS = c.ActiveMS
		}
		return true
	})
	for c := from.Pendings(stream.MinID); c.Next(); {
		p := c.Pending()
		if text := from.LastError(p.ID); text != "" && !g.holds(moved(p.ID)) {
			g.SetError(moved(p.ID), text)
		}
		p.ID = moved(p.ID)
		if p.Owner != nil {
			p.Owner = owners[p.Owner.number]
		}
		switch {
		case g.holds(p.ID):
		case p.Stuck != 0:
			g.PutStuck(p.ID, p.Owner, p.SinceMS, p.Count, p.Stuck)
		case p.Retry:
			g.PutRetry(p.ID, p.Owner, p.SinceMS, p.Count)
		case p.Owner != nil:
			g.Put(p.ID, p.Owner, p.SinceMS, p.Count)
		}
	}
	from.ByIdle(math.MinInt64, func(p Pending) bool {
		nacked := p.Owner == nil && !p.Retry
		p.ID = moved(p.ID)
		if nacked && !g.holds(p.ID) {
			g.Nack(p.ID, p.Count)
		}
		return nacked
	})
}

// EachWanted visits the entries above an id and up to last that pass the group's filter, and have
// not expired.
func (g *Group) EachWanted(s *stream.Stream, above, last stream.ID, visit func(stream.ID)) {
	if !above.Less(last) {
		return
	}
	var matcher filter.Matcher
	first, _ := above.Next()
	c := s.Scan(first, last)
	for c.Next() {
		if id := c.ID(); !s.IsExpired(id) && (!g.Filters() || matcher.Match(g.Rules().Filter, &c)) {
			visit(id)
		}
	}
}

// AddPlain adds a copy of a group of the stream s. The copy has read all entries up to its LastID,
// which is at least readTo, and none beyond. Unread entries below that id become returned entries.
// moved maps the original ids to those of the copy, and must keep their order.
func (x *Set) AddPlain(from *Group, s *stream.Stream, readTo stream.ID, moved func(stream.ID) stream.ID) *Group {
	readTo = higher(readTo, from.last)
	if f := from.flowing(); f != nil {
		readTo = higher(readTo, f.Highest())
	}
	if from.PassesAny() {
		readTo = higher(readTo, from.ext.passed[len(from.ext.passed)-1])
	}
	g := x.Create(from.name, moved(readTo), -1)
	g.SetOptions(from.Options())
	g.SetBegan(moved(from.Began()))
	g.SetStart(moved(from.Start()))
	g.addPending(from, moved)
	from.EachWanted(s, from.last, readTo, func(id stream.ID) {
		if from.Unread(id) && !from.holds(id) {
			g.PutRetry(moved(id), nil, ReturnedMS, 0)
		}
	})
	return g
}
