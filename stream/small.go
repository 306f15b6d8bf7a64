package stream

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"unsafe"
)

// A small stream that is not used for a while can be kept as one text without pointers, which takes
// a tenth of the memory. The text is the encoding of the stream, but the head of each section is
// only the length of its payload, in 2 bytes little-endian. An empty section ends the text.
const smallHead = 2

const (
	// maxSmallBytes bounds the packed entries of a small stream, and its other parts of variable
	// size.
	maxSmallBytes = 1 << 10
	// maxSmallRoom bounds the buffers of the packed entries.
	maxSmallRoom = 4 << 10
	// maxSmallNodes bounds the nodes as Redis counts them. A stream has many if the fields of its
	// entries often differ.
	maxSmallNodes = 16
	// maxSmallTerms bounds the deadlines and names of entries.
	maxSmallTerms = 16
)

// Small reports whether AppendSmall may be called. That is true for nearly all streams with few
// entries.
func (s *Stream) Small() bool {
	return s.packed <= maxSmallBytes && s.memory <= maxSmallRoom && s.nodes.count <= maxSmallNodes && s.idmp.memory <= maxSmallBytes &&
		(s.ext == nil || s.NumDelayed() == 0 && s.ext.terms.len() <= maxSmallTerms && s.ext.options.SizeBytes() <= maxSmallBytes &&
			len(s.ext.totals) == 0 && s.ext.disk == nil && s.ext.history.DataBytes() <= maxSmallBytes)
}

// AppendSmall appends the text of a small stream.
func (s *Stream) AppendSmall(dst []byte) []byte {
	e := encoder{buf: dst}
	e.begin()
	e.stream(s)
	return e.buf
}

// ReadSmall decodes the text at the start of src to a stream, and returns the rest of src. The
// stream uses the memory of src, which must never change.
func ReadSmall(src []byte) (s *Stream, rest []byte) {
	d := decoder{src: src, small: new(smallParts)}
	s, err := d.stream()
	if err != nil {
		panic("stream: the text of a small stream is damaged: " + err.Error())
	}
	return s, d.src[smallHead:]
}

// smallParts bundles the structs that a typical small stream consists of, so that the stream needs
// only one allocation.
type smallParts struct {
	stream Stream
	block  block
	node   node
	chunk  nodeChunk
	chunks [1]*nodeChunk
	master master
	forms  [4]uint32
	checks bool // the stream is read from a snapshot
}

// SmallLoader converts encodings of small streams to texts. It makes no allocation per stream.
type SmallLoader struct {
	parts smallParts
	text  []byte
}

// Load returns the text of the stream whose encoding is src. The text is valid until the next call.
// ok is false if the stream is not small, has options or counters, or may be damaged. Then call
// Decode, which reports damage.
func (l *SmallLoader) Load(src []byte) (text []byte, ok bool) {
	l.text = l.text[:0]
	for len(src) > 0 {
		if len(src) < sectionHead {
			return nil, false
		}
		x := section{sum: binary.LittleEndian.Uint32(src[4:])}
		size := uint64(binary.LittleEndian.Uint32(src))
		src = src[sectionHead:]
		if size == 0 || size > maxSmallRoom || size > uint64(len(src)) {
			return nil, false
		}
		x.body = src[:size]
		src = src[size:]
		if crc32.Checksum(x.body, castagnoli) != x.sum {
			return nil, false
		}
		l.text = append(binary.LittleEndian.AppendUint16(l.text, uint16(size)), x.body...)
	}
	l.text = append(l.text, 0, 0)
	if l.text[smallHead] != 2 {
		return nil, false
	}
	l.parts = smallParts{checks: true}
	d := decoder{src: l.text, small: &l.parts}
	s, err := d.stream()
	return l.text, err == nil && len(d.src) == smallHead && s.Small()
}

// Stream returns the stream that Load has just accepted. It may only be read, until the next Load.
func (l *SmallLoader) Stream() *Stream { return &l.parts.stream }

// EncodeSmall converts the text at the start of src to the encoding that Encode would make, and
// appends that to dst. It also returns the rest of src.
func EncodeSmall(dst, src []byte) (encoded, rest []byte) {
	for {
		size := int(binary.LittleEndian.Uint16(src))
		payload := src[smallHead : smallHead+size]
		src = src[smallHead+size:]
		if size == 0 {
			return dst, src
		}
		from := len(dst)
		dst = append(append(dst, make([]byte, sectionHead)...), payload...)
		putHeadOf(dst[from:], nil)
	}
}

// smallSection reads a section from the text of a small stream.
func (d *decoder) smallSection() (payload, error) {
	size := int(binary.LittleEndian.Uint16(d.src))
	if size == 0 {
		return payload{}, damaged("section cut off")
	}
	end := smallHead + size
	r := payload{buf: d.src[smallHead:end:end]}
	d.src = d.src[end:]
	return r, nil
}

// smallBlocks reads the blocks of a small stream. Their buffers stay in the text. They are marked
// as shared, so they are copied before they change.
func (d *decoder) smallBlocks(s *Stream, n uint64, hasTail bool) error {
	b := &d.small.block
	for ; n > 0; n-- {
		if b.count > 0 {
			b = new(block)
		}
		r, err := d.smallSection()
		if err != nil {
			return err
		}
		if *b, err = r.block(); err != nil {
			return err
		}
		b.epoch, b.buf = s.epoch, slices.Clip(r.buf[r.p:])
		l := blockLoad{block: b}
		if l.forms, err = b.inspect(d.small.forms[:0]); err != nil {
			return err
		}
		if err := s.adopt(&l, hasTail && n == 1); err != nil {
			return err
		}
	}
	return nil
}

// first adds the first node to a list. It uses the chunk in p.
func (p *smallParts) first(l *nodeList, n node, epoch uint64) {
	p.node = n
	p.chunk = nodeChunk{epoch: epoch, live: int64(n.live), recs: unsafe.Slice(&p.node, 1)}
	p.chunks[0] = &p.chunk
	l.chunks, l.count, l.names = p.chunks[:], 1, n.master.memory()
}
