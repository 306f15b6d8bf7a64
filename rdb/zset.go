package rdb

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"

	"github.com/streamd/streamd/resp"
)

// Types of sorted sets, with the releases of Redis that write them.
const (
	typeZSet         = 3  // members, each with its score in decimal
	typeZSetBinary   = 5  // 4.0: the scores as float64
	typeZSetZiplist  = 12 // before 7.0, for few members: members and scores in one text
	typeZSetListpack = 17 // 7.0
)

// A decimal score is preceded by its length. These special lengths stand for NaN and the
// infinities, and no digits follow them.
const (
	decimalNaN = 253 + iota
	decimalInf
	decimalNegInf
)

// AppendSortedSet appends the payload of a sorted set with n members. Redis reads it fastest if the
// highest score comes first.
func AppendSortedSet(dst []byte, n int, members iter.Seq2[[]byte, float64]) []byte {
	from := len(dst)
	dst = appendLength(append(dst, typeZSetBinary), uint64(n))
	for text, score := range members {
		dst = binary.LittleEndian.AppendUint64(appendText(dst, text), math.Float64bits(score))
		if tooLong(dst, from) {
			return dst
		}
	}
	return seal(dst, from, version50)
}

// sortedSet reads a sorted set of any type. It refuses an empty one, duplicate members, and NaN as
// a score.
func (r *reader) sortedSet(kind byte, v *Value) {
	v.Type = SortedSet
	switch kind {
	case typeZSet, typeZSetBinary:
		for n := r.count(2); n > 0 && !r.bad; n-- {
			v.Texts = append(v.Texts, r.text())
			if kind == typeZSet {
				v.Scores = append(v.Scores, r.decimal())
			} else if b := r.take(8); b != nil {
				v.Scores = append(v.Scores, math.Float64frombits(binary.LittleEndian.Uint64(b)))
			}
		}
	case typeZSetZiplist:
		pairs, ok := unzip(r.text())
		if !ok {
			r.fail()
		}
		r.pairs(pairs, v)
	case typeZSetListpack:
		r.pairs(r.pack(), v)
	}
	if len(v.Texts) == 0 || !distinct(v.Texts, 1) || slices.ContainsFunc(v.Scores, math.IsNaN) {
		r.fail()
	}
}

// pairs separates members and scores. The list of members reuses the memory of texts.
func (r *reader) pairs(texts [][]byte, v *Value) {
	if len(texts)%2 != 0 {
		r.fail()
		return
	}
	for v.Texts = texts[:0]; len(texts) > 0; texts = texts[2:] {
		score, ok := resp.ParseDouble(texts[1])
		if !ok {
			r.fail()
			return
		}
		v.Texts, v.Scores = append(v.Texts, texts[0]), append(v.Scores, score)
	}
}

func (r *reader) decimal() float64 {
	switch n := r.byte(); n {
	case decimalNaN:
		r.fail()
		return 0
	case decimalInf:
		return math.Inf(1)
	case decimalNegInf:
		return math.Inf(-1)
	default:
		f, ok := resp.ParseDouble(r.take(uint64(n)))
		if !ok {
			r.fail()
		}
		return f
	}
}
