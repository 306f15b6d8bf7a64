package streams

import (
	"iter"
	"math"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/rdb"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/stream"
)

// pendingsInPart is how many pending entries a part of a stream has at most.
const pendingsInPart = machine.PartBytes / 64

// partsOf splits a stream into payloads that joinStream reassembles. The payloads with the entries
// come first, then the payloads with the groups.
func partsOf(s *stream.Stream, g *groups.Set, p *machine.Params) iter.Seq[[]byte] {
	if s.NumDelayed() > s.NumSchedules() {
		return nil
	}
	return func(yield func([]byte) bool) {
		for part := range s.Parts(machine.PartBytes) {
			if !yield(rdb.AppendStream(nil, part, groups.New(), true)) {
				return
			}
		}
		end := stream.New()
		end.SetID(s.LastID(), s.MaxDeletedID(), s.EntriesAdded())
		x := groupCutter{yield: yield, end: end, part: groups.New()}
		more := true
		g.Ascend(func(g *groups.Group) bool {
			more = x.add(g)
			return more
		})
		if !more {
			return
		}
		joinProducers(end.Idmp(), s.Idmp())
		seconds, maxSize := s.Idmp().Config()
		yield(rdb.AppendStream(nil, end, x.part, seconds == p.IdmpDuration && maxSize == p.IdmpMaxsize))
	}
}

// groupCutter puts the groups of a stream into payloads.
type groupCutter struct {
	yield func([]byte) bool
	end   *stream.Stream // has the counters of the stream, and no entries
	part  *groups.Set
	n     int // pending entries in part
}

// add adds a group. If the group has many pending entries, they are spread over several parts. Only
// the last part says how far the group has read. Otherwise the receiving server would treat an
// entry as acknowledged while its pending entry is still to come.
func (x *groupCutter) add(from *groups.Group) bool {
	g := x.part.Create(from.Name(), stream.ID{}, 0)
	put := func(p groups.Pending) bool {
		if x.n == pendingsInPart {
			if !x.yield(rdb.AppendStream(nil, x.end, x.part, true)) {
				return false
			}
			x.part, x.n = groups.New(), 0
			g = x.part.Create(from.Name(), stream.ID{}, 0)
		}
		x.n++
		if p.Owner == nil {
			g.Nack(p.ID, p.Count)
		} else {
			g.Put(p.ID, consumerLike(g, p.Owner), p.SinceMS, p.Count)
		}
		return true
	}
	if from.NumNacked() > 0 {
		more := true
		from.ByIdle(math.MinInt64, func(p groups.Pending) bool {
			more = p.Owner != nil || p.Retry || put(p)
			return more && p.Owner == nil && !p.Retry
		})
		if !more {
			return false
		}
	}
	for c := from.Pendings(stream.MinID); c.Next(); {
		if p := c.Pending(); (p.Owner != nil || p.Retry) && !put(p) {
			return false
		}
	}
	from.Ascend(func(c *groups.Consumer) bool {
		consumerLike(g, c)
		return true
	})
	g.SetLastID(from.LastID())
	g.SetEntriesRead(from.EntriesRead())
	return true
}

// consumerLike returns the consumer of g with the name and times of c.
func consumerLike(g *groups.Group, c *groups.Consumer) *groups.Consumer {
	own := g.Consumer(c.Name())
	if own == nil {
		own = g.AddConsumer(c.Name(), c.SeenMS)
		own.ActiveMS = c.ActiveMS
	}
	return own
}
