package list

import (
	"encoding/binary"

	"github.com/streamd/streamd/server/machine/packed"
)

// A short list in a packedKey:
//
//	head uvarint | size of the elements in a listpack uvarint | elements
//
// head is the number of elements shifted left by one. Its lowest bit is set for a quicklist.

func (l *List) packedHead() uint64 {
	head := uint64(l.tail.n) << 1
	if l.quick {
		head |= 1
	}
	return head
}

// PackedBytes returns the length of l in a packedKey. It returns 0 if l cannot be packed because it
// has more than one node.
func (l *List) PackedBytes() int {
	if !l.alone() {
		return 0
	}
	return packed.UvarintSize(l.packedHead()) + packed.UvarintSize(uint64(l.tail.redis)) + l.tail.size()
}

// AppendPacked appends a list for which PackedBytes is not 0.
func (l *List) AppendPacked(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, l.packedHead())
	dst = binary.AppendUvarint(dst, uint64(l.tail.redis))
	return append(dst, l.tail.b[l.tail.from:]...)
}

// Unpack returns the list that AppendPacked wrote. It reads b, but never writes to it.
func Unpack(b []byte) *List {
	head, size := binary.Uvarint(b)
	redis, more := binary.Uvarint(b[size:])
	return &List{tail: node{b: b[size+more:], n: uint32(head >> 1), redis: uint32(redis)}, epoch: 1, quick: head&1 != 0}
}
