package stream

import (
	"encoding/binary"
	"slices"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/pages"
)

// nextLimit returns the limit of a new block for an entry that takes at most packed bytes. It follows the size of the stream, so that
// small and strictly trimmed streams stay small.
func (s *Stream) nextLimit(packed int) int {
	limit, size := minBlock, s.packed+s.DiskBytes()
	for limit < midBlock && int64(limit) < size || limit < maxBlock && 8*int64(limit) < size {
		limit *= 2
	}
	if limit == maxBlock {
		limit = max(limit, min(wideBlock, packed*wideEntries)/wideStep*wideStep)
	}
	return max(limit, packed)
}

// allocatorPage is the unit in which Go allocates large buffers.
const allocatorPage = 8 << 10

// roomFor returns how much of its limit a block needs if all entries take as much as the first.
func roomFor(limit, packed int) int {
	return min((limit/packed*packed+allocatorPage-1)&^(allocatorPage-1), limit)
}

// newTail starts a block for an entry that takes at most packed bytes.
func (s *Stream) newTail(id ID, packed int) *block {
	limit := s.nextLimit(packed)
	room := roomFor(limit, packed)
	if other := s.spare[1]; other != nil && cap(other.buf) >= room && cap(s.spare[0].buf) < room {
		s.spare[0], s.spare[1] = other, s.spare[0]
	}
	b := s.spare[0]
	s.spare[0], s.spare[1] = s.spare[1], nil
	if b == nil || cap(b.buf) > 2*limit {
		b = &block{}
	}
	index := b.index[:0]
	if s.tree != nil && cap(b.buf) < room {
		// A stream with a sealed block will fill this one too.
		b.buf = pages.NewBuffer(room)
		if last, ok := btrees.Of(s.tree).Max(); ok && cap(index) == 0 {
			index = make([]uint32, 0, len(last.block.index)+1)
		}
	}
	*b = block{base: id, last: id, startID: id, buf: b.buf[:0], index: index, epoch: s.epoch, bufEpoch: s.epoch, limit: uint32(limit)}
	s.memory += b.memory()
	s.forms = ring{}
	s.masterForm = -1
	s.tail = b
	return b
}

// reserve makes room for packed bytes in the tail.
func (s *Stream) reserve(b *block, packed int) {
	if len(b.buf)+packed > cap(b.buf) {
		s.growTail(b, packed)
	}
}

func (s *Stream) growTail(b *block, packed int) {
	need := len(b.buf) + packed
	s.refit(b, min(max(2*cap(b.buf), need, minBuf), int(b.limit)))
}

// refit moves what is in a block the stream owns into a buffer of the given size, and into an index, that are the stream's alone.
func (s *Stream) refit(b *block, size int) {
	s.memory -= b.memory()
	b.buf = append(pages.NewBuffer(size), b.buf...)
	if b.bufEpoch != s.epoch {
		b.index = slices.Clone(b.index)
		b.bufEpoch = s.epoch
	}
	s.memory += b.memory()
}

// seal moves the tail into the tree.
func (s *Stream) seal() {
	b := s.tail
	if used := len(b.buf); cap(b.buf)-used > min(cap(b.buf)/4, 3*allocatorPage) {
		s.refit(b, used)
	}
	if s.tree == nil {
		s.tree = btrees.New(itemLess)
	}
	btrees.Of(s.tree).Set(item{b.base, b})
	s.tail = nil
}

// formIn returns where the form of an entry stands in a block, -1 if it has to be written, and what the entry takes at most; packed is that
// without a form.
func (s *Stream) formIn(b *block, fields [][]byte, packed int) (form, need int) {
	if r := &s.forms; r.made > 0 {
		if off := int(r.slots[r.hint].off); formIs(b.buf, off, fields) {
			return off, packed
		}
	}
	if off, ok := s.forms.findOther(b.buf, fields); ok {
		return off, packed
	}
	return -1, packed + formSize(fields)
}

// near tells whether the next entry, with this id, is put without it.
func (b *block) near(id ID) bool {
	return b.count%indexEvery != 0 && id.MS == b.last.MS && id.Seq == b.last.Seq+1
}

// put writes the entry behind the tail, which has room for the packed bytes it takes at most. form is the offset of its form,
// -1 to write a new one. It returns where the form stands and the listpack size of the values.
func (s *Stream) put(b *block, id ID, fields [][]byte, form, packed int) (formAt, values int) {
	off := len(b.buf)
	if b.count > 0 && b.count%indexEvery == 0 {
		s.memory -= 4 * int64(cap(b.index))
		b.index = append(b.index, uint32(off))
		s.memory += 4 * int64(cap(b.index))
	}
	buf := b.buf[off:cap(b.buf)]
	flags, p := byte(0), 3
	if packed > 0xffff {
		flags, p = flagWide, 5
	}
	body := p
	if b.near(id) {
		flags |= flagNear
	} else {
		ms, seq := id.MS-b.base.MS, id.Seq
		if ms == 0 {
			seq -= b.base.Seq
		}
		p += putUvarint(buf[p:], ms)
		p += putUvarint(buf[p:], seq)
	}
	switch {
	case form < 0:
		flags |= flagForm
		form = off + p
		p += putForm(buf[p:], fields)
		if b.count == 0 {
			b.form = uint32(form)
		}
		s.forms.add(form, fields)
	case form != int(b.form):
		flags |= flagRef
		p += putUvarint(buf[p:], uint64(form))
	}
	for i := 1; i < len(fields); i += 2 {
		if v, ok := parseInt(fields[i]); ok {
			p += putInt(buf[p:], v)
			values += listpackInt(v)
		} else {
			p += putText(buf[p:], fields[i])
			values += listpackText(len(fields[i]))
		}
	}
	buf[0] = flags
	if flags&flagWide == 0 {
		binary.LittleEndian.PutUint16(buf[1:], uint16(p-body))
	} else {
		binary.LittleEndian.PutUint32(buf[1:], uint32(p-body))
	}
	b.buf = b.buf[:off+p]
	b.count++
	s.packed += int64(p)
	return form, values
}
