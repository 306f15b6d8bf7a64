package stream

import "math"

// When thousands of keys take turns, each reads a different block, one entry at a time. These
// blocks may not fit into a cache, but their next few entries do. An excerpt is a Block that has
// the ids and sizes of all its entries, but the fields of only some.

// absent is the offset of an entry whose fields an excerpt lacks.
const absent = math.MaxUint32

// Excerpt returns an excerpt of about maxBytes for each id, with that entry and the following ones.
// It returns x if that would not save half of the memory.
func (x *Block) Excerpt(ids []ID, maxBytes int) *Block {
	b, count := &x.packed, len(x.ids)
	e := &Block{whole: x.whole, ids: x.ids, offsets: make([]uint32, count), sizes: make([]uint32, count)}
	for i := range count {
		e.offsets[i], e.sizes[i] = absent, x.sizeOf(i)
	}
	front, size := 0, 0 // the front of the block stays, as far as the entries refer to its forms
	for _, id := range ids {
		left := max(maxBytes-int(e.SizeBytes())/len(ids), 1)
		for i := x.search(id); i < count && left > 0; i++ {
			left -= int(e.sizes[i])
			if e.offsets[i] == absent {
				e.offsets[i] = x.offsets[i]
				front, size = max(front, b.sharedFormEnd(int(x.offsets[i]))), size+int(e.sizes[i])
			}
		}
	}
	if 2*(front+size) > len(b.buf) {
		return x
	}
	buf := append(make([]byte, 0, front+size), b.buf[:front]...)
	for i, off := range e.offsets {
		if off != absent {
			e.offsets[i], buf = uint32(len(buf)), append(buf, b.buf[off:off+e.sizes[i]]...)
		}
	}
	e.packed = block{base: b.base, form: b.form, buf: buf}
	return e
}

// sharedFormEnd returns the end of the form that the entry at off refers to, 0 if it has its own.
func (b *block) sharedFormEnd(off int) int {
	flags, body, _ := b.head(off)
	if flags&flagForm != 0 {
		return 0
	}
	_, body = b.idAt(flags, body, ID{})
	form, _ := b.formOf(flags, body)
	_, _, end := formAt(b.buf, form)
	return end
}

// sizeOf returns the bytes of entry i.
func (x *Block) sizeOf(i int) uint32 {
	if x.sizes != nil {
		return x.sizes[i]
	}
	_, _, end := x.packed.head(int(x.offsets[i]))
	return uint32(end) - x.offsets[i]
}

// Lacks reports whether x is an excerpt without the fields of its entry id.
func (x *Block) Lacks(id ID) bool {
	i := x.search(id)
	return i < len(x.ids) && x.ids[i] == id && x.offsets[i] == absent
}

// excerpt returns block n, or an excerpt of it with the entry id. With 0-0 any excerpt will do.
func (l *bundleList) excerpt(d *Directory, n int, id ID) *Block {
	if src, ok := l.source.(ExcerptSource); ok {
		if x := src.Excerpt(d, n, id); x != nil {
			return x
		}
	}
	return l.source.Block(d, n)
}

// ExcerptSource is a Source that keeps excerpts.
type ExcerptSource interface {
	// Excerpt returns an excerpt of block n that has the fields of id. If it returns nil, the
	// stream calls Block.
	Excerpt(d *Directory, n int, id ID) *Block
}
