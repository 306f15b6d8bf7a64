package fieldmap

import (
	"encoding/binary"

	"github.com/streamd/streamd/server/machine/packed"
)

// The form of a hash in a packedKey: number of elements uvarint | elements.

// PackedBytes returns the length of t in a packedKey. It returns 0 if t cannot be packed because it
// is large or has deadlines.
func (t *T) PackedBytes() int {
	if t.large != nil || t.timed {
		return 0
	}
	return packed.UvarintSize(uint64(t.n)) + len(t.small)
}

// AppendPacked appends a hash for which PackedBytes is not 0.
func (t *T) AppendPacked(dst []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(t.n)), t.small...)
}

// Unpack returns the hash that AppendPacked wrote. It reads b, but never writes to it.
func Unpack(b []byte) *T {
	n, size := binary.Uvarint(b)
	return &T{small: b[size:], n: uint32(n), shared: true}
}
