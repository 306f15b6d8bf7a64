package bundles

import (
	"iter"

	"github.com/streamd/streamd/stream"
)

// The store keeps no list of readers. Each block records the read-ahead distance of the load that
// brought it, and the first reader of the block doubles that distance. So the distance grows while
// blocks are used before they are evicted, and starts again when many readers evict each other's
// blocks.
const (
	// maxReadsAhead bounds the files that are open for reading ahead.
	maxReadsAhead = 8
	// maxAheadBytes is enough for 40 ms of reading at 400 MB a second. A slow disk takes that long
	// for a directory and a block.
	maxAheadBytes = 16 << 20
	// maxAheadParts bounds the work of one call if blocks or bundles are small.
	maxAheadParts = 512
)

// ReadAhead starts to load the blocks that follow the id, or precede it if down is set, if the
// stream seems to be read in order. It does nothing unless the block of the id is cached. The
// caller must be allowed to read the stream.
func (s *Store) ReadAhead(st *stream.Stream, id stream.ID, down bool) {
	if !st.Bundled() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.forgetful {
		return
	}
	w := walk{id, down}
	if reach := s.visit(st, w); reach > 0 && s.readingAheadBytes < s.limitBytes/3 {
		s.readAhead(st, w, reach)
	}
}

// walk iterates over the bundles of a stream in one direction.
type walk struct {
	from stream.ID
	down bool
}

func (w walk) bundles(st *stream.Stream) iter.Seq[stream.BundleInfo] {
	if w.down {
		return st.BundlesDown(w.from)
	}
	return st.Bundles(w.from)
}

func (w walk) blocks(b stream.BundleInfo, d *stream.Directory) iter.Seq[stream.BlockInfo] {
	if w.down {
		return b.BlocksDown(d, w.from)
	}
	return b.Blocks(d, w.from)
}

func firstOf[T any](values iter.Seq[T]) (first T, ok bool) {
	for first = range values {
		return first, true
	}
	return first, false
}

// visit marks the block where a walk begins, and returns how many bytes to read ahead.
func (s *Store) visit(st *stream.Stream, w walk) int64 {
	b, _ := firstOf(w.bundles(st))
	d := s.cachedHead(b.Name).directory
	if d == nil {
		return 0
	}
	block, ok := firstOf(w.blocks(b, d))
	it := s.items[Part{b.Name, block.N}]
	if !ok || it == nil || it.visited {
		return 0
	}
	it.visited = true
	before := block.N - 1
	if w.down {
		before = block.N + 1
	}
	if it.aheadBytes == 0 && before >= 0 && before < d.Len() && s.items[Part{b.Name, before}] == nil {
		return 0 // the reader jumped here
	}
	reach := 2 * max(it.aheadBytes, 2*int64(d.BlockBytes(block.N)))
	return min(reach, maxAheadBytes, s.limitBytes/3)
}

// readAhead loads the parts within the read-ahead distance. It skips the missing blocks if they are
// all in the last quarter of that distance, because a later call can read more of them at once.
func (s *Store) readAhead(st *stream.Stream, w walk, reach int64) {
	var missing []Part
	left, parts, urgent := reach, 0, false
	for b := range w.bundles(st) {
		parts++
		if left <= 0 || parts > maxAheadParts || s.pending[b.Name] != nil ||
			s.damaged[b.Name] != nil {
			break
		}
		d := s.cachedHead(b.Name).directory
		if d == nil {
			s.readBundleAhead(b, w.down, left, reach)
			left -= b.StoredBytes
			continue
		}
		for block := range w.blocks(b, d) {
			near := left > reach/4
			left -= int64(d.BlockBytes(block.N))
			parts++
			if left < 0 || parts > maxAheadParts {
				break
			}
			if part := (Part{b.Name, block.N}); s.items[part] == nil {
				missing, urgent = append(missing, part), urgent || near
			}
		}
	}
	if urgent {
		s.startAhead(missing, reach)
	}
}

// readBundleAhead loads a directory, and then the first blocks up to size.
func (s *Store) readBundleAhead(b stream.BundleInfo, down bool, size, reach int64) {
	name := b.Name
	if s.items[Part{name, Head}] != nil {
		return
	}
	then := func(d *stream.Directory) {
		var missing []Part
		for i := range min(d.Len(), maxAheadParts) {
			part := Part{name, i}
			if down {
				part.Block = d.Len() - 1 - i
			}
			size -= int64(d.BlockBytes(part.Block))
			if size >= 0 && s.items[part] == nil {
				missing = append(missing, part)
			}
		}
		s.startAhead(missing, reach)
	}
	items := []*item{s.newLoad(Part{name, Head})}
	s.startRead(read{items: items, bytes: min(size, b.StoredBytes), ahead: true, then: then})
}

func (s *Store) startAhead(parts []Part, reach int64) {
	items := make([]*item, len(parts))
	for i, part := range parts {
		items[i] = s.newLoad(part)
		items[i].aheadBytes = reach
	}
	s.startReads(items, true)
}
