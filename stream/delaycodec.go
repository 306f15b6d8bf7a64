package stream

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"

	"github.com/streamd/streamd/internal/btrees"
)

// delayBundles writes the items of tagDelayBundles, ordered by their first live entries:
//
//	name, base id, three widths, number of rows, the rows, from, to,
//	number of words, the words of gone (8 bytes little-endian)
func (e *encoder) delayBundles(l *delayDisk) {
	if l == nil {
		return
	}
	btrees.Of(l.byHead).Scan(func(x headItem) bool {
		b := x.b
		e.item(tagDelayBundles)
		e.buf = append(e.buf, b.name[:]...)
		e.id(b.base)
		e.buf = append(e.buf, b.widths[:]...)
		e.num(uint64(b.count))
		e.buf = append(e.buf, b.rows...)
		e.num(uint64(b.from))
		e.num(uint64(b.to))
		e.num(uint64(len(b.gone)))
		for _, word := range b.gone {
			e.buf = binary.LittleEndian.AppendUint64(e.buf, word)
		}
		return e.err == nil
	})
	e.endField()
}

// delayBundles adds the items of a section, and returns the first id of the last one. before is
// that result for the section before.
func (r *payload) delayBundles(s *Stream, src Source, before ID) ID {
	for !r.bad && r.p < len(r.buf) {
		b := &delayBundle{delayIndex: &delayIndex{}}
		copy(b.name[:], r.take(uint64(len(b.name))))
		b.base = r.id()
		copy(b.widths[:], r.take(uint64(len(b.widths))))
		b.count = int(r.count(MostBundleEntries))
		b.rows = bytes.Clone(r.take(uint64(b.count * b.rowBytes())))
		b.from = int(r.count(MostBundleEntries))
		b.to = int(r.count(MostBundleEntries))
		for words := r.take(8 * r.count(MostBundleEntries)); len(words) > 0; words = words[8:] {
			b.gone = append(b.gone, binary.LittleEndian.Uint64(words))
		}
		r.bad = r.bad || b.recount(s.ext.delayed.promised) != nil || !before.Less(b.first)
		if !r.bad {
			s.addDelayBundle(src, b)
			before = b.first
		}
	}
	return before
}

// recount verifies the rows, and sets all that follows from them.
func (b *delayBundle) recount(promised uint64) error {
	switch {
	case max(b.widths[0], b.widths[1], b.widths[2]) > 8, b.from >= b.to, b.to > b.count:
		return errors.New("the index is malformed")
	case b.gone != nil && (len(b.gone) != (b.count+63)/64 || b.gone.has(b.from) || b.gone.has(b.to-1)):
		return errors.New("the deletions do not fit the index")
	}
	var last ID
	var seqs uint64
	for i := range b.count {
		r := b.row(i)
		sound := last.Less(r.id) && r.id.MS <= math.MaxInt64 && r.bytes > 0 && r.bytes <= maxPacked
		if !sound || r.id.Seq < b.base.Seq || r.id.Seq-PromisedSeq >= promised || b.base.Seq < PromisedSeq {
			return fmt.Errorf("the row of %v is malformed", r.id)
		}
		last = r.id
		seqs |= r.id.Seq - b.base.Seq
		b.stored += r.bytes
		if i >= b.from && i < b.to && (b.gone == nil || !b.gone.has(i)) {
			b.live++
			b.data += r.bytes
		}
	}
	b.seqBits = uint8(bits.Len64(seqs))
	b.first = b.row(b.from).id
	b.last = b.row(b.to - 1).id
	return nil
}

// checkDelayDisk verifies the bundles of delayed entries without reading them, for tests.
func (s *Stream) checkDelayDisk() (err error) {
	l := s.delayDisk()
	if l == nil {
		return nil
	}
	var sums delayDisk
	btrees.Of(l.byHead).Scan(func(x headItem) bool {
		b, index := x.b, *x.b.delayIndex
		index.stored = 0
		want := delayBundle{delayIndex: &index, from: b.from, to: b.to, gone: b.gone}
		err = want.recount(s.ext.delayed.promised)
		got := b.info()
		got.delayed = &want
		listed, _ := btrees.Of(l.bySeq).Get(b.seqItem())
		if err == nil && (got != want.info() || b.seqBits != want.seqBits || x.first != b.first || listed.b != b) {
			err = fmt.Errorf("the bundle of delayed entries at %v differs from its rows", x.first)
		}
		sums.count(b, 1)
		return err == nil
	})
	same := sums.live == l.live && sums.data == l.data && sums.memory == l.memory
	if err == nil && (!same || l.first != l.head().first || btrees.Of(l.bySeq).Len() != btrees.Of(l.byHead).Len()) {
		err = errors.New("the sums of the delayed entries on disk differ from their bundles")
	}
	var last ID
	for id := range s.DelayedIDs(MinID) {
		if !last.Less(id) {
			return fmt.Errorf("delayed entry %v is out of order", id)
		}
		last = id
	}
	return err
}
