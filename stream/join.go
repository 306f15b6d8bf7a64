package stream

import (
	"bytes"
	"iter"

	"github.com/streamd/streamd/internal/btrees"
)

// Join appends the entries of other to s, keeping their division into nodes, and takes over the
// counters of other. It reports whether that is possible: the new ids must be above those of all
// entries in s. If not, s is unchanged. s may share memory with other afterwards, so other must not
// be changed any more.
func (s *Stream) Join(other *Stream) bool {
	if other.lastID.Less(s.lastLive) || other.length > 0 && !s.lastLive.Less(other.first) {
		return false
	}
	other = other.Unbundled()
	if other.packed >= minShared && s.endsBefore(other) {
		s.share(other)
	} else {
		s.lastID = s.lastLive // allow ids above the last entry again, even if they were given out
		other.nodes.each(func(n *node) bool {
			s.take(other, n)
			return true
		})
	}
	added := other.added
	if added >= 0 {
		added = max(added, s.length)
	}
	s.SetID(other.lastID, other.maxDeleted, added)
	return true
}

// minShared is the smallest size of a stream whose blocks Join shares. Join copies the entries of
// a smaller stream, because such a stream has small blocks.
const minShared = 4 * maxBlock

// endsBefore reports whether all blocks and nodes of s, including their deleted entries, are below
// those of other. other must not be empty.
func (s *Stream) endsBefore(other *Stream) bool {
	end := s.LastBundledID()
	if b := s.newest(); b != nil {
		end = b.last
	}
	return s.length == 0 || end.Less(other.oldest().base) && s.nodes.newest().last.Less(other.nodes.oldest().first)
}

// share appends the blocks and nodes of other. s begins a new epoch, so it copies a block before it
// changes it, as if other were an image.
func (s *Stream) share(other *Stream) {
	if s.tail != nil {
		s.seal()
	}
	if s.tree == nil {
		s.tree = btrees.New(itemLess)
	}
	s.epoch = max(s.epoch, other.epoch) + 1
	s.privateEpochs = 0
	other.eachBlock(func(b *block) {
		s.memory += b.memory()
		if b == other.tail {
			own := *b
			own.epoch, b = s.epoch, &own
			s.refit(b, len(b.buf))
		}
		btrees.Of(s.tree).Set(item{b.base, b})
	})
	other.nodes.each(func(n *node) bool {
		own := *n
		if last := s.nodes.newest(); last != nil && bytes.Equal(last.master.names, n.master.names) {
			own.master = last.master
		}
		s.nodes.push(own, s.epoch)
		return true
	})
	if s.length == 0 {
		s.first = other.first
	}
	s.length += other.length
	s.packed += other.packed
	s.dead += other.dead
	s.lastLive, s.masterForm = other.lastLive, -1
}

// take appends the entries of a node of another stream, as a node of their own.
func (s *Stream) take(other *Stream, n *node) {
	var end ID // last id in the nodes of s; it may belong to a deleted entry
	if newest := s.nodes.newest(); newest != nil {
		end = newest.last
	}
	lim := Limits{NodeMaxEntries: 1} // the first entry begins a node
	var fields [][]byte
	for c := other.Scan(n.first, n.last); c.Next(); {
		fields = c.Fields(fields[:0])
		if err := s.Append(c.ID(), fields, lim); err != nil {
			panic("stream: an entry cannot be joined: " + err.Error())
		}
		lim = Limits{}
	}
	if n.live < n.total {
		s.matchNewestNode(n, end)
	}
}

// Parts splits the entries of s into streams of about sizeBytes each. Every part has the counters
// of s. Joining the parts with Join restores s.
func (s *Stream) Parts(sizeBytes int64) iter.Seq[*Stream] {
	return func(yield func(*Stream) bool) {
		part, more := New(), true
		s.eachNode(MinID, func(n *node) bool {
			part.take(s, n)
			if part.packed >= sizeBytes {
				part.SetID(s.lastID, s.maxDeleted, s.added)
				more = yield(part)
				part = New()
			}
			return more
		})
		if more && part.length > 0 {
			part.SetID(s.lastID, s.maxDeleted, s.added)
			yield(part)
		}
	}
}

// matchNewestNode makes the newest node count as full as n, because deleted entries take room in a
// node too. The newest node already has the live entries of n. If n begins with deleted entries
// whose ids are not above end, the newest node begins with its first live entry instead, so that it
// does not overlap earlier nodes.
func (s *Stream) matchNewestNode(n *node, end ID) {
	l := &s.nodes
	last := len(l.chunks) - 1
	c := l.own(last, s.epoch)
	at := len(c.recs) - 1
	first, fields := c.recs[at].first, c.recs[at].master
	if !bytes.Equal(fields.names, n.master.names) {
		l.release(last, at)
		fields = &master{names: n.master.names}
		l.names += fields.memory()
		s.masterForm = -1
	}
	c.recs[at] = *n
	c.recs[at].master = fields
	if !end.Less(n.first) {
		c.recs[at].first = first
	}
}
