package stream

// removeBundled is remove for an id below all blocks in memory.
func (s *Stream) removeBundled(id ID) bool {
	e, ok := s.disk().find(id)
	if !ok {
		return false
	}
	if e.bundle.live == 1 {
		s.dropBundle(e.bundle)
	} else {
		s.disk().change(e.bundle, s.epoch, func(b *bundleState) {
			b.deleteIn(e.directory, e.n, e.block, uint32(e.index), uint32(e.index+1))
		})
	}
	if x := s.terms(); x != nil {
		x.forget(id)
	}
	s.shorten(1, id)
	if r, _ := s.nodes.find(id); s.nodes.take(r, 1, s.epoch) {
		s.lostNewestNode()
	}
	return true
}

// shorten updates the length and the first and last ids, after n entries up to the id `last` have
// left the bundles.
func (s *Stream) shorten(n int64, last ID) {
	s.length -= n
	if s.length == 0 {
		s.first, s.lastLive = ID{}, ID{}
		return
	}
	s.first = s.firstLive()
	if last == s.lastLive {
		s.lastLive = s.LastBundledID()
	}
}

// dropBundle removes a bundle from the stream. The caller updates the nodes and the length.
func (s *Stream) dropBundle(b *bundleState) {
	s.disk().remove(b, s.epoch)
	if s.disk().count == 0 {
		s.ext.disk = nil
	}
}

// dropOldestBundled removes up to n of the first live entries from the bundles, and returns how
// many are left to remove. It reads only the block that it removes in part.
func (s *Stream) dropOldestBundled(n int64) (left int64) {
	l := s.disk()
	for s.Bundled() && int64(l.oldest().live) <= n {
		n -= int64(l.oldest().live)
		s.dropBundle(l.oldest())
	}
	if n > 0 && s.Bundled() {
		l.change(l.oldest(), s.epoch, func(b *bundleState) { b.dropOldest(l.source, uint32(n)) })
		return 0
	}
	return n
}

// dropOldest deletes the first `count` live entries. The bundle must have more than that.
func (b *bundleState) dropOldest(src Source, count uint32) {
	for d := src.Directory(b.name); count > 0; {
		n := b.blockFrom(d, b.first)
		if live := b.extentOf(d, n).live; live <= count {
			b.deleteIn(d, n, nil, 0, d.blocks[n].live)
			count -= live
			continue
		}
		loaded, x := src.Block(d, n), b.stateOf(n)
		from := loaded.search(b.first)
		to := from
		for ; count > 0; to++ {
			if !x.deleted(to) {
				count--
			}
		}
		b.deleteIn(d, n, loaded, uint32(from), uint32(to))
	}
}

// TrimLen returns how many entries Trim removes if t has neither Keep nor Removed. It reads at most
// the directory at the edge, and for an exact MinID the block there.
func (s *Stream) TrimLen(t Trim) (count int64) {
	edge := false
	take := func(n *node) bool {
		left := s.length - count
		if !t.ByMinID && left <= t.MaxLen || t.Limit > 0 && count+int64(n.live) > t.Limit {
			return false
		}
		edge = !t.takesWhole(n, left)
		if !edge {
			count += int64(n.live)
		}
		return !edge
	}
	s.nodes.each(func(n *node) bool {
		if take(n) {
			return true
		}
		more := t.ByMinID && n.first.Less(t.MinID) || !t.ByMinID && s.length-count > t.MaxLen
		if n.folded() && more && (t.Approx || t.Limit > 0) {
			edge = false
			return s.eachInner(n, MinID, take)
		}
		return false
	})
	switch {
	case !edge || t.Approx:
		return count
	case t.ByMinID:
		return s.below(t.MinID)
	}
	return s.length - t.MaxLen
}

// trimBundled is trimUnasked in one step, so that it cuts into one block at most.
func (s *Stream) trimBundled(t Trim) int64 {
	count := s.TrimLen(t)
	s.dropOldest(count)
	if s.nodes.takeAt(0, count, s.epoch) {
		s.masterForm = -1
	}
	return count
}

// trimWhole drops a bundle if t would remove its entries one by one, and reports whether it has.
func (s *Stream) trimWhole(b *bundleState, t *Trim) bool {
	switch {
	case t.Unasked == nil || t.Limit > 0 || !t.takesWhole(&node{last: b.last, live: b.live}, s.length):
		return false
	case b.last == s.lastLive: // see lostNewestNode
		return false
	case !t.KeptFrom.IsZero() && !b.last.Less(t.KeptFrom) || !t.Unasked(b.first, b.last):
		return false
	}
	position := s.disk().before(b)
	s.dropBundle(b)
	s.trimmed(b.extent, position)
	return true
}

// DropBundled deletes the bundled blocks whose live entries lie wholly in the range from first to
// last, raises MaxDeletedID, and returns the number of entries. It is for damaged bundles: it reads
// no block, and a directory only if a part of the bundle stays.
func (s *Stream) DropBundled(first, last ID) int64 {
	length := s.length
	for more := true; more; {
		l := s.disk()
		b := l.ceiling(first)
		if b == nil || last.Less(b.first) || last.Less(first) {
			break
		}
		x := b.extent
		if !x.first.Less(first) && !last.Less(x.last) {
			position := l.before(b)
			s.dropBundle(b)
			s.dropped(x, position)
		} else {
			d := l.source.Directory(b.name)
			n := b.blockFrom(d, first)
			if x = b.extentOf(d, n); !x.first.Less(first) && !last.Less(x.last) {
				position := l.below(x.first)
				l.change(b, s.epoch, func(b *bundleState) { b.deleteIn(d, n, nil, 0, d.blocks[n].live) })
				s.dropped(x, position)
			}
		}
		first, more = x.last.Next()
	}
	return length - s.length
}

// dropped updates the stream after the entries of x, which began at the given position, were
// deleted from the bundles.
func (s *Stream) dropped(x extent, position int64) {
	s.trimmed(x, position)
	if s.maxDeleted.Less(x.last) {
		s.maxDeleted = x.last
	}
}

// trimmed is like dropped, but for a trim, which does not raise MaxDeletedID.
func (s *Stream) trimmed(x extent, position int64) {
	if s.nodes.takeAt(position, int64(x.live), s.epoch) {
		s.masterForm = -1 // do not unfold the newest node: its directory may be damaged too
	}
	s.shorten(int64(x.live), x.last)
	if t := s.terms(); t != nil {
		t.forgetRange(x.first, x.last)
	}
}
