package flow

import "math/bits"

// slot is an entry of a page.
type slot struct {
	id   uint64 // see page.pack
	next uint32 // distance to the next entry of the key; 0: none
	key  keyNumber
}

// slotList stores the slots of a page as bit fields. A page that still grows uses 16 bytes per
// slot. Other pages use as many bits as their largest values need, mostly 2 to 4 bytes.
type slotList struct {
	words []uint64
	slotLayout
	n uint16
}

// slotLayout has the widths of a slot's two fields: ms above seq, and next above key.
type slotLayout struct {
	minSeq            uint64 // is subtracted from each seq
	idBits, seqBits   uint8
	linkBits, keyBits uint8
}

var wideSlots = slotLayout{idBits: 64, seqBits: seqBits, linkBits: 64, keyBits: 32}

// packSlots returns the smallest list of these slots.
func packSlots(all []slot) slotList {
	minSeq, maxSeq, union := uint64(seqMask), uint64(0), slot{key: keyUnknown}
	for _, s := range all {
		minSeq, maxSeq = min(minSeq, s.id&seqMask), max(maxSeq, s.id&seqMask)
		union = slot{union.id | s.id, union.next | s.next, union.key | s.key}
	}
	width := func(n uint64) uint8 { return uint8(bits.Len64(n)) }
	l := slotLayout{minSeq: minSeq, seqBits: width(maxSeq - minSeq), keyBits: width(uint64(union.key))}
	l.idBits, l.linkBits = l.seqBits+width(union.id>>seqBits), l.keyBits+width(uint64(union.next))
	return l.list(all)
}

func (l slotLayout) list(all []slot) slotList {
	list := slotList{make([]uint64, (l.offset(len(all))+63)/64), l, uint16(len(all))}
	for i, s := range all {
		list.write(l.offset(i), l.idBits, s.id>>seqBits<<l.seqBits|(s.id&seqMask-l.minSeq))
		list.setLink(i, s.next, s.key)
	}
	return list
}

// offset returns the first bit of slot i.
func (l slotLayout) offset(i int) uint { return uint(i) * uint(l.idBits+l.linkBits) }

func (l *slotList) read(at uint, width uint8) uint64 {
	v := l.words[at/64] >> (at % 64)
	if at%64+uint(width) > 64 {
		v |= l.words[at/64+1] << (64 - at%64)
	}
	return v & (1<<width - 1)
}

func (l *slotList) write(at uint, width uint8, v uint64) {
	v ^= l.read(at, width)
	l.words[at/64] ^= v << (at % 64)
	if at%64+uint(width) > 64 {
		l.words[at/64+1] ^= v >> (64 - at%64)
	}
}

func (l *slotList) len() int         { return int(l.n) }
func (l *slotList) sizeBytes() int64 { return 8 * int64(cap(l.words)) }

func (l *slotList) id(i int) uint64 {
	v := l.read(l.offset(i), l.idBits)
	return v>>l.seqBits<<seqBits | (v&(1<<l.seqBits-1) + l.minSeq)
}

func (l *slotList) key(i int) keyNumber {
	return keyNumber(l.read(l.offset(i)+uint(l.idBits), l.keyBits))
}

func (l *slotList) next(i int) uint32 {
	return uint32(l.read(l.offset(i)+uint(l.idBits), l.linkBits) >> l.keyBits)
}

func (l *slotList) appendTo(all []slot) []slot {
	for i := range l.len() {
		all = append(all, slot{l.id(i), l.next(i), l.key(i)})
	}
	return all
}

// mark replaces the key of slot i by keyDone or keyDeleted, which always fit.
func (l *slotList) mark(i int, key keyNumber) {
	l.write(l.offset(i)+uint(l.idBits), l.keyBits, uint64(key))
}

// setLink changes slot i, and widens the fields if necessary.
func (l *slotList) setLink(i int, next uint32, key keyNumber) {
	if key>>l.keyBits == 0 && next>>(l.linkBits-l.keyBits) == 0 {
		l.write(l.offset(i)+uint(l.idBits), l.linkBits, uint64(next)<<l.keyBits|uint64(key))
		return
	}
	all := l.appendTo(make([]slot, 0, pageSlots))
	all[i].next, all[i].key = next, key
	*l = packSlots(all)
}

// push appends a slot without a link.
func (l *slotList) push(id uint64, key keyNumber) {
	if l.slotLayout != wideSlots {
		*l = wideSlots.list(l.appendTo(nil))
	}
	if had := len(l.words); had == cap(l.words) {
		l.words = append(make([]uint64, 0, min(max(4*had, 8), 2*pageSlots)), l.words...)
	}
	l.words, l.n = append(l.words, id, uint64(key)), l.n+1
}
