package stream

import (
	"bytes"
	"iter"
)

// Join appends the entries of other, which stay in the same nodes, and takes over its counters. It
// reports whether that is possible: the entries have to be above all of s. If not, s is unchanged.
func (s *Stream) Join(other *Stream) bool {
	if other.lastID.Less(s.lastLive) || other.length > 0 && !s.lastLive.Less(other.first) {
		return false
	}
	s.lastID = s.lastLive // ids behind the last entry may have been given out, and come back now
	other.nodes.each(func(n *node) bool {
		s.take(other, n)
		return true
	})
	added := other.added
	if added >= 0 {
		added = max(added, s.length)
	}
	s.SetID(other.lastID, other.maxDeleted, added)
	return true
}

// take appends the entries of a node of another stream, as a node of their own.
func (s *Stream) take(other *Stream, n *node) {
	var end ID // of the nodes of s, which may have deleted entries there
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
		s.likeNewest(n, end)
	}
}

// Parts returns the entries of s in streams of about sizeBytes, which have its counters. Join makes
// s of them again.
func (s *Stream) Parts(sizeBytes int64) iter.Seq[*Stream] {
	return func(yield func(*Stream) bool) {
		part, more := New(), true
		s.nodes.each(func(n *node) bool {
			if part.take(s, n); part.packed >= sizeBytes {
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

// likeNewest makes the newest node, which has the live entries of n, as full as n: deleted entries
// take room, too. If n begins with deleted entries that are not above end, the newest node begins
// with its first live one, so that it does not overlap those before.
func (s *Stream) likeNewest(n *node, end ID) {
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
