package bundles

import (
	"context"
	"slices"

	"github.com/streamd/streamd/stream"
)

const (
	// cutAtOnce bounds how many whole blocks one call of LoadExcerpts has in memory.
	cutAtOnce = 32
	// guessedExcerptBytes is the size of an excerpt if the number of needed excerpts is unknown.
	guessedExcerptBytes = 16 << 10
)

// excerpt returns the key under which the cache has the excerpt of a block.
func (p Part) excerpt() Part { return Part{p.Name, Head - 1 - p.Block} }

// CachedExcerpt returns the excerpt of a block if one is in memory, or else nil.
func (s *Store) CachedExcerpt(part Part) *stream.Block {
	s.mu.Lock()
	defer s.mu.Unlock()
	it := s.items[part.excerpt()]
	if it == nil {
		return nil
	}
	s.pin(it)
	s.unpin(it)
	return it.block
}

// Crowded reports whether blocks of this total size would evict each other from the cache.
func (s *Store) Crowded(sizeBytes int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.forgetful || sizeBytes > s.limitBytes/2
}

// Excerpt is stream.ExcerptSource for code that may block. It loads an excerpt if the reader jumps
// from block to block while the cache is filling up, as in the replay of a group whose many keys
// take turns.
func (s *Store) Excerpt(d *stream.Directory, n int, id stream.ID) (x *stream.Block) {
	part := Part{d.Name(), n}
	jumps := !id.IsZero() && s.jumpsInCrowd(part)
	if cached := s.CachedExcerpt(part); cached != nil && !cached.Lacks(id) {
		return cached
	}
	if jumps {
		s.LoadExcerpts(context.Background(), []Part{part}, func(_ Part, whole *stream.Block) *stream.Block {
			x = whole.Excerpt([]stream.ID{id}, guessedExcerptBytes)
			return x
		})
	}
	return x
}

func (s *Store) jumpsInCrowd(part Part) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	jumps := part != s.lastRead && !s.readTwice
	s.lastRead, s.readTwice = part, part == s.lastRead
	return jumps && s.stats.CachedBytes > s.limitBytes/2 && s.items[part] == nil
}

// LoadExcerpts loads blocks, and caches the excerpts that cut returns instead of the blocks. It
// skips the blocks that cannot be read.
func (s *Store) LoadExcerpts(ctx context.Context, parts []Part, cut func(Part, *stream.Block) *stream.Block) {
	for some := range slices.Chunk(parts, cutAtOnce) {
		items, _ := s.load(ctx, some) // the load of the whole block reports the error
		for _, it := range items {
			if it != nil {
				s.replace(it, cut(it.Part, it.block))
			}
		}
	}
}

// replace unpins a block, and caches its excerpt instead.
func (s *Store) replace(whole *item, excerpt *stream.Block) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unpin(whole)
	if excerpt == whole.block {
		return
	}
	it := &item{Part: whole.excerpt(), block: excerpt, pins: 1}
	for _, part := range [...]Part{whole.Part, it.Part} {
		if old := s.items[part]; old != nil && old.pins == 0 {
			s.evict(old)
		}
	}
	s.items[it.Part] = it
	s.charge(it)
	s.unpin(it)
}
