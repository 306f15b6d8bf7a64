package coldread

import (
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/stream"
)

// pinnedParts keeps the parts that the work of Reader.Run relies on. The store does not take the
// executor's lock, so it may evict them in the middle of that work.
type pinnedParts struct {
	seen []seenPart       // parts that the work found in the cache
	made []*stream.Bundle // bundles that the work created
}

type seenPart struct {
	part       bundles.Part
	loadedPart loadedPart
}

func (s *pinnedParts) find(part bundles.Part) (h loadedPart) {
	for _, seen := range s.seen {
		if seen.part == part {
			return seen.loadedPart
		}
	}
	for _, b := range s.made {
		switch {
		case b.Directory.Name() != part.Name:
		case part.Block == bundles.Head:
			h.directory = b.Directory
		default:
			h.block, h.err = b.Directory.ParseBlock(part.Block, b.Blocks[part.Block])
		}
	}
	return h
}

func (s *pinnedParts) reset() {
	clear(s.seen)
	s.seen, s.made = s.seen[:0], nil
}
