package rdb

import (
	"encoding/binary"
	"iter"
	"math"
	"strconv"
)

// Types of sets, with the releases of Redis that write them. This server writes only the first two,
// because all releases since 2.6 read them.
const (
	typeSet         = 2  // members as texts
	typeSetInts     = 11 // 2.6: integers in one text, see intsHead
	typeSetListpack = 20 // 7.2
)

// intsHead is the size of an intset's header. The header has two u32: the size of each integer (2,
// 4 or 8), and the number of integers.
const intsHead = 8

// AppendSet appends the payload of a set with n members.
func AppendSet(dst []byte, n int, members iter.Seq[[]byte]) []byte {
	from := len(dst)
	dst = appendLength(append(dst, typeSet), uint64(n))
	for text := range members {
		dst = appendText(dst, text)
		if tooLong(dst, from) {
			return dst
		}
	}
	return seal(dst, from, version50)
}

// AppendIntegers appends the payload of a set of integers. These are little-endian, in ascending
// order, with size bytes each.
func AppendIntegers(dst []byte, size int, integers []byte) []byte {
	from := len(dst)
	dst = appendLength(append(dst, typeSetInts), uint64(intsHead+len(integers)))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(size))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(integers)/size))
	return seal(append(dst, integers...), from, version50)
}

// members reads the members of a set. It refuses an empty set, and duplicates.
func (r *reader) members(kind byte) (all [][]byte) {
	switch kind {
	case typeSet:
		n := r.count(1)
		for all = make([][]byte, 0, n); n > 0 && !r.bad; n-- {
			all = append(all, r.text())
		}
	case typeSetInts:
		return r.integers()
	case typeSetListpack:
		all = r.pack()
	}
	if len(all) == 0 || !distinct(all, 1) {
		r.fail()
	}
	return all
}

// integers reads a set of integers, and returns them as texts.
func (r *reader) integers() (all [][]byte) {
	b := r.text()
	if len(b) <= intsHead {
		r.fail()
		return nil
	}
	size, n := int(binary.LittleEndian.Uint32(b)), int(binary.LittleEndian.Uint32(b[4:]))
	b = b[intsHead:]
	if size != 2 && size != 4 && size != 8 || len(b) != n*size {
		r.fail()
		return nil
	}
	last := int64(math.MinInt64)
	for ; len(b) > 0; b = b[size:] {
		var whole [8]byte
		copy(whole[8-size:], b[:size])
		number := int64(binary.LittleEndian.Uint64(whole[:])) >> (64 - 8*size)
		if len(all) > 0 && number <= last {
			r.fail()
			return nil
		}
		all, last = append(all, strconv.AppendInt(nil, number, 10)), number
	}
	return all
}
