package stream

import "github.com/streamd/streamd/internal/btrees"

// floor returns the last block whose base is not above id, nil if there is none.
func (s *Stream) floor(id ID) *block {
	if s.tail != nil && !id.Less(s.tail.base) {
		return s.tail
	}
	var found *block
	if s.tree != nil {
		btrees.Of(s.tree).Descend(item{first: id}, func(at item) bool {
			found = at.block
			return false
		})
	}
	return found
}

// ceiling returns the first block whose base is not below id, nil if there is none.
func (s *Stream) ceiling(id ID) *block {
	var found *block
	if s.tree != nil {
		btrees.Of(s.tree).Ascend(item{first: id}, func(at item) bool {
			found = at.block
			return false
		})
	}
	if found == nil && s.tail != nil && !s.tail.base.Less(id) {
		found = s.tail
	}
	return found
}

// oldest returns the first block in memory, nil if there is none.
func (s *Stream) oldest() *block {
	if s.tree != nil {
		if at, ok := btrees.Of(s.tree).Min(); ok {
			return at.block
		}
	}
	return s.tail
}

// newest returns the last block in memory, nil if there is none.
func (s *Stream) newest() *block {
	if s.tail != nil || s.tree == nil {
		return s.tail
	}
	at, _ := btrees.Of(s.tree).Max()
	return at.block
}

// own returns the block for writing to its struct.
func (s *Stream) own(b *block) *block {
	if b.epoch == s.epoch {
		return b
	}
	c := *b
	c.epoch = s.epoch
	btrees.Of(s.tree).Set(item{c.base, &c})
	return &c
}

// ownBytes returns the block for writing to what is in its buffer.
func (s *Stream) ownBytes(b *block) *block {
	b = s.own(b)
	if b.bufEpoch != s.epoch {
		s.refit(b, cap(b.buf))
	}
	return b
}

// drop takes a block out of the stream, whose live entries are counted elsewhere.
func (s *Stream) drop(b *block) {
	s.packed -= int64(len(b.buf)) - int64(b.start)
	s.dead -= int64(b.dead)
	s.memory -= b.memory()
	if b == s.tail {
		s.tail = nil
	} else {
		btrees.Of(s.tree).Delete(item{first: b.base})
	}
	s.retire(b)
}

// retire keeps a block that has left the stream as a spare, if nothing shares it.
func (s *Stream) retire(b *block) {
	if x := s.terms(); x != nil {
		x.removed = removal{}
	}
	if b.epoch == s.epoch && b.bufEpoch == s.epoch && cap(b.buf) <= wideBlock {
		s.spare[0], s.spare[1], b = b, s.spare[0], s.spare[1]
	}
	s.discard(b)
}

// discard frees the buffers of a block that has left the stream, unless an image shares the block.
// When the tree splits a node, it leaves pointers behind that would keep them alive. b may be nil.
func (s *Stream) discard(b *block) {
	if b != nil && b.epoch == s.epoch {
		b.buf, b.index = nil, nil
	}
}

// advance moves the start of a block the stream owns by n live entries; there are more behind it.
func (s *Stream) advance(b *block, n int64) {
	off, id, dead := b.liveAfter(int(b.start), b.startID, n)
	s.packed -= int64(off) - int64(b.start)
	s.dead -= int64(dead)
	b.dead -= uint32(dead)
	b.start, b.startID = uint32(off), id
}

// Has tells whether the stream has a live entry with this id.
func (s *Stream) Has(id ID) bool {
	if b := s.floor(id); b != nil {
		_, ok := b.find(id)
		return ok
	}
	_, ok := s.disk().find(id)
	return ok
}

// Delete removes one entry and raises MaxDeletedID; false if there is no such entry.
func (s *Stream) Delete(id ID) bool {
	if !s.remove(id) {
		return false
	}
	if s.maxDeleted.Less(id) {
		s.maxDeleted = id
	}
	return true
}

// TrimEntry removes one entry as Trim does, which leaves MaxDeletedID alone; false if there is no such entry.
func (s *Stream) TrimEntry(id ID) bool { return s.remove(id) }

// remove takes one entry out; false if there is no such entry.
func (s *Stream) remove(id ID) bool {
	b := s.floor(id)
	if b == nil {
		return s.removeBundled(id)
	}
	off, ok := s.terms().findToRemove(b, id)
	if !ok {
		return false
	}
	inside := off != int(b.start) // at the front a block is soon gone
	s.length--
	if x := s.terms(); x != nil {
		x.forget(id)
	}
	r, _ := s.nodes.find(id)
	newestGone := s.nodes.take(r, 1, s.epoch)
	if b.live == 1 {
		s.drop(b)
	} else {
		b = s.ownFlag(b, id)
		b.buf[off] |= flagDeleted
		b.live--
		if inside {
			_, _, end := b.head(off)
			b.dead += uint32(end - off)
			s.dead += int64(end - off)
		} else {
			s.advance(b, 1)
		}
	}
	if s.length == 0 {
		s.first, s.lastLive = ID{}, ID{}
	} else {
		if id == s.first {
			s.first = s.firstLive()
		}
		if id == s.lastLive {
			s.lastLive = s.findLastLive()
		}
	}
	if newestGone {
		s.lostNewestNode()
	}
	if inside && s.sparse(b) {
		s.compact(b)
	}
	return true
}

// firstLive looks up the first live entry of a stream that is not empty.
func (s *Stream) firstLive() ID {
	if l := s.disk(); l != nil {
		return l.oldest().first
	}
	return s.oldest().startID
}

// findLastLive looks up the last live entry of a stream that is not empty.
func (s *Stream) findLastLive() ID {
	if b := s.newest(); b != nil {
		return s.own(b).lastLive()
	}
	return s.LastBundledID()
}

// dropOldest removes the first n live entries from the blocks; the nodes are the caller's.
func (s *Stream) dropOldest(n int64) {
	if n == 0 {
		return
	}
	if s.length -= n; s.Bundled() {
		n = s.dropOldestBundled(n)
	}
	for n > 0 {
		b := s.oldest()
		if int64(b.live) <= n {
			n -= int64(b.live)
			s.drop(b)
			continue
		}
		b = s.own(b)
		b.live -= uint32(n)
		s.advance(b, n)
		n = 0
	}
	if s.length == 0 {
		s.first, s.lastLive = ID{}, ID{}
	} else {
		s.first = s.firstLive()
	}
	s.forgetOldest()
}

// removal is the place of the entry that was removed last. Entries that expire or are replaced tend
// to leave in the order in which they came, so the next one is often just behind it.
type removal struct {
	block *block // nil if a block has left the stream since
	id    ID
	off   int
}

// findToRemove is block.find that tries the entry behind the last removal first. x may be nil.
func (x *terms) findToRemove(b *block, id ID) (off int, ok bool) {
	if x == nil {
		return b.find(id)
	}
	if last := &x.removed; last.block == b && last.id.Less(id) && last.off >= int(b.start) {
		if _, _, off = b.head(last.off); off < len(b.buf) {
			flags, body, _ := b.head(off)
			next, _ := b.idAt(flags, body, last.id)
			ok = next == id && flags&flagDeleted == 0
		}
	}
	if !ok {
		off, ok = b.find(id)
	}
	if ok {
		x.removed = removal{b, id, off}
	}
	return off, ok
}
