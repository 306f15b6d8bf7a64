package rdb

import "encoding/binary"

// Types of hashes, with the releases of Redis that write them.
const (
	typeHash             = 4  // fields and values as texts
	typeHashZipmap       = 9  // before 2.6, for short hashes
	typeHashZiplist      = 13 // before 7.0
	typeHashListpack     = 16 // 7.0
	typeHashTimedEarly   = 22 // unreleased 7.4: deadline, field and value
	typeHashPackTimedOld = 23 // unreleased 7.4, in a listpack: field, value and deadline
	typeHashTimed        = 24 // 7.4: the earliest deadline first; the others are relative to it
	typeHashPackTimed    = 25 // 7.4: the earliest deadline, then a listpack
	typeHashNamesPack    = 29 // 8.10: shared names of fields, then a listpack: a number, the values
	typeHashNames        = 31 // 8.10: the names, then the values
	typeHashValkey       = 22 // Valkey 9: field, value and deadline, -1 for none

	asValkey = 0xff // stands for typeHashValkey, whose number Redis uses for another type
)

const version74 = 12

// AppendHash appends the payload of a hash with n fields, which next returns one after the other.
// soonestMS is their earliest deadline, or 0 if there are none. In that case the payload has the
// form that all releases read.
func AppendHash(dst []byte, n int, soonestMS int64, next func() (field, value []byte, deadlineMS int64)) []byte {
	from, version := len(dst), uint16(version50)
	if soonestMS != 0 {
		dst, version = appendMS(append(dst, typeHashTimed), soonestMS), version74
	} else {
		dst = append(dst, typeHash)
	}
	dst = appendLength(dst, uint64(n))
	for range n {
		field, value, ms := next()
		if soonestMS != 0 {
			dst = appendDeadline(dst, ms, soonestMS)
		}
		dst = appendText(appendText(dst, field), value)
		if tooLong(dst, from) {
			return dst
		}
	}
	return seal(dst, from, version)
}

// hash reads a hash of any type. It refuses an empty one, and duplicate fields.
func (r *reader) hash(kind byte, v *Value) {
	v.Type = Hash
	switch kind {
	case typeHash:
		for n := r.count(2); n > 0 && !r.bad; n-- {
			v.Texts = append(v.Texts, r.text(), r.text())
		}
	case typeHashZipmap:
		v.Texts = r.zipmap()
	case typeHashZiplist:
		var ok bool
		if v.Texts, ok = unzip(r.text()); !ok {
			r.fail()
		}
	case typeHashListpack:
		v.Texts = r.pack()
	case typeHashTimedEarly, typeHashTimed:
		r.timedHash(v, kind)
	case typeHashPackTimedOld, typeHashPackTimed:
		r.timedPack(v, kind)
	case typeHashNamesPack, typeHashNames:
		r.namedHash(v, kind)
	case asValkey:
		for n := r.count(2 + 8); n > 0 && !r.bad; n-- {
			v.Texts = append(v.Texts, r.text(), r.text())
			v.DeadlinesMS = append(v.DeadlinesMS, max(r.ms(), 0))
		}
	}
	if len(v.Texts) == 0 || len(v.Texts)%2 != 0 || !v.soundHash() {
		r.fail()
	}
}

func (r *reader) timedHash(v *Value, kind byte) {
	soonest := int64(1)
	if kind == typeHashTimed {
		soonest = r.ms()
	}
	for n := r.count(3); n > 0 && !r.bad; n-- {
		v.DeadlinesMS = append(v.DeadlinesMS, r.deadline(soonest))
		v.Texts = append(v.Texts, r.text(), r.text())
	}
}

// namedHash reads a hash whose field names come before its values: in a listpack after the byte 0,
// or one by one after the byte 1.
func (r *reader) namedHash(v *Value, kind byte) {
	var names [][]byte
	switch r.length() {
	case 0:
		names = r.pack()
	case 1:
		for n := r.count(1); n > 0 && !r.bad; n-- {
			names = append(names, r.text())
		}
	default:
		r.fail()
	}
	var values [][]byte
	if kind == typeHashNamesPack {
		if values = r.pack(); len(values) > 0 {
			values = values[1:] // skip the id that the name list had on the source server
		}
	} else {
		for range names {
			values = append(values, r.text())
		}
	}
	if len(values) != len(names) {
		r.fail()
		return
	}
	for i, name := range names {
		v.Texts = append(v.Texts, name, values[i])
	}
}

// pack reads the elements of a listpack.
func (r *reader) pack() [][]byte { return r.appendPack(r.emptyList(), r.text()) }

func (r *reader) timedPack(v *Value, kind byte) {
	if kind == typeHashPackTimed {
		r.ms()
	}
	u := r.unpack(r.text())
	for !u.bad && len(u.b) > 0 {
		v.Texts = append(v.Texts, u.text(), u.text())
		v.DeadlinesMS = append(v.DeadlinesMS, u.number())
	}
	r.bad = r.bad || u.bad
	r.short = r.short || u.short
}

// soundHash reports whether each field occurs once, with a valid deadline.
func (v *Value) soundHash() bool { return distinct(v.Texts, 2) && v.soundDeadlines() }

// A length in a zipmap has one byte, or zipmapLong and four more bytes.
const (
	zipmapLong = 0xfe
	zipmapEnd  = 0xff
)

// zipmap reads a list of lengths and texts: field, value, … After the length of each value comes a
// byte with the number of unused bytes after the value. The first byte of the zipmap is the number
// of pairs, unless that is too large.
func (r *reader) zipmap() (pairs [][]byte) {
	b := r.text()
	if len(b) < 2 || b[len(b)-1] != zipmapEnd {
		r.fail()
		return nil
	}
	m := reader{b: b[1 : len(b)-1]}
	length := func() uint64 {
		n := m.byte()
		switch n {
		case zipmapLong:
			if b := m.take(4); b != nil {
				return uint64(binary.LittleEndian.Uint32(b))
			}
		case zipmapEnd:
			m.fail()
		}
		return uint64(n)
	}
	for len(m.b) > 0 {
		field := m.take(length())
		n := length()
		unused := m.byte()
		pairs = append(pairs, field, m.take(n))
		m.take(uint64(unused))
	}
	r.bad = r.bad || m.bad
	return pairs
}
