package stream

import (
	"encoding/binary"
	"math"

	"github.com/zeebo/xxh3"
)

// Name is the hash of an entry's name, of 128 bits. Hashes are in snapshots, so NameOf must never
// change.
type Name ID

// NameOf returns the Name for a text.
func NameOf(text []byte) Name {
	sum := xxh3.Hash128(text)
	return Name{sum.Hi, sum.Lo}
}

// Holder is the entry that owns a name.
type Holder struct {
	ID      ID
	SinceMS int64 // see Terms
	Delayed bool
}

// Widths of values in the tables of names.
const (
	holderBytes   = 16 + timeBytes + 1
	halfHashBytes = 8
)

func putHolder(value []byte, h Holder) {
	binary.LittleEndian.PutUint64(value, h.ID.MS)
	binary.LittleEndian.PutUint64(value[8:], h.ID.Seq)
	putTime(value[16:], h.SinceMS)
	value[holderBytes-1] = 0
	if h.Delayed {
		value[holderBytes-1] = 1
	}
}

func holderIn(value []byte) Holder {
	return Holder{
		ID{binary.LittleEndian.Uint64(value), binary.LittleEndian.Uint64(value[8:])},
		timeIn(value[16:]),
		value[holderBytes-1] != 0,
	}
}

// byID returns the table that has the names of delayed entries, or of the others.
func (x *terms) byID(delayed bool) *table {
	if delayed {
		return &x.delayedNames
	}
	return &x.named
}

// Holder returns the entry that owns a name. It caches the name's position for a following
// SetTerms, so two goroutines must not call it on one image.
func (s *Stream) Holder(name Name) (h Holder, ok bool) {
	x := s.terms()
	if x == nil || x.names.n == 0 {
		return h, false
	}
	p, i, found := x.names.locate(ID(name))
	if !found {
		return h, false
	}
	h = holderIn(x.names.value(p, i))
	return h, h.Delayed || x.freeTo.Less(h.ID)
}

// assignName gives a name to an entry.
func (x *terms) assignName(name Name, h Holder) {
	if !h.Delayed && !x.freeTo.Less(h.ID) { // after XSETID
		x.sweep(math.MaxInt64)
	}
	before := x.names.n
	value, _ := x.names.put(ID(name))
	if x.names.n == before {
		old := holderIn(value)
		x.byID(old.Delayed).remove(old.ID, nil)
		if !old.Delayed {
			x.nameless = old.ID
		}
	}
	if x.nameless == h.ID {
		x.nameless = ID{}
	}
	putHolder(value, h)
	value, _ = x.byID(h.Delayed).put(h.ID)
	binary.LittleEndian.PutUint64(value, name.MS)
}

// free takes the name from an entry. It returns the zero Name if the entry has none.
func (x *terms) free(id ID, delayed bool) (name Name, sinceMS int64) {
	var half [halfHashBytes]byte
	if !x.byID(delayed).remove(id, half[:]) {
		return name, 0
	}
	from := ID{MS: binary.LittleEndian.Uint64(half[:])}
	x.names.each(from, func(hash ID, value []byte) bool {
		if h := holderIn(value); h.ID == id && h.Delayed == delayed {
			name, sinceMS = Name(hash), h.SinceMS
			return false
		}
		return hash.MS == from.MS
	})
	x.names.remove(ID(name), nil)
	return name, sinceMS
}

// HasNames reports whether an entry in the stream may have a name. Delayed entries do not count.
func (s *Stream) HasNames() bool { return s.terms() != nil && s.ext.terms.named.n > 0 }

// FreeName takes the name from the entry id of the stream, if it has one.
func (s *Stream) FreeName(id ID) {
	if s.HasNames() {
		s.ext.terms.free(id, false)
	}
}

// sweptAtOnce is how many names FreeNamesUpTo removes from the tables itself.
const sweptAtOnce = 256

// FreeNamesUpTo takes the names from the entries of the stream up to an id, and reports whether
// there were any. If there are very many, it leaves a part of the work to SweepNames.
func (s *Stream) FreeNamesUpTo(id ID) bool {
	if !s.HasNamesUpTo(id) {
		return false
	}
	x := s.ext.terms
	x.freeTo = id
	if s.lastID.Less(id) {
		x.freeTo = s.lastID
	}
	x.sweep(sweptAtOnce)
	return true
}

// HasNamesUpTo reports whether FreeNamesUpTo would change anything.
func (s *Stream) HasNamesUpTo(id ID) bool {
	if !s.HasNames() {
		return false
	}
	x := s.ext.terms
	if s.lastID.Less(id) {
		id = s.lastID
	}
	first, _ := x.named.first()
	return !id.Less(first) && x.freeTo.Less(id)
}

// SweepsNames reports whether SweepNames has something to do.
func (s *Stream) SweepsNames() bool { return s.terms() != nil && !s.ext.terms.freeTo.IsZero() }

// SweepNames frees the memory of at most `limit` unused names. It returns the number of steps that
// it took, which is 0 if nothing has changed.
func (s *Stream) SweepNames(limit int64) int64 {
	if !s.SweepsNames() || limit <= 0 {
		return 0
	}
	return max(s.ext.terms.sweep(limit), 1)
}

func (x *terms) sweep(limit int64) (n int64) {
	for ; ; n++ {
		first, ok := x.named.first()
		if !ok || x.freeTo.Less(first) {
			x.freeTo = ID{}
			return n
		}
		if n == limit {
			return n
		}
		x.free(first, false)
	}
}
