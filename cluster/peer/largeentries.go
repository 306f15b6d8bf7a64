package peer

import (
	"encoding/binary"
	"hash/crc32"
	"iter"
)

// An entry can have 32 MiB. A leader sends it without a copy, which it would need for each
// follower. A follower makes room before it receives one.

// borrowed is the data of a large entry, which Raft never changes. It belongs at an offset of a send
// buffer.
type borrowed struct {
	offset int
	data   []byte
}

func borrowedBytes(texts []borrowed) (n int) {
	for _, text := range texts {
		n += len(text.data)
	}
	return n
}

// interleave yields b from start on, with the texts in their places.
func interleave(b []byte, start int, texts []borrowed) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, text := range texts {
			if !yield(b[start:text.offset]) || !yield(text.data) {
				return
			}
			start = text.offset
		}
		yield(b[start:])
	}
}

// endBorrowingFrame is endFrame for a frame that has texts.
func endBorrowingFrame(b []byte, start int, texts []borrowed) {
	var size, sum uint32
	for piece := range interleave(b, start+wireCovered, texts) {
		size += uint32(len(piece))
		sum = crc32.Update(sum, wireTable, piece)
	}
	binary.LittleEndian.PutUint32(b[start:], size)
	binary.LittleEndian.PutUint32(b[start+4:], sum)
}

// makeRoom tells the follower of a large request before the request takes any memory.
func (c *inConn) makeRoom(h wireHead, size int) {
	t := c.net.Transport(h.group)
	if t == nil || h.kind != RPCAppendEntries || c.member() != nil {
		return
	}
	if f := t.follower.Load(); f != nil {
		if memory, ok := (*f).(interface{ MakeRoom(bytes int) }); ok {
			memory.MakeRoom(size + size/wireGrowth)
		}
	}
}
