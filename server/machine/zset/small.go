package zset

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/streamd/streamd/server/machine/packed"
)

// An element of the small form is a score and a member. Most scores are small integers, which take
// only as many bytes as they need.
//
//	size u8, at most 7 | the score as an integer of that size
//	8 u8 | the bits of the float64
const scoreBytes = 8

// memberAt returns where the member begins in an element.
func memberAt(text []byte) int { return 1 + int(text[0]) }

func smallScore(text []byte) float64 {
	size := int(text[0])
	if size == scoreBytes {
		return math.Float64frombits(binary.LittleEndian.Uint64(text[1:]))
	}
	whole := int64(0)
	for i := size; i > 0; i-- {
		whole = whole<<8 | int64(text[i])
	}
	unused := 64 - 8*size
	return float64(whole << unused >> unused)
}

func smallPair(text []byte) (score float64, member []byte) {
	return smallScore(text), text[memberAt(text):]
}

func appendSmall(b []byte, score float64, member []byte) []byte {
	var buf [bufBytes]byte
	return packed.Append(b, smallText(buf[:0], score, member))
}

// bufBytes is enough for most elements, so that they can be built on the stack.
const bufBytes = 128

// smallText appends an element to text, which must be empty.
func smallText(text []byte, score float64, member []byte) []byte {
	text = append(text, 0)
	if whole := int64(score); score >= -1<<52 && score <= 1<<52 && float64(whole) == score && (whole != 0 || !math.Signbit(score)) {
		for n := whole; len(text) == 1 || n != int64(int8(text[len(text)-1]))>>7; n >>= 8 {
			text = append(text, byte(n))
		}
	} else {
		text = binary.LittleEndian.AppendUint64(text, math.Float64bits(score))
	}
	text[0] = byte(len(text) - 1)
	return append(text, member...)
}

func (t *T) fitsSmall(member []byte) bool {
	return t.n < maxSmall && len(t.small)+packed.Size(1+scoreBytes+len(member)) <= maxSmallBytes
}

func (t *T) findSmall(member []byte) Place {
	for at := 0; at < len(t.small); {
		text, next := packed.Next(t.small, at)
		if from := memberAt(text); len(text) == from+len(member) && string(text[from:]) == string(member) {
			return Place{Found: true, Score: smallScore(text), at: at}
		}
		at = next
	}
	return Place{}
}

// own copies t.small if it is shared, so that it can be changed.
func (t *T) own() {
	if t.shared {
		t.small, t.shared = slices.Clone(t.small), false
	}
}

func (t *T) setSmall(p Place, member []byte, score float64) {
	if p.Found {
		t.deleteSmall(p.at)
	}
	t.own()
	at := 0
	for at < len(t.small) {
		text, next := packed.Next(t.small, at)
		if s, m := smallPair(text); s > score || s == score && bytes.Compare(m, member) > 0 {
			break
		}
		at = next
	}
	var buf [bufBytes]byte
	t.small = packed.Insert(t.small, at, smallText(buf[:0], score, member))
}

func (t *T) deleteSmall(at int) {
	t.own()
	_, next := packed.Next(t.small, at)
	t.small = packed.Delete(t.small, at, next)
}

func (t *T) deleteSmallRange(from, to int) {
	t.own()
	t.small = packed.Delete(t.small, t.smallAt(from), t.smallAt(to))
}

// smallAt returns the position of the member with the given rank.
func (t *T) smallAt(rank int) int {
	if rank > t.n/2 {
		at := len(t.small)
		for ; rank < t.n; rank++ {
			_, at = packed.Prev(t.small, at)
		}
		return at
	}
	at := 0
	for range rank {
		_, at = packed.Next(t.small, at)
	}
	return at
}

func (t *T) smallRank(at int) (rank int) {
	for i := 0; i < at; rank++ {
		_, i = packed.Next(t.small, i)
	}
	return rank
}

func (t *T) smallBelow(score float64, or bool) (n int) {
	for at := 0; at < len(t.small); n++ {
		text, next := packed.Next(t.small, at)
		if s := smallScore(text); s > score || s == score && !or {
			break
		}
		at = next
	}
	return n
}

func (t *T) smallBefore(member []byte, or bool) (n int) {
	for at := 0; at < len(t.small); n++ {
		text, next := packed.Next(t.small, at)
		if c := bytes.Compare(text[memberAt(text):], member); c > 0 || c == 0 && !or {
			break
		}
		at = next
	}
	return n
}
