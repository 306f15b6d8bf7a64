package stream

import (
	"encoding/hex"
	"slices"

	"github.com/streamd/streamd/internal/btrees"
)

// BundleName is the SHA-256 of a bundle's directory, which has the hashes of its blocks.
type BundleName [32]byte

// String returns the name in hexadecimal digits.
func (n BundleName) String() string { return hex.EncodeToString(n[:]) }

// ParseBundleName is the inverse of BundleName.String.
func ParseBundleName(text string) (n BundleName, ok bool) {
	raw, err := hex.DecodeString(text)
	copy(n[:], raw)
	return n, err == nil && n.String() == text
}

// Bundle is a run of blocks that has left a stream's memory. It never changes.
type Bundle struct {
	Directory *Directory
	Encoded   []byte   // the directory, for ParseDirectory
	Blocks    [][]byte // for Directory.ParseBlock
}

// Source stores the bundles of streams. Directory and Block either return the right part or do not
// return at all, so the result of a call on a stream does not depend on the disk. If they panic in
// a method that changes the stream, the change may be half done.
type Source interface {
	Directory(BundleName) *Directory
	Block(d *Directory, n int) *Block
	// Keep takes a new bundle, which must be readable from now on. The Source may have it already.
	Keep(*Bundle)
	// ForImage returns the Source of an image that Freeze has made.
	ForImage(image *Stream) Source
}

const (
	// MostBundleEntries bounds the entries that MakeBundle moves at once, and so the time that it
	// takes to rewrite a bundle of tiny entries.
	MostBundleEntries = 1 << 16
	// maxBundleBytes keeps the size of a bundle within 32 bits, whatever the caller asks for.
	maxBundleBytes = 1 << 30
)

// disk returns the bundles of the stream, nil if it has none.
func (s *Stream) disk() *bundleList {
	if s.ext == nil {
		return nil
	}
	return s.ext.disk
}

// Bundled reports whether some entries are in bundles. They are always the oldest ones.
func (s *Stream) Bundled() bool { return s.disk() != nil }

// HasBundles reports whether the stream has bundles of entries, or of delayed entries.
func (s *Stream) HasBundles() bool {
	return s.ext != nil && (s.ext.disk != nil || s.ext.delayDisk != nil)
}

// AllDiskBytes returns the size of the entries and the delayed entries in bundles.
func (s *Stream) AllDiskBytes() int64 { return s.DiskBytes() + s.DelayedDiskBytes() }

func (s *Stream) diskSums() bundleSums {
	if l := s.disk(); l != nil {
		return l.bundleSums
	}
	return bundleSums{}
}

// DiskLen returns the part of Len that is in bundles.
func (s *Stream) DiskLen() int64 { return s.diskSums().live }

// DiskBytes returns the part of DataBytes that is in bundles.
func (s *Stream) DiskBytes() int64 {
	if l := s.disk(); l != nil {
		return l.data
	}
	return 0
}

// LastBundledID returns the id of the last live entry in a bundle, 0-0 if there is none.
func (s *Stream) LastBundledID() ID {
	if l := s.disk(); l != nil {
		return l.newest().last
	}
	return ID{}
}

// Source returns the Source of the bundles, nil if there are none.
func (s *Stream) Source() Source {
	if l := s.disk(); l != nil {
		return l.source
	}
	if l := s.delayDisk(); l != nil {
		return l.source
	}
	return nil
}

// SetSource makes the stream read its bundles from src.
func (s *Stream) SetSource(src Source) {
	if l := s.disk(); l != nil {
		l.source = src
	}
	if l := s.delayDisk(); l != nil {
		l.source = src
	}
}

// nextBundle returns the blocks that MakeBundle moves, and their size.
func (s *Stream) nextBundle(maxBytes int64, tail bool) (blocks []*block, size int64) {
	entries, room := uint32(0), true
	take := func(b *block) bool {
		more := size + int64(len(b.buf))
		room = size == 0 || more <= min(maxBytes, maxBundleBytes) && entries+b.live <= MostBundleEntries
		if room {
			blocks, size, entries = append(blocks, b), more, entries+b.live
		}
		return room
	}
	if s.tree != nil {
		btrees.Of(s.tree).Scan(func(at item) bool { return take(at.block) })
	}
	if room && tail && s.tail != nil {
		take(s.tail)
	}
	return blocks, size
}

// NextBundleBytes returns the size of the blocks that MakeBundle would move.
func (s *Stream) NextBundleBytes(maxBytes int64, tail bool) int64 {
	_, size := s.nextBundle(maxBytes, tail)
	return size
}

