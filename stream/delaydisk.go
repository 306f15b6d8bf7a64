package stream

import (
	"bytes"
	"cmp"
	"math/bits"

	"github.com/streamd/streamd/internal/btrees"
)

// delayDisk has the bundles of a stream's delayed entries. Each is sorted, but their ranges of ids
// overlap. Copies of a stream share the bundles. A stream has nil instead of an empty delayDisk.
type delayDisk struct {
	source Source
	epoch  uint64

	byHead *btrees.Tree[headItem]
	// bySeq finds the few bundles that may have an id: entries leave the memory soon after they
	// come, so the seqs of a bundle are close together, unlike its times.
	bySeq   *btrees.Tree[seqItem]
	classes uint64 // has the bit seqBits of each bundle, and perhaps more

	first              ID
	live, data, memory int64
}

// headItem is a bundle under the id of its first live entry.
type headItem struct {
	first ID
	b     *delayBundle
}

// seqItem is a bundle under its seqBits and its lowest seq. An item without a bundle is a pivot.
type seqItem struct {
	class uint8
	seq   uint64
	b     *delayBundle
}

func (b *delayBundle) seqItem() seqItem { return seqItem{b.seqBits, b.base.Seq, b} }

func seqLess(a, b seqItem) bool {
	if order := cmp.Or(cmp.Compare(a.class, b.class), cmp.Compare(a.seq, b.seq)); order != 0 {
		return order < 0
	}
	return b.b != nil && (a.b == nil || bytes.Compare(a.b.name[:], b.b.name[:]) < 0)
}

func newDelayDisk(src Source) *delayDisk {
	headLess := func(a, b headItem) bool { return a.first.Less(b.first) }
	return &delayDisk{source: src, byHead: btrees.New(headLess), bySeq: btrees.New(seqLess)}
}

// delayDisk returns the bundles of the delayed entries, nil if there are none.
func (s *Stream) delayDisk() *delayDisk {
	if s.ext == nil {
		return nil
	}
	return s.ext.delayDisk
}

func (l *delayDisk) fork() *delayDisk {
	if l == nil {
		return nil
	}
	l.epoch++
	c := *l
	c.byHead = btrees.Copy(l.byHead)
	c.bySeq = btrees.Copy(l.bySeq)
	return &c
}

// count adds a bundle to the sums if sign is 1, and subtracts it if sign is -1.
func (l *delayDisk) count(b *delayBundle, sign int64) {
	l.live += sign * b.live
	l.data += sign * b.data
	l.memory += sign * b.memory()
}

func (l *delayDisk) add(b *delayBundle) {
	b.epoch = l.epoch
	b.goneEpoch = l.epoch
	btrees.Of(l.byHead).Set(headItem{b.first, b})
	btrees.Of(l.bySeq).Set(b.seqItem())
	l.classes |= 1 << b.seqBits
	l.count(b, 1)
	l.first = l.head().first
}

// head returns the bundle with the entry that is due first.
func (l *delayDisk) head() *delayBundle {
	x, _ := btrees.Of(l.byHead).Min()
	return x.b
}

// after returns the first bundle that begins above id, nil if there is none.
func (l *delayDisk) after(id ID) (b *delayBundle) {
	if above, ok := id.Next(); ok {
		btrees.Of(l.byHead).Ascend(headItem{first: above}, func(x headItem) bool {
			b = x.b
			return false
		})
	}
	return b
}

// find returns the bundle and the row of a live entry, or nil. l may be nil.
func (l *delayDisk) find(id ID) (b *delayBundle, i int) {
	if l == nil || id.Less(l.first) || id.Seq < PromisedSeq {
		return nil, 0
	}
	for classes := l.classes; classes != 0 && b == nil; classes &= classes - 1 {
		class := uint8(bits.TrailingZeros64(classes))
		lowest := id.Seq - min(1<<class-1, id.Seq)
		btrees.Of(l.bySeq).Ascend(seqItem{class: class, seq: lowest}, func(x seqItem) bool {
			if x.class != class || x.seq > id.Seq {
				return false
			}
			if row, ok := x.b.find(id); ok {
				b = x.b
				i = row
			}
			return b == nil
		})
	}
	return b, i
}

// change calls edit with a writable form of b. If edit returns false, the bundle is dropped.
func (l *delayDisk) change(b *delayBundle, edit func(*delayBundle) (stays bool)) {
	l.count(b, -1)
	was, shared := b.first, b.epoch != l.epoch
	if shared {
		own := *b
		own.epoch = l.epoch
		b = &own
	}
	stays := edit(b)
	if !stays || b.first != was {
		btrees.Of(l.byHead).Delete(headItem{first: was})
	}
	switch {
	case !stays:
		btrees.Of(l.bySeq).Delete(b.seqItem())
	case shared:
		btrees.Of(l.bySeq).Set(b.seqItem())
		fallthrough
	case b.first != was:
		btrees.Of(l.byHead).Set(headItem{b.first, b})
	}
	if stays {
		l.count(b, 1)
	}
	if was == l.first && l.live > 0 {
		l.first = l.head().first
	}
}

// removeDelayedRow deletes a live row of a bundle, but not its terms.
func (s *Stream) removeDelayedRow(b *delayBundle, i int) {
	l := s.ext.delayDisk
	l.change(b, func(b *delayBundle) bool {
		if b.live == 1 {
			return false
		}
		b.remove(i)
		return true
	})
	if l.live == 0 {
		s.ext.delayDisk = nil
	}
}
