package zset

import (
	"encoding/binary"

	"github.com/streamd/streamd/server/machine/packed"
)

// The form of a set in a packedKey: number of members and, in the last bit, whether it is a
// skiplist, uvarint | members.

func (t *T) packedHead() uint64 {
	head := uint64(t.n) << 1
	if t.many {
		head |= 1
	}
	return head
}

// PackedBytes returns the length of that form. It returns 0 for a set of the large form, which
// cannot be packed.
func (t *T) PackedBytes() int {
	if t.large != nil {
		return 0
	}
	return packed.UvarintSize(t.packedHead()) + len(t.small)
}

// AppendPacked appends a set for which PackedBytes is not 0.
func (t *T) AppendPacked(dst []byte) []byte {
	return append(binary.AppendUvarint(dst, t.packedHead()), t.small...)
}

// Unpack returns the set that AppendPacked wrote. It reads b, but never writes to it.
func Unpack(b []byte) *T {
	head, size := binary.Uvarint(b)
	return &T{small: b[size:], n: int(head >> 1), many: head&1 != 0, shared: true}
}
