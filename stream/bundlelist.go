package stream

import (
	"iter"
	"slices"
	"sort"
)

// bundleList has the bundles of a stream, oldest first, in chunks that streams share copy-on-write.
// Each bundle has a live entry. The list of a stream is nil instead of empty.
type bundleList struct {
	bundleSums
	source Source
	chunks []*bundleChunk
}

// bundleSums are sums over bundles.
type bundleSums struct {
	count, live, data, memory int64
	// hidden counts the nodes in directories, minus the folded nodes that stand for them.
	hidden int64
}

// add adds a bundle to the sums if sign is 1, and subtracts it if sign is -1.
func (s *bundleSums) add(b *bundleState, sign int64) {
	s.count += sign
	s.live += sign * int64(b.live)
	s.data += sign * int64(b.data)
	s.memory += sign * b.memory()
	s.hidden += sign * max(int64(b.nodes)-1, 0)
}

// chunkBundles is the maximum number of bundles in a chunk. A TiB of full bundles takes a thousand
// chunks, over which Freeze and Count walk.
const chunkBundles = 256

type bundleChunk struct {
	epoch   uint64
	live    int64
	bundles []*bundleState // never empty
}

func (c *bundleChunk) newest() *bundleState { return c.bundles[len(c.bundles)-1] }

func (l *bundleList) oldest() *bundleState { return l.chunks[0].bundles[0] }

func (l *bundleList) newest() *bundleState { return l.chunks[len(l.chunks)-1].newest() }

// fork returns a list that shares the chunks. Both lists continue under a higher epoch.
func (l *bundleList) fork() *bundleList {
	if l == nil {
		return nil
	}
	return &bundleList{l.bundleSums, l.source, slices.Clone(l.chunks)}
}

// own makes a chunk writable for epoch.
func (l *bundleList) own(chunk int, epoch uint64) *bundleChunk {
	if c := l.chunks[chunk]; c.epoch != epoch {
		l.chunks[chunk] = &bundleChunk{epoch, c.live, slices.Clone(c.bundles)}
	}
	return l.chunks[chunk]
}

// search returns the position of the first bundle that does not end below id. If there is none,
// chunk is the number of chunks.
func (l *bundleList) search(id ID) (chunk, at int) {
	chunk = sort.Search(len(l.chunks), func(i int) bool { return !l.chunks[i].newest().last.Less(id) })
	if chunk == len(l.chunks) {
		return chunk, 0
	}
	in := l.chunks[chunk].bundles
	return chunk, sort.Search(len(in), func(i int) bool { return !in[i].last.Less(id) })
}

// ceiling returns the first bundle that does not end below id, nil if there is none.
func (l *bundleList) ceiling(id ID) *bundleState {
	if l == nil || l.newest().last.Less(id) {
		return nil
	}
	chunk, at := l.search(id)
	return l.chunks[chunk].bundles[at]
}

// floor returns the last bundle that does not begin above id, nil if there is none.
func (l *bundleList) floor(id ID) *bundleState {
	if l == nil || id.Less(l.oldest().first) {
		return nil
	}
	chunk, at := l.search(id)
	switch {
	case chunk < len(l.chunks) && !id.Less(l.chunks[chunk].bundles[at].first):
		return l.chunks[chunk].bundles[at]
	case at > 0:
		return l.chunks[chunk].bundles[at-1]
	}
	return l.chunks[chunk-1].newest()
}

// from yields the bundles that do not end below id.
func (l *bundleList) from(id ID) iter.Seq[*bundleState] {
	return func(yield func(*bundleState) bool) {
		if l == nil {
			return
		}
		for chunk, at := l.search(id); chunk < len(l.chunks); chunk, at = chunk+1, 0 {
			for _, b := range l.chunks[chunk].bundles[at:] {
				if !yield(b) {
					return
				}
			}
		}
	}
}

// before counts the live entries in the bundles before b.
func (l *bundleList) before(b *bundleState) (n int64) {
	chunk, at := l.search(b.last)
	for _, c := range l.chunks[:chunk] {
		n += c.live
	}
	for _, older := range l.chunks[chunk].bundles[:at] {
		n += int64(older.live)
	}
	return n
}

// at returns the bundle of the live entry at a position, which must be below l.live, and the
// number of live entries before that bundle.
func (l *bundleList) at(position int64) (b *bundleState, before int64) {
	chunks := l.chunks
	for ; before+chunks[0].live <= position; chunks = chunks[1:] {
		before += chunks[0].live
	}
	in := chunks[0].bundles
	for ; before+int64(in[0].live) <= position; in = in[1:] {
		before += int64(in[0].live)
	}
	return in[0], before
}

// push adds a bundle at the end.
func (l *bundleList) push(b *bundleState, epoch uint64) {
	if n := len(l.chunks); n == 0 || len(l.chunks[n-1].bundles) == chunkBundles {
		l.chunks = append(l.chunks, &bundleChunk{epoch: epoch})
	}
	c := l.own(len(l.chunks)-1, epoch)
	c.bundles = append(c.bundles, b)
	c.live += int64(b.live)
	l.add(b, 1)
}

// change calls edit with a writable form of the bundle that ends where b does. edit must leave a
// live entry.
func (l *bundleList) change(b *bundleState, epoch uint64, edit func(*bundleState)) {
	chunk, at := l.search(b.last)
	c := l.own(chunk, epoch)
	b = c.bundles[at].own(epoch)
	c.bundles[at] = b
	c.live -= int64(b.live)
	l.add(b, -1)
	edit(b)
	c.live += int64(b.live)
	l.add(b, 1)
}

// remove takes out the bundle that ends where b does.
func (l *bundleList) remove(b *bundleState, epoch uint64) {
	chunk, at := l.search(b.last)
	c := l.own(chunk, epoch)
	c.live -= int64(c.bundles[at].live)
	l.add(c.bundles[at], -1)
	c.bundles = slices.Delete(c.bundles, at, at+1)
	if len(c.bundles) == 0 {
		l.chunks = slices.Delete(l.chunks, chunk, chunk+1)
	}
}
