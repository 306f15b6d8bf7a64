package bundles

import "github.com/streamd/streamd/stream"

// itemBytes is the memory of an item and its map entry.
const itemBytes = 256

// item is a part in the cache, or one that is being loaded. Store.mu guards its fields; directory,
// block and err do not change once loaded is closed.
type item struct {
	Part
	head                // set for a directory
	block *stream.Block // set for a block
	err   error         // why the load failed; the item has then left the cache
	bytes int64         // 0 unless the load has succeeded
	// loaded is closed when the load ends; nil for the part of a pending bundle.
	loaded chan struct{}
	// pins counts the users of the item, including its load. An item without users is in the LRU
	// ring.
	pins         int
	newer, older *item
	// aheadBytes is the read-ahead distance of the load that brought this block. visited is set
	// once ReadAhead has seen the block.
	aheadBytes int64
	visited    bool
}

// cache is an LRU cache of parts.
type cache struct {
	items      map[Part]*item
	recent     item // closes the ring: recent.older is the newest item, recent.newer the oldest
	limitBytes int64
	forgetful  bool
	// readingAheadBytes is the size of the parts that are being read ahead.
	readingAheadBytes int64
	// lastRead is the block of the last call of Excerpt. readTwice is set if the call before had
	// the same block.
	lastRead  Part
	readTwice bool
}

// CachedDirectory returns the directory of a bundle if it is in memory, or else nil.
func (s *Store) CachedDirectory(name Name) *stream.Directory {
	if it := s.peek(Part{name, Head}); it != nil {
		return it.directory
	}
	return nil
}

// CachedBlock returns a block if it is in memory, or else nil.
func (s *Store) CachedBlock(name Name, n int) *stream.Block {
	if it := s.peek(Part{name, n}); it != nil {
		return it.block
	}
	return nil
}

// Evict drops the parts of bundles from the cache, unless they are in use.
func (s *Store) Evict(names []Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range names {
		s.evictBundle(name)
	}
}

func (s *Store) peek(part Part) *item {
	s.mu.Lock()
	defer s.mu.Unlock()
	it := s.pinCached(part)
	if it != nil {
		s.unpin(it)
	}
	return it
}

// pinCached pins a part that is in memory, or returns nil. The caller holds mu, as it does for all
// functions below.
func (s *Store) pinCached(part Part) *item {
	if it := s.items[part]; it != nil && it.bytes > 0 {
		s.pin(it)
		return it
	}
	p := s.pending[part.Name]
	if p == nil {
		return nil
	}
	it := &item{Part: part, pins: 1}
	if part.Block == Head {
		it.directory = p.Directory
	} else {
		it.block = must(p.Directory.ParseBlock(part.Block, p.Blocks[part.Block]))
	}
	s.items[part] = it // replaces the item of a load that may be under way
	s.charge(it)
	return it
}

// charge accounts for the memory of an item whose content has been loaded.
func (s *Store) charge(it *item) {
	s.stats.CachedBytes -= it.bytes
	if it.Block == Head {
		it.bytes = itemBytes + it.directory.SizeBytes() + int64(rowMemoryBytes*len(it.rows))
	} else {
		it.bytes = itemBytes + it.block.SizeBytes()
	}
	s.stats.CachedBytes += it.bytes
	s.shrink()
}

func (s *Store) pin(it *item) {
	if it.pins == 0 {
		it.unlink()
	}
	it.pins++
}

func (s *Store) unpin(it *item) {
	it.pins--
	if it.pins > 0 || it.err != nil {
		return
	}
	it.newer, it.older = &s.recent, s.recent.older
	it.older.newer, s.recent.older = it, it
	s.shrink()
}

func (it *item) unlink() {
	it.newer.older, it.older.newer = it.older, it.newer
	it.newer, it.older = nil, nil
}

// shrink drops unpinned items until the cache is within its limit.
func (s *Store) shrink() {
	for (s.stats.CachedBytes > s.limitBytes || s.forgetful) && s.recent.newer != &s.recent {
		s.evict(s.recent.newer)
	}
}

// evict drops an item that is not pinned.
func (s *Store) evict(it *item) {
	it.unlink()
	s.stats.CachedBytes -= it.bytes
	s.unlist(it)
}

func (s *Store) unlist(it *item) {
	if s.items[it.Part] == it {
		delete(s.items, it.Part)
	}
}

// cachedHead returns the head of a bundle, or the zero value. It does not count as a use.
func (s *Store) cachedHead(name Name) head {
	if it := s.items[Part{name, Head}]; it != nil {
		return it.head
	}
	return head{}
}

// evictBundle drops the unpinned parts of a bundle, if its directory is there to list them.
func (s *Store) evictBundle(name Name) {
	d := s.cachedHead(name).directory
	for n := Head; d != nil && n < d.Len(); n++ {
		if it := s.items[Part{name, n}]; it != nil && it.pins == 0 {
			s.evict(it)
		}
	}
}
