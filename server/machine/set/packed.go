package set

import (
	"encoding/binary"

	"github.com/streamd/streamd/server/machine/packed"
)

// The form of a small set in a packedKey: size of an integer u8, 0 for texts | number of members
// uvarint, only for texts | members.

// PackedBytes returns the length of that form. It returns 0 for a set with the form for many or
// with deadlines, which cannot be packed.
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
