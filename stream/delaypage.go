package stream

import "slices"

// delayPage packs delayed entries into a few pointer-free buffers, called pieces:
//
//	entry = ms above base, zigzag | seq above PromisedSeq | size of the texts | texts
//	texts = 2 × number of fields, 1 more with a note | field, value … | note                 (each after its length; numbers are varints)
//
// Entries are in the order in which they were added. So adding one of ten million entries touches
// only the end of a page, and avoids cache misses elsewhere. Only the first page, from which
// entries are taken, is sorted and has one piece.
type delayPage struct {
	buf    []byte   // last piece of the page
	full   [][]byte // the pieces before buf
	base   uint64
	last   ID // no entry has a higher id; the entry itself may be gone
	epoch  uint64
	start  uint32 // offset in buf of the first entry that was not taken yet; 0 unless front
	used   uint32 // bytes of all entries
	n      uint32 // number of entries
	sorted bool   // the entries are in ascending order
	front  bool
	shared bool // an image uses the pieces in `full` as well
}

const (
	// maxDelayPage is the largest size of a page, unless it has a single entry.
	maxDelayPage = 32 << 10
	// minPiece and maxPieces keep small queues small, and the number of pieces low.
	minPiece  = 256
	maxPieces = 16

	// delayHead is the largest size of an entry without its texts.
	delayHead = 10 + 8 + 5

	delayPageBytes = 96 + 40 // size of an empty page with its item in the tree
)

// delayPos is the position of an entry in a page.
type delayPos struct {
	id               ID
	piece            int32
	from, texts, end uint32 // offsets in the piece: of the entry, its texts and its end
}

// piece returns a piece of the page. The last one has the index len(p.full).
func (p *delayPage) piece(i int32) *[]byte {
	if int(i) == len(p.full) {
		return &p.buf
	}
	return &p.full[i]
}

func (p *delayPage) memory() int64 {
	size := delayPageBytes + int64(cap(p.buf)) + 24*int64(cap(p.full))
	for _, piece := range p.full {
		size += int64(cap(piece))
	}
	return size
}

// texts returns the texts of an entry.
func (p *delayPage) texts(at delayPos) []byte { return (*p.piece(at.piece))[at.texts:at.end] }

// at reads the head of the entry at an offset in buf, which is a piece.
func (p *delayPage) at(buf []byte, from int) delayPos {
	ms, q := uvarint(buf, from)
	seq, q := uvarint(buf, q)
	size, q := uvarint(buf, q)
	return delayPos{
		id:    ID{p.base + uint64(unzigzag(ms)), PromisedSeq + seq},
		from:  uint32(from),
		texts: uint32(q),
		end:   uint32(q + int(size)),
	}
}

// positions appends the positions of all entries, ordered by id.
func (p *delayPage) positions(dst []delayPos) []delayPos {
	dst = slices.Grow(dst, int(p.n))
	from := int(p.start)
	for i := range int32(len(p.full) + 1) {
		for buf := *p.piece(i); from < len(buf); {
			at := p.at(buf, from)
			at.piece, from = i, int(at.end)
			dst = append(dst, at)
		}
		from = 0
	}
	if !p.sorted {
		slices.SortFunc(dst, func(a, b delayPos) int { return a.id.Compare(b.id) })
	}
	return dst
}

// find returns the position of the entry with this id.
func (p *delayPage) find(id ID) (at delayPos, ok bool) {
	from := int(p.start)
	for i := range int32(len(p.full) + 1) {
		for buf := *p.piece(i); from < len(buf); from = int(at.end) {
			if at = p.at(buf, from); at.id == id {
				at.piece = i
				return at, true
			}
		}
		from = 0
	}
	return at, false
}

// size returns the encoded size of an entry. texts is the size of its texts in bytes.
func (p *delayPage) size(id ID, texts int) int {
	return uvarintSize(zigzag(int64(id.MS-p.base))) + uvarintSize(id.Seq-PromisedSeq) + uvarintSize(uint64(texts)) + texts
}

// add adds an entry to the last piece, which must have room. texts is the size of the entry's texts
// in bytes. add returns the buffer into which the caller writes them.
func (p *delayPage) add(id ID, texts int) []byte {
	from, used, size := len(p.buf), len(p.buf), p.size(id, texts)
	switch {
	case p.n == 0 || p.last.Less(id):
		p.last = id
	case p.front:
		from = p.insertOffset(id)
	default:
		p.sorted = false
	}
	p.n++
	p.used += uint32(size)
	p.buf = p.buf[:used+size]
	copy(p.buf[from+size:], p.buf[from:used])
	at := from + putUvarint(p.buf[from:], zigzag(int64(id.MS-p.base)))
	at += putUvarint(p.buf[at:], id.Seq-PromisedSeq)
	putUvarint(p.buf[at:], uint64(texts))
	return p.buf[from+size-texts : from+size]
}

// insertOffset returns the offset of the first entry above id in the first page.
func (p *delayPage) insertOffset(id ID) int {
	from := int(p.start)
	for from < len(p.buf) {
		at := p.at(p.buf, from)
		if id.Less(at.id) {
			break
		}
		from = int(at.end)
	}
	return from
}

// drop removes an entry.
func (p *delayPage) drop(at delayPos) {
	p.n--
	p.used -= at.end - at.from
	if p.front && at.from == p.start {
		p.start = at.end
		return
	}
	piece := p.piece(at.piece)
	*piece = append((*piece)[:at.from], (*piece)[at.end:]...)
}

// part returns a page of one piece with the entries at the given positions, which are in ascending
// order, and room for size more bytes.
func (p *delayPage) part(places []delayPos, size int, epoch uint64) *delayPage {
	c := &delayPage{epoch: epoch, sorted: true}
	if len(places) > 0 {
		c.base = places[0].id.MS
	}
	for _, at := range places {
		size += c.size(at.id, int(at.end-at.texts))
	}
	c.buf = slices.Grow([]byte(nil), size)
	for _, at := range places {
		texts := p.texts(at)
		copy(c.add(at.id, len(texts)), texts)
	}
	return c
}

// textsSize returns the size of the texts of an entry.
func textsSize(fields [][]byte, note []byte) int {
	size := uvarintSize(uint64(len(fields)))
	for _, f := range fields {
		size += uvarintSize(uint64(len(f))) + len(f)
	}
	if len(note) > 0 {
		size += uvarintSize(uint64(len(note))) + len(note)
	}
	return size
}

// putTexts writes the texts of an entry to buf, which must have room.
func putTexts(buf []byte, fields [][]byte, note []byte) {
	head := uint64(len(fields)) // even, because there are fields and values
	if len(note) > 0 {
		head++
	}
	p := putUvarint(buf, head)
	for _, f := range fields {
		p += putUvarint(buf[p:], uint64(len(f)))
		p += copy(buf[p:], f)
	}
	if len(note) > 0 {
		p += putUvarint(buf[p:], uint64(len(note)))
		copy(buf[p:], note)
	}
}

// appendTexts appends the fields of an entry to dst, and returns its note.
func appendTexts(dst [][]byte, texts []byte) (fields [][]byte, note []byte) {
	n, p := uvarint(texts, 0)
	dst = slices.Grow(dst, int(n))
	for range n {
		size, q := uvarint(texts, p)
		p = q + int(size)
		dst = append(dst, texts[q:p:p])
	}
	if n%2 == 1 {
		last := len(dst) - 1
		return dst[:last], dst[last]
	}
	return dst, nil
}

func uvarintSize(n uint64) int {
	size := 1
	for ; n >= 0x80; n >>= 7 {
		size++
	}
	return size
}
