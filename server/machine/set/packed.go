package set

import (
	"encoding/binary"

	"github.com/streamd/streamd/server/machine/packed"
)

// A small set in a packedKey: size u8 | count uvarint | members. For an intset, size is the size of
// one integer and count is omitted. For a set of texts, size is 0.

// PackedBytes returns the length of s in a packedKey. It returns 0 if s cannot be packed because it
// is a tree (formMany) or has deadlines.
func (s *Set) PackedBytes() int {
	if s.deadlines != nil {
		return 0
	}
	switch s.form {
	case formInts:
		return 1 + len(s.small)
	case formFew:
		return 1 + packed.UvarintSize(uint64(s.n)) + len(s.small)
	}
	return 0
}

// AppendPacked appends a set for which PackedBytes is not 0.
func (s *Set) AppendPacked(dst []byte) []byte {
	if s.form == formInts {
		dst = append(dst, s.size)
	} else {
		dst = binary.AppendUvarint(append(dst, 0), uint64(s.n))
	}
	return append(dst, s.small...)
}

// Unpack returns the set that AppendPacked wrote. It reads b, but never writes to it.
func Unpack(b []byte) *Set {
	if b[0] != 0 {
		return &Set{form: formInts, size: b[0], small: b[1:], shared: true}
	}
	n, size := binary.Uvarint(b[1:])
	return &Set{form: formFew, n: uint32(n), small: b[1+size:], shared: true}
}
