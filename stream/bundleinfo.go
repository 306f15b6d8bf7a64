package stream

import "iter"

// LetterField is the field that marks an entry as a dead letter. Retention counts the letters that
// it removes, so it drops a bundle without reading it only if the bundle has no letters.
const LetterField = "dlq-stream"

// BundleInfo describes a bundle of a stream, until the stream changes.
type BundleInfo struct {
	Name        BundleName
	First, Last ID    // first and last live entry
	Entries     int64 // number of live entries
	DataBytes   int64 // of the live entries
	StoredBytes int64 // of all blocks, uncompressed
	Letters     bool  // some entry had LetterField when the bundle was made
	Delayed     bool  // the bundle has delayed entries

	state   *bundleState // nil if Delayed
	delayed *delayBundle // nil unless Delayed
}

// BlockInfo describes the live entries in block N of a bundle.
type BlockInfo struct {
	N           int
	First, Last ID
	Entries     int64
	DataBytes   int64
}

func (b *bundleState) info() BundleInfo {
	return BundleInfo{b.name, b.first, b.last, int64(b.live), int64(b.data), int64(b.stored), b.letters, false, b, nil}
}

// Bundles yields the bundles with entries at or above `from`, in ascending order. It reads none of
// them.
func (s *Stream) Bundles(from ID) iter.Seq[BundleInfo] {
	return func(yield func(BundleInfo) bool) {
		for b := range s.disk().from(from) {
			if !yield(b.info()) {
				return
			}
		}
	}
}

// AllBundles yields the bundles of the entries, and then those of the delayed entries.
func (s *Stream) AllBundles() iter.Seq[BundleInfo] {
	return func(yield func(BundleInfo) bool) {
		for _, bundles := range [...]iter.Seq[BundleInfo]{s.Bundles(MinID), s.DelayedBundles(MinID)} {
			for b := range bundles {
				if !yield(b) {
					return
				}
			}
		}
	}
}

// BundlesDown yields the bundles with entries at or below `from`, in descending order.
func (s *Stream) BundlesDown(from ID) iter.Seq[BundleInfo] {
	return func(yield func(BundleInfo) bool) {
		for b := s.disk().floor(from); b != nil && yield(b.info()); {
			below, _ := b.first.Prev()
			b = s.disk().floor(below)
		}
	}
}

// BundleAt returns the bundle of the entry at a position, counted from 0, and the number of entries
// before that bundle. ok is false if the entry is in no bundle.
func (s *Stream) BundleAt(position int64) (info BundleInfo, before int64, ok bool) {
	if position < 0 || position >= s.DiskLen() {
		return BundleInfo{}, 0, false
	}
	b, before := s.disk().at(position)
	return b.info(), before, true
}

// Blocks yields the blocks with entries at or above `from`, in ascending order. d is the bundle's
// directory.
func (b BundleInfo) Blocks(d *Directory, from ID) iter.Seq[BlockInfo] {
	if !b.Delayed {
		return b.state.blocks(d, b.state.blockFrom(d, from), 1)
	}
	return func(yield func(BlockInfo) bool) {
		x := b.delayed
		for i := x.liveFrom(x.search(from)); i < x.to; {
			n := blockOf(d, i)
			if !yield(x.blockInfo(d, n)) {
				return
			}
			i = x.liveFrom(int(d.blocks[n].ordinal + d.blocks[n].live))
		}
	}
}

// BlocksDown yields the blocks with entries at or below `from`, in descending order. b must not
// be Delayed.
func (b BundleInfo) BlocksDown(d *Directory, from ID) iter.Seq[BlockInfo] {
	return b.state.blocks(d, b.state.blockUpTo(d, from), -1)
}

func (b *bundleState) blocks(d *Directory, first, step int) iter.Seq[BlockInfo] {
	return func(yield func(BlockInfo) bool) {
		for n := first; n >= 0 && n < len(d.blocks); n += step {
			x := b.extentOf(d, n)
			if x.live > 0 && !yield(BlockInfo{n, x.first, x.last, int64(x.live), int64(x.data)}) {
				return
			}
		}
	}
}
