package stream

import (
	"encoding/binary"
	"math"

	"github.com/zeebo/xxh3"
)

// A record of a history has only what differs from the record before it in its chunk. So the
// entries of one command take a byte each.
//
//	record  event and flags, 1 byte | [time] | [id] | [last id] | [names] | [deliveries]
//	time    zigzag difference in ms
//	id      zigzag difference of the ms | seq; if absent, the successor of the id before
//	names   offset of equal names in the chunk, or 0 | group | consumer
//
// All numbers are varints, and names come after their length. Only TrimmedRange has a last id, and
// only events in a group have names and deliveries.
const (
	eventBits   = 0x0f
	newTime     = 1 << 4
	newID       = 1 << 5
	newNames    = 1 << 6
	newDelivery = 1 << 7

	// maxNameBytes bounds the name of a group or a consumer in a record. Longer ones are cut.
	maxNameBytes   = 256
	maxRecordBytes = 2*maxNameBytes + 64
)

// recordWriter has the values with which the next record of a chunk is compared. They can be
// derived from the chunk's bytes.
type recordWriter struct {
	ms, deliveries int64
	id             ID
	namesAt        int        // offset of the last names; 0: both are empty
	known          [64]uint16 // offsets of earlier names, by their hash
}

func (p *recordWriter) slot(group, consumer []byte) *uint16 {
	return &p.known[(xxh3.Hash(group)>>8^xxh3.Hash(consumer))%uint64(len(p.known))]
}

// namesIn returns the names at an offset of a chunk.
func namesIn(buf []byte, at int) (group, consumer []byte) {
	if at == 0 {
		return nil, nil
	}
	size, at := uvarint(buf, at)
	group = buf[at : at+int(size)]
	size, at = uvarint(buf, at+int(size))
	return group, buf[at : at+int(size)]
}

func hasNames(buf []byte, at int, group, consumer []byte) bool {
	g, c := namesIn(buf, at)
	return string(g) == string(group) && string(c) == string(consumer)
}

// write appends a record to a chunk.
func (p *recordWriter) write(buf []byte, r *Record) []byte {
	head, flags := len(buf), byte(r.Event)
	buf = append(buf, 0)
	if r.MS != p.ms {
		buf, flags, p.ms = binary.AppendVarint(buf, r.MS-p.ms), flags|newTime, r.MS
	}
	if r.ID != (ID{p.id.MS, p.id.Seq + 1}) {
		buf, flags = p.writeID(buf, r.ID), flags|newID
	}
	p.id = r.ID
	if r.Event == TrimmedRange {
		buf = p.writeID(buf, r.LastID)
	}
	if r.Event > Replaced {
		group, consumer := r.Group[:min(len(r.Group), maxNameBytes)], r.Consumer[:min(len(r.Consumer), maxNameBytes)]
		if !hasNames(buf, p.namesAt, group, consumer) {
			buf, flags = p.writeNames(buf, group, consumer), flags|newNames
		}
		if r.Deliveries != p.deliveries {
			buf, flags, p.deliveries = binary.AppendUvarint(buf, uint64(r.Deliveries)), flags|newDelivery, r.Deliveries
		}
	}
	buf[head] = flags
	return buf
}

func (p *recordWriter) writeID(buf []byte, id ID) []byte {
	return binary.AppendUvarint(binary.AppendVarint(buf, int64(id.MS-p.id.MS)), id.Seq)
}

func (p *recordWriter) writeNames(buf, group, consumer []byte) []byte {
	slot := p.slot(group, consumer)
	p.namesAt = int(*slot)
	if p.namesAt != 0 && hasNames(buf, p.namesAt, group, consumer) {
		return binary.AppendUvarint(buf, uint64(p.namesAt))
	}
	buf = append(buf, 0)
	p.namesAt, *slot = len(buf), uint16(len(buf))
	for _, name := range [...][]byte{group, consumer} {
		buf = append(binary.AppendUvarint(buf, uint64(len(name))), name...)
	}
	return buf
}

// recordReader reads the records of a chunk, which may be damaged.
type recordReader struct {
	payload
	pen recordWriter
}

// next reads the next record without its names. It returns false at the end, or if in.bad is set.
func (in *recordReader) next(r *Record) bool {
	if in.bad || in.p == len(in.buf) {
		return false
	}
	flags, p := in.buf[in.p], &in.pen
	in.p++
	if flags&newTime != 0 {
		p.ms += unzigzag(in.num())
	}
	if flags&newID != 0 {
		p.id = in.readID()
	} else {
		p.id.Seq++
	}
	r.MS, r.Event, r.ID, r.Deliveries = p.ms, Event(flags&eventBits), p.id, 0
	if r.Event == TrimmedRange {
		r.LastID = in.readID()
	}
	if flags&newNames != 0 {
		in.readNames()
	}
	if flags&newDelivery != 0 {
		p.deliveries = int64(in.count(math.MaxInt64))
	}
	if r.Event > Replaced {
		r.Deliveries = p.deliveries
	}
	in.bad = in.bad || r.Event >= numEvents
	return !in.bad
}

func (in *recordReader) readID() ID {
	ms := in.pen.id.MS + uint64(unzigzag(in.num()))
	return ID{ms, in.num()}
}

func (in *recordReader) readNames() {
	p := &in.pen
	p.namesAt = int(in.count(uint64(in.p)))
	if p.namesAt != 0 {
		earlier := payload{buf: in.buf[:in.p], p: p.namesAt}
		earlier.bytes()
		earlier.bytes()
		in.bad = in.bad || earlier.bad
		return
	}
	p.namesAt = in.p
	group := in.bytes()
	*p.slot(group, in.bytes()) = uint16(p.namesAt)
}

// names returns the names of the last record, whose event is given.
func (in *recordReader) names(e Event) (group, consumer []byte) {
	if e <= Replaced {
		return nil, nil
	}
	return namesIn(in.buf, in.pen.namesAt)
}

// history writes the time from which h is complete, and then each chunk as a section.
func (e *encoder) history(h *History) {
	e.item(tagHistory)
	e.num(uint64(h.sinceMS))
	e.endField()
	for i := range h.sealed {
		e.num(tagHistory)
		e.flush(h.sealed[i].buf)
	}
	if len(h.tail.buf) > 0 {
		e.num(tagHistory)
		e.flush(h.tail.buf)
	}
}

// history reads one section of a history.
func (r *payload) history(s *Stream) {
	h := s.History()
	if h == nil {
		s.BeginHistory(int64(r.count(math.MaxInt64)))
		return
	}
	if len(h.tail.buf) > 0 {
		h.seal()
	}
	in := recordReader{payload: payload{buf: append([]byte{}, r.take(uint64(min(len(r.buf)-r.p, chunkRoom)))...)}}
	var record Record
	for first := true; in.next(&record); first = false {
		h.tail.cover(&record, first)
	}
	h.tail.buf, h.pen, r.bad = in.buf, in.pen, in.bad || len(in.buf) == 0
}
