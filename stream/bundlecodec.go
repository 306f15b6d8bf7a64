package stream

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
)

// DecodeBundled is DecodeFrom for a stream that may have bundles, which src keeps. It reads none of
// them. Decode and DecodeFrom refuse such a stream, because a client's payload must not name files.
func DecodeBundled(r io.Reader, run Runner, src Source) (*Stream, error) {
	d := decoder{r: r, run: run, bundled: true, source: src}
	return d.stream()
}

// bundles writes the items of tagBundles:
//
//	bundle   name, extent, stored bytes, nodes, 1 if it has letters, number of changed blocks, block …
//	block    its number, extent, number of words, the words of its bits (8 bytes little-endian)
//	extent   first and last live id, live entries, their bytes
func (e *encoder) bundles(l *bundleList) {
	for b := range l.from(MinID) {
		e.item(tagBundles)
		e.buf = append(e.buf, b.name[:]...)
		e.extent(b.extent)
		e.num(uint64(b.stored))
		e.num(uint64(b.nodes))
		if b.letters {
			e.num(1)
		} else {
			e.num(0)
		}
		e.num(uint64(len(b.changed)))
		for _, x := range b.changed {
			e.num(uint64(x.n))
			e.extent(x.extent)
			e.num(uint64(len(x.gone)))
			for _, word := range x.gone {
				e.buf = binary.LittleEndian.AppendUint64(e.buf, word)
			}
		}
	}
	e.endField()
}

func (r *payload) bundles(s *Stream, src Source) {
	for !r.bad && r.p < len(r.buf) {
		b := &bundleState{}
		copy(b.name[:], r.take(uint64(len(b.name))))
		b.extent, b.stored, b.nodes, b.letters = r.extent(), r.uint32(), r.uint32(), r.count(1) == 1
		for left, before := r.num(), -1; left > 0 && !r.bad; left-- {
			x := r.blockState()
			r.bad = r.bad || x.n <= before
			b.changed, b.words, before = append(b.changed, x), b.words+int32(len(x.gone)), x.n
		}
		r.bad = r.bad || b.live == 0 || b.data > b.stored || !s.LastBundledID().Less(b.first)
		if !s.Bundled() {
			s.ext.disk = &bundleList{source: src}
		}
		s.disk().push(b, s.epoch)
	}
}

func (r *payload) blockState() *blockState {
	x := &blockState{n: int(r.count(math.MaxInt32)), extent: r.extent()}
	for words := r.take(8 * r.count(math.MaxInt32)); len(words) > 0; words = words[8:] {
		x.gone = append(x.gone, binary.LittleEndian.Uint64(words))
	}
	r.bad = r.bad || (x.live == 0) != (x.gone == nil)
	return x
}

// checkFolded verifies that the nodes fit the bundles and the length, without reading a bundle.
func (s *Stream) checkFolded() (err error) {
	var live, folded int64
	s.nodes.each(func(n *node) bool {
		live += int64(n.live)
		if n.folded() {
			folded++
			if b := s.disk().ceiling(n.first); b == nil || b.nodes == 0 || b.live < n.live {
				err = fmt.Errorf("node %v is in no bundle", n.first)
			}
		}
		return err == nil
	})
	for b := range s.disk().from(MinID) {
		folded -= int64(min(b.nodes, 1))
	}
	if err == nil && (live != s.length || folded != 0) {
		err = errors.New("the nodes do not fit the bundles")
	}
	return err
}
