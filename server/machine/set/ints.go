package set

import (
	"encoding/binary"
)

// ints are integers in ascending order. All have the same size of 2, 4 or 8 bytes: the size that
// the widest integer so far has needed.
type ints struct {
	b    []byte
	size int
}

// sizeOf returns how many bytes n needs.
func sizeOf(n int64) int {
	switch {
	case n == int64(int16(n)):
		return 2
	case n == int64(int32(n)):
		return 4
	}
	return 8
}

func (s ints) len() int { return len(s.b) / s.size }

func (s ints) at(i int) int64 {
	switch b := s.b[i*s.size:]; s.size {
	case 2:
		return int64(int16(binary.LittleEndian.Uint16(b)))
	case 4:
		return int64(int32(binary.LittleEndian.Uint32(b)))
	default:
		return int64(binary.LittleEndian.Uint64(b))
	}
}

// find returns the index of n, or the index at which it would be inserted.
func (s ints) find(n int64) (at int, found bool) {
	from, to := 0, s.len()
	for from < to {
		middle := int(uint(from+to) / 2)
		if s.at(middle) < n {
			from = middle + 1
		} else {
			to = middle
		}
	}
	return from, from < s.len() && s.at(from) == n
}

// appendInt appends n in size bytes. n must fit.
func appendInt(b []byte, size int, n int64) []byte {
	switch size {
	case 2:
		return binary.LittleEndian.AppendUint16(b, uint16(n))
	case 4:
		return binary.LittleEndian.AppendUint32(b, uint32(n))
	}
	return binary.LittleEndian.AppendUint64(b, uint64(n))
}

// insert puts n at the index that find has returned.
func (s ints) insert(at int, n int64) ints {
	if size := sizeOf(n); size > s.size {
		s = s.widened(size)
	}
	old, from := len(s.b), at*s.size
	if old+s.size > cap(s.b) {
		s.b = append(make([]byte, 0, old+s.size+old/8+8), s.b...)
	}
	s.b = s.b[:old+s.size]
	copy(s.b[from+s.size:], s.b[from:old])
	appendInt(s.b[:from], s.size, n)
	return s
}

func (s ints) widened(size int) ints {
	wide := ints{make([]byte, 0, (s.len()+1)*size), size}
	for i := range s.len() {
		wide.b = appendInt(wide.b, size, s.at(i))
	}
	return wide
}

// intsOf packs numbers. They must be in ascending order.
func intsOf(numbers []int64) ints {
	s := ints{size: 2}
	if len(numbers) > 0 {
		s.size = max(sizeOf(numbers[0]), sizeOf(numbers[len(numbers)-1]))
	}
	s.b = make([]byte, 0, len(numbers)*s.size)
	for _, n := range numbers {
		s.b = appendInt(s.b, s.size, n)
	}
	return s
}

func (s ints) remove(at int) ints {
	s.b = append(s.b[:at*s.size], s.b[(at+1)*s.size:]...)
	return s
}

// digits returns the length of n as text.
func digits(n int64) int {
	size, rest := 1, uint64(n)
	if n < 0 {
		size, rest = 2, -uint64(n)
	}
	for ; rest >= 10; rest /= 10 {
		size++
	}
	return size
}

// longest returns the length of the longest integer as text.
func (s ints) longest() int {
	if s.len() == 0 {
		return 0
	}
	return max(digits(s.at(0)), digits(s.at(s.len()-1)))
}
