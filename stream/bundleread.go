package stream

import "slices"

// bundledEntry is the position of a live entry in a bundle.
type bundledEntry struct {
	bundle    *bundleState
	directory *Directory
	n         int // number of the block
	block     *Block
	index     int
}

// find looks up the live entry with this id.
func (l *bundleList) find(id ID) (e bundledEntry, ok bool) {
	b := l.ceiling(id)
	if b == nil || id.Less(b.first) {
		return e, false
	}
	d := l.source.Directory(b.name)
	n := b.blockFrom(d, id)
	if id.Less(b.extentOf(d, n).first) {
		return e, false
	}
	loaded := l.excerpt(d, n, ID{})
	i := loaded.search(id)
	return bundledEntry{b, d, n, loaded, i}, loaded.ids[i] == id && !b.stateOf(n).deleted(i)
}

// below counts the live entries below id. It reads a block only if id falls inside it.
func (l *bundleList) below(id ID) int64 {
	b := l.ceiling(id)
	switch {
	case b == nil:
		return l.live
	case !b.first.Less(id):
		return l.before(b)
	}
	d := l.source.Directory(b.name)
	n := b.blockFrom(d, id)
	ordinal := d.blocks[n].ordinal
	if b.extentOf(d, n).first.Less(id) {
		ordinal += uint32(l.excerpt(d, n, ID{}).search(id))
	}
	return l.before(b) + int64(b.liveIn(d, 0, ordinal))
}

// enterFrom puts a forward cursor before the first entry at or above id. No entry in memory is
// below id. It reads nothing beyond the cursor's bound. The cursor changes only after all reads, so
// a step that the Source has ended with a panic can be repeated.
func (c *Cursor) enterFrom(id ID) {
	l := c.s.disk()
	b := l.ceiling(id)
	if b == nil {
		c.leave()
		c.b = c.s.oldest()
		if c.b != nil {
			c.next, c.id = c.b.begin()
		}
		return
	}
	if c.bound.Less(b.first) {
		c.leave()
		return
	}
	d := l.source.Directory(b.name)
	n := b.blockFrom(d, id)
	if first := b.extentOf(d, n).first; id.Less(first) {
		id = first
	}
	if c.bound.Less(id) {
		c.leave()
		return
	}
	if id != c.bound {
		loaded := l.source.Block(d, n)
		c.enterAt(loaded, loaded.search(id), b.stateOf(n))
		return
	}
	loaded := l.excerpt(d, n, id)
	if i := loaded.search(id); loaded.ids[i] == id && !b.stateOf(n).deleted(i) {
		c.enterAt(loaded, i, nil)
	} else {
		c.leave()
	}
}

// enterAt puts a forward cursor before entry i of a block.
func (c *Cursor) enterAt(loaded *Block, i int, state *blockState) {
	c.b, c.loaded, c.state = &loaded.packed, loaded, state
	c.next, c.id = int(loaded.offsets[i]), ID{loaded.ids[i].MS, loaded.ids[i].Seq - 1}
}

// enterUpTo is enterFrom for a reverse cursor: it loads the run of the last entry at or below id.
// The id may also be in memory.
func (c *Cursor) enterUpTo(id ID) {
	if b := c.s.floor(id); b != nil {
		c.b, c.group = b, b.groupOf(id)
		c.load()
		return
	}
	l := c.s.disk()
	b := l.floor(id)
	if b == nil || b.last.Less(c.bound) {
		c.leave()
		return
	}
	d := l.source.Directory(b.name)
	n := b.blockUpTo(d, id)
	if last := b.extentOf(d, n).last; last.Less(id) {
		id = last
	}
	if id.Less(c.bound) {
		c.leave()
		return
	}
	loaded := l.source.Block(d, n)
	c.b, c.loaded, c.state = &loaded.packed, loaded, b.stateOf(n)
	c.group = c.b.groupOf(id)
	c.load()
}

// leave ends the walk.
func (c *Cursor) leave() { c.b, c.loaded, c.state = nil, nil, nil }

// enterNext goes from the end of a bundled block to the next block.
func (c *Cursor) enterNext() {
	last := c.loaded.whole.last
	if c.state != nil {
		last = c.state.last
	}
	if !last.Less(c.bound) {
		c.leave()
		return
	}
	above, _ := last.Next()
	c.enterFrom(above)
}

// goneAt reports whether the entry at off of a bundled block was deleted after the bundle was made.
func (c *Cursor) goneAt(off int) bool {
	i, _ := slices.BinarySearch(c.loaded.offsets, uint32(off))
	return c.state.gone.has(i)
}

// InBundle reports whether the entry under the cursor is in a bundle.
func (c *Cursor) InBundle() bool { return c.loaded != nil }
