package rdb

import (
	"math"
	"sort"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/stream"
)

// appendGroups writes the consumer groups.
func appendGroups(dst []byte, x *groups.Set, kind byte) []byte {
	dst = appendLength(dst, uint64(x.Len()))
	x.Ascend(func(g *groups.Group) bool {
		dst = appendPair(appendText(dst, g.Name()), g.LastID())
		if kind >= typeStream70 {
			dst = appendLength(dst, uint64(g.EntriesRead())) // -1 has all bits set
		}
		dst = appendLength(dst, uint64(g.NumPending()))
		for c := g.Pendings(stream.MinID); c.Next(); {
			p := c.Pending()
			dst = appendLength(appendMS(appendID(dst, p.ID), p.SinceMS), uint64(p.Count))
		}
		dst = appendLength(dst, uint64(g.NumConsumers()))
		g.Ascend(func(c *groups.Consumer) bool {
			if dst = appendMS(appendText(dst, c.Name()), c.SeenMS); kind >= typeStream72 {
				dst = appendMS(dst, c.ActiveMS)
			}
			dst = appendLength(dst, uint64(c.Pending()))
			for p := g.PendingsOf(c, stream.MinID); p.Next(); {
				dst = appendID(dst, p.Pending().ID)
			}
			return true
		})
		if kind >= typeStream88 {
			dst = appendOwnerless(dst, g)
		}
		return true
	})
	return dst
}

// numOwnerless counts the pending entries that no consumer has.
func numOwnerless(g *groups.Group) int64 {
	n := g.NumPending()
	g.Ascend(func(c *groups.Consumer) bool {
		n -= c.Pending()
		return true
	})
	return n
}

// appendOwnerless writes the ids of the pending entries that no consumer has: those given back, in that order, then those that wait to be
// delivered again, which Redis does not know.
func appendOwnerless(dst []byte, g *groups.Group) []byte {
	n := numOwnerless(g)
	dst = appendLength(dst, uint64(n))
	if g.NumNacked() > 0 {
		g.ByIdle(math.MinInt64, func(p groups.Pending) bool {
			if p.Retry || p.Owner != nil {
				return false
			}
			dst = appendID(dst, p.ID)
			return true
		})
	}
	if n > g.NumNacked() {
		for c := g.Pendings(stream.MinID); c.Next(); {
			if p := c.Pending(); p.Retry && p.Owner == nil {
				dst = appendID(dst, p.ID)
			}
		}
	}
	return dst
}

// pending is a pending entry whose owner is not known yet.
type pending struct {
	id      stream.ID
	sinceMS int64
	count   int64
	owner   *groups.Consumer
	given   bool // back, so it has no owner
}

// groups reads the consumer groups of s.
func (r *reader) groups(kind byte, s *stream.Stream) *groups.Set {
	x := groups.New()
	for n := r.count(4); n > 0 && !r.bad; n-- {
		name, last := r.text(), r.pair()
		read := s.Estimate(last)
		if kind >= typeStream70 {
			read = int64(r.length())
			if added := s.EntriesAdded(); added >= 0 {
				read = min(read, added)
			}
		}
		if r.bad || x.Get(name) != nil {
			r.fail()
			break
		}
		r.group(kind, x.Create(name, last, read))
	}
	return x
}

func (r *reader) group(kind byte, g *groups.Group) {
	all := make([]pending, r.count(idBytes+8+1))
	for i := range all {
		all[i] = pending{id: r.id(), sinceMS: r.ms(), count: r.number()}
		if i > 0 && !all[i-1].id.Less(all[i].id) {
			r.fail()
		}
	}
	for n := r.count(1 + 8 + 1); n > 0 && !r.bad; n-- {
		name, seenMS := r.text(), r.ms()
		activeMS := seenMS
		if kind >= typeStream72 {
			activeMS = r.ms()
		}
		if r.bad || g.Consumer(name) != nil {
			r.fail()
			return
		}
		c := g.AddConsumer(name, seenMS)
		c.ActiveMS = activeMS
		r.claim(all, func(p *pending) { p.owner = c })
	}
	for i := range all {
		if p := &all[i]; p.owner != nil {
			g.Put(p.id, p.owner, p.sinceMS, p.count)
		}
	}
	if kind >= typeStream88 {
		r.claim(all, func(p *pending) {
			p.given = true
			g.Nack(p.id, p.count)
		})
	}
	for i := range all {
		if all[i].owner == nil && !all[i].given {
			r.fail()
		}
	}
}

// claim reads a list of ids and calls take for the pending entries of these, none of which anybody had yet.
func (r *reader) claim(all []pending, take func(p *pending)) {
	for n := r.count(idBytes); n > 0 && !r.bad; n-- {
		id := r.id()
		at := sort.Search(len(all), func(i int) bool { return !all[i].id.Less(id) })
		if at == len(all) || all[at].id != id || all[at].owner != nil || all[at].given {
			r.fail()
			return
		}
		take(&all[at])
	}
}
