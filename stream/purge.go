package stream

import (
	"slices"

	"github.com/streamd/streamd/internal/btrees"
)

// NextDeleted finds the first block in memory, from the one at an id on, that still has the bytes
// of deleted entries. It returns an id for RewriteBlock.
func (s *Stream) NextDeleted(from ID) (at ID, ok bool) {
	clean := func(in item) bool {
		at, ok = in.block.startID, in.block.live < in.block.count
		return !ok
	}
	if b := s.floor(from); b != nil {
		from = b.base
	}
	if s.tree != nil {
		btrees.Of(s.tree).Ascend(item{first: from}, clean)
	}
	if !ok && s.tail != nil {
		clean(item{block: s.tail})
	}
	return at, ok
}

// RewriteBlock replaces the block in memory at an id by sealed blocks without its deleted entries.
// It reports whether there were any.
func (s *Stream) RewriteBlock(at ID) bool {
	old := s.floor(at)
	if old == nil || old.live == old.count {
		return false
	}
	old = s.own(old)
	blocks := s.repack(old.startID, old.lastLive())
	s.drop(old)
	if s.tree == nil {
		s.tree = btrees.New(itemLess)
	}
	for _, b := range blocks {
		b.buf, b.epoch, b.bufEpoch = slices.Clone(b.buf), s.epoch, s.epoch
		btrees.Of(s.tree).Set(item{b.base, b})
		s.packed += int64(len(b.buf))
		s.memory += b.memory()
	}
	return true
}
