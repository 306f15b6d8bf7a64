package zset

import (
	"encoding/binary"

	"github.com/streamd/streamd/server/machine/packed"
)

// A set in a packedKey: head uvarint | members. head is the number of members shifted left by one.
// Its lowest bit is set for a skiplist.

func (t *T) packedHead() uint64 {
	head := uint64(t.n) << 1
	if t.many {
		head |= 1
	}
	return head
}

// PackedBytes returns the length of t in a packedKey. It returns 0 if t cannot be packed because it
// has the large form.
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
