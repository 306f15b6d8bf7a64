package stream

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"github.com/streamd/streamd/internal/btrees"
)

// An encoded stream is a row of sections, each
//
//	4 bytes length of the payload | 4 bytes CRC-32C of the payload | payload          (little-endian)
//
// with these payloads, in which numbers are varints, ids two of them, and bytes come after their length:
//
//	header     version 2 to 6, length, last id, max deleted id, entries added, idmp seconds, idmp maxsize, iids added,
//	           iids duplicates, number of producers, of nodes, of blocks, 1 if the last block is the tail; from version 3:
//	           options (policy.Values), counters, how many ids were promised, number of delayed entries
//	producer   pid, number of iids, (iid, id) …        one section each, ascending by pid; in version 6
//	           each id is followed by Recorded.AtMS
//	nodes      (first id, last id, live, total, bytes, master fields) …        up to 1024 in a section, ascending; the
//	           master fields are empty if they are those of the node before
//	block      base id, limit, start, then the buffer as it is        one section each, ascending
//	delayed    (ms above that of the entry before, seq above 2^40, texts as in a delayPage) …        64 KiB or more in a
//	           section but the last, ascending
//	fields     from version 4: see fieldcodec.go. Version 5 has bundles among them, and folded nodes.
//	           Version 6 may have them
//
// A stream is written in the lowest version that has a place for all of it, so that earlier
// releases can read it.
//
// All is a function of the calls made on the stream, so equal histories give equal bytes.
const (
	codecVersion = 6
	sectionHead  = 8
	sectionNodes = 1024
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Encode appends the encoded stream.
func (s *Stream) Encode(dst []byte) []byte {
	w := appender{dst}
	// An appender does not fail.
	_ = s.EncodeTo(&w)
	return w.buf
}

type appender struct{ buf []byte }

func (a *appender) Write(p []byte) (int, error) {
	a.buf = append(a.buf, p...)
	return len(p), nil
}

// EncodeTo writes the encoded stream.
func (s *Stream) EncodeTo(w io.Writer) error {
	e := encoder{w: w}
	e.begin()
	e.stream(s)
	return e.err
}

func (e *encoder) stream(s *Stream) {
	e.header(s)
	e.producers(&s.idmp)
	e.nodes(&s.nodes)
	e.blocks(s)
	if s.ext != nil {
		e.delayed(&s.ext.delayed)
	}
	e.trailer(s)
}

// eachBlock visits the blocks, oldest first.
func (s *Stream) eachBlock(visit func(b *block)) {
	if s.tree != nil {
		btrees.Of(s.tree).Scan(func(at item) bool {
			visit(at.block)
			return true
		})
	}
	if s.tail != nil {
		visit(s.tail)
	}
}

// encoder gathers the payload of a section, behind the room for its head, and writes both.
type encoder struct {
	w    io.Writer // nil: all sections stay in buf, as in a small stream
	buf  []byte
	from int // where the payload begins
	err  error

	drains bool // see DrainTo
}

func (e *encoder) num(n uint64)   { e.buf = binary.AppendUvarint(e.buf, n) }
func (e *encoder) id(id ID)       { e.num(id.MS); e.num(id.Seq) }
func (e *encoder) bytes(b []byte) { e.num(uint64(len(b))); e.buf = append(e.buf, b...) }
func (e *encoder) text(s string)  { e.num(uint64(len(s))); e.buf = append(e.buf, s...) }
func (e *encoder) write(p []byte) {
	if e.err == nil {
		_, e.err = e.w.Write(p)
	}
}

// begin makes room for the head of the next section.
func (e *encoder) begin() {
	if e.w == nil {
		e.buf = append(e.buf, 0, 0)
	} else {
		e.buf = append(e.buf[:0], make([]byte, sectionHead)...)
	}
	e.from = len(e.buf)
}

// gathered is the size of the payload so far.
func (e *encoder) gathered() int { return len(e.buf) - e.from }

// flush writes the section of what was gathered and of rest, and begins the next one.
func (e *encoder) flush(rest []byte) {
	size := e.gathered() + len(rest)
	if e.w == nil {
		binary.LittleEndian.PutUint16(e.buf[e.from-smallHead:], uint16(size))
		e.buf = append(e.buf, rest...)
		e.begin()
		return
	}
	if uint64(size) > maxSection && e.err == nil {
		e.err = errors.New("stream: section is too large")
	}
	putHeadOf(e.buf, rest)
	e.write(e.buf)
	if len(rest) > 0 {
		e.write(rest)
	}
	e.begin()
}

// putHeadOf writes the head of a section whose payload stands behind it, and ends with rest.
func putHeadOf(section, rest []byte) {
	payload := section[sectionHead:]
	binary.LittleEndian.PutUint32(section, uint32(len(payload)+len(rest)))
	binary.LittleEndian.PutUint32(section[4:], crc32.Update(crc32.Checksum(payload, castagnoli), castagnoli, rest))
}

// noExtension is encoded for a stream whose version has an extension, but which has none.
var noExtension extension

func (e *encoder) header(s *Stream) {
	blocks := 0
	if s.tree != nil {
		blocks = btrees.Of(s.tree).Len()
	}
	tail := 0
	if s.tail != nil {
		tail = 1
	}
	version := uint64(2)
	switch {
	case s.idmp.Dated():
		version = 6
	case s.Bundled():
		version = 5
	case s.ext.hasFields():
		version = 4
	case s.ext.used():
		version = 3
	}
	e.num(version)
	e.num(uint64(s.length))
	e.id(s.lastID)
	e.id(s.maxDeleted)
	e.num(uint64(s.added))
	e.num(uint64(s.idmp.seconds))
	e.num(uint64(s.idmp.maxSize))
	e.num(uint64(s.idmp.added))
	e.num(uint64(s.idmp.duplicates))
	e.num(uint64(s.idmp.Producers()))
	e.num(uint64(s.nodes.count))
	e.num(uint64(blocks + tail))
	e.num(uint64(tail))
	if version >= 3 {
		e.extension(cmp.Or(s.ext, &noExtension))
	}
	e.flush(nil)
}

func (e *encoder) producers(x *Idempotency) {
	x.Each(func(pid []byte, iids []Recorded) {
		e.bytes(pid)
		e.num(uint64(len(iids)))
		for _, r := range iids {
			e.text(r.IID)
			e.id(r.ID)
			if x.Dated() {
				e.num(r.AtMS)
			}
		}
		e.flush(nil)
	})
}

func (e *encoder) nodes(l *nodeList) {
	n := 0
	var names []byte
	l.each(func(r *node) bool {
		if n == sectionNodes {
			e.flush(nil)
			n = 0
		}
		n++
		e.id(r.first)
		e.id(r.last)
		names = e.nodeSizes(r, names)
		return true
	})
	if n > 0 {
		e.flush(nil)
	}
}

// nodeSizes writes all of a node but its ids. It takes the master fields of the node before, and
// returns those of this one.
func (e *encoder) nodeSizes(r *node, names []byte) []byte {
	e.num(uint64(r.live))
	e.num(uint64(r.total))
	e.num(r.bytes)
	if bytes.Equal(names, r.master.names) {
		e.num(0)
	} else {
		names = r.master.names
		e.bytes(names)
	}
	return names
}

func (e *encoder) block(b *block) {
	e.id(b.base)
	e.num(uint64(b.limit))
	e.num(uint64(b.start))
	e.flush(b.buf)
}