// MakeBundle moves the oldest blocks in memory into a bundle, which it gives to src. It takes
// blocks of up to maxBytes bytes together, or one larger block. It includes the block that is being
// written only if tail is true. MakeBundle reports whether there was a block. It reads no bundle.
func (s *Stream) MakeBundle(src Source, maxBytes int64, tail bool) bool {
	blocks, _ := s.nextBundle(maxBytes, tail)
	if len(blocks) == 0 {
		return false
	}
	if !s.Bundled() {
		s.extend().disk = &bundleList{source: src}
	}
	s.disk().push(s.bundleOf(blocks), s.epoch)
	for _, b := range blocks {
		s.drop(b)
	}
	s.spare = [2]*block{} // the buffers belong to the bundle now
	if s.tree != nil && btrees.Of(s.tree).Len() == 0 {
		s.tree = nil // so the next tail begins with a small buffer
	}
	return true
}

// bundleOf makes a bundle of blocks and of the nodes inside them, and gives it to the Source.
func (s *Stream) bundleOf(blocks []*block) *bundleState {
	made := &Bundle{Directory: &Directory{}}
	d, state := made.Directory, &bundleState{epoch: s.epoch}
	for _, b := range blocks {
		listed := listBlock(b, state.live)
		d.blocks, made.Blocks = append(d.blocks, listed), append(made.Blocks, slices.Clip(b.buf))
		state.live += listed.live
		state.data += listed.data
		state.letters = state.letters || b.hasField(LetterField)
		state.stored += listed.size
	}
	state.first, state.last = d.blocks[0].first, d.blocks[len(blocks)-1].last
	if inner := s.nodes.fold(state.first, state.last, s.epoch); len(inner) > 0 {
		d.listNodes(inner, blocks)
	}
	made.Encoded = d.seal()
	state.name, state.nodes = d.name, uint32(len(d.nodes))
	s.Source().Keep(made)
	return state
}

// RewriteBundles replaces the bundles that overlap the range from first to last by one bundle
// without deleted entries. It reports whether it did: there must be such bundles, and their entries
// must fit into one. It reads their directories and their blocks with live entries.
func (s *Stream) RewriteBundles(first, last ID) bool {
	var old []*bundleState
	var size int64
	for b := range s.disk().from(first) {
		if last.Less(b.first) {
			break
		}
		old, size = append(old, b), size+int64(b.data)
	}
	if len(old) == 0 || size > maxBundleBytes {
		return false
	}
	blocks := s.repack(old[0].first, old[len(old)-1].last)
	for _, b := range old {
		s.unfold(b)
	}
	l := s.disk()
	for _, b := range old[1:] {
		l.remove(b, s.epoch)
	}
	made := s.bundleOf(blocks)
	l.change(old[0], s.epoch, func(b *bundleState) { *b = *made })
	return true
}

// repack copies the entries from first to last into new blocks.
func (s *Stream) repack(first, last ID) (blocks []*block) {
	to := New()
	to.packed = 8 * maxBlock // a stream of this size makes full blocks
	var fields [][]byte
	for c := s.Scan(first, last); c.Next(); {
		fields = c.Fields(fields[:0])
		if err := to.Append(c.id, fields, Limits{}); err != nil {
			panic("stream: an entry cannot be packed again: " + err.Error())
		}
	}
	to.eachBlock(func(b *block) { blocks = append(blocks, b) })
	return blocks
}

// Unbundled returns a stream with the same content and all entries in memory, or s if it has no
// bundles. The result may share memory with s: it is only for reading, until s changes.
func (s *Stream) Unbundled() *Stream {
	if !s.HasBundles() {
		return s
	}
	c := *s
	c.ext = s.withDelayedInMemory()
	if !s.Bundled() {
		return &c
	}
	c.ext.disk = nil
	c.tree, c.nodes = btrees.New(itemLess), nodeList{}
	s.eachNode(MinID, func(n *node) bool {
		c.nodes.push(*n, c.epoch)
		return true
	})
	for _, b := range s.repack(MinID, s.LastBundledID()) {
		btrees.Of(c.tree).Set(item{b.base, b})
		c.packed += int64(len(b.buf))
		c.memory += b.memory()
	}
	s.eachBlock(func(b *block) {
		if b != s.tail {
			btrees.Of(c.tree).Set(item{b.base, b})
		}
	})
	return &c
}
