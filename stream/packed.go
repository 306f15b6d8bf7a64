package stream

import "unsafe"

// Packed is an entry without its id, in the form of a block of its own. Packing a large entry takes
// long, so Pack works without the stream and its lock.
type Packed struct {
	fields [][]byte
	buf    []byte
	form   int // offset in buf of the entry's form
	values int // size of the values in a listpack
}

// Pack packs an entry with these fields. It returns nil if the entry is too large. The fields must
// not change until the entry is appended.
func Pack(fields [][]byte) *Packed {
	_, packed, ok := entrySize(fields)
	if !ok {
		return nil
	}
	s := New()
	packed += formSize(fields)
	b := s.newTail(MinID, packed)
	s.reserve(b, packed)
	form, values := s.put(b, MinID, fields, -1, packed)
	return &Packed{fields, b.buf, form, values}
}

// madeFrom reports whether p was made from these fields. It compares the memory of the texts, not
// their contents, which would take long.
func (p *Packed) madeFrom(fields [][]byte) bool {
	if p == nil || len(fields) != len(p.fields) {
		return false
	}
	for i, text := range fields {
		if len(text) != len(p.fields[i]) || unsafe.SliceData(text) != unsafe.SliceData(p.fields[i]) {
			return false
		}
	}
	return true
}

// takePacked starts a block with the entry of p, which takes at most packed bytes and fills the
// block. The first entry of a block is encoded without its id, so any id is possible.
func (s *Stream) takePacked(id ID, p *Packed, packed int) (b *block, form, values int) {
	s.spare[0] = &block{buf: p.buf}
	b = s.newTail(id, packed)
	b.buf, b.form, b.count = p.buf, uint32(p.form), 1
	s.forms.add(p.form, p.fields)
	s.packed += int64(len(p.buf))
	return b, p.form, p.values
}
