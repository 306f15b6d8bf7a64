package bitmap

import (
	"encoding/binary"

	"github.com/streamd/streamd/pages"
)

// Operation is a BITOP operation, which combines several bit strings into one. Its numeric values
// are stored in the log.
type Operation int64

// Operations, each with the condition for a 1 bit in the result. "a" is the first string, and "the
// rest" are all other strings.
const (
	And   Operation = iota // in all strings
	Or                     // in any string
	Xor                    // in an odd number of strings
	Not                    // not in a, which is the only string
	Diff                   // in a, and in none of the rest
	Diff1                  // not in a, but in any of the rest
	AndOr                  // in a, and in any of the rest
	One                    // in exactly one string

	lastOperation = One
)

// names holds the BITOP keyword of each operation.
var names = [lastOperation + 1]string{"AND", "OR", "XOR", "NOT", "DIFF", "DIFF1", "ANDOR", "ONE"}

// Known reports whether there is such an operation.
func (o Operation) Known() bool { return o >= 0 && o <= lastOperation }

// String returns the operation's BITOP keyword.
func (o Operation) String() string { return names[o] }

// Operations returns all operations.
func Operations() (all [lastOperation + 1]Operation) {
	for i := range all {
		all[i] = Operation(i)
	}
	return all
}

// Takes reports whether the operation accepts this number of input strings.
func (o Operation) Takes(strings int) bool {
	switch o {
	case Not:
		return strings == 1
	case Diff, Diff1, AndOr:
		return strings >= 2
	}
	return strings >= 1
}

// piece is how many bytes Combine processes at a time across all strings, so that the partial
// result stays in the CPU cache.
const piece = 8 << 10

// Combine applies an operation to strings. The result is as long as the longest string.
func Combine(o Operation, strings [][]byte) []byte {
	size := 0
	for _, s := range strings {
		size = max(size, len(s))
	}
	result, twice := pages.NewBuffer(size)[:size], []byte(nil)
	if o == One {
		twice = make([]byte, min(size, piece))
	}
	for at := 0; at < size; at += piece {
		end := min(at+piece, size)
		combine(o, result[at:end], strings, at, twice)
	}
	return result
}

// combine fills result with the combined bytes of the strings, starting at byte offset `at`. result
// must be zeroed. For the operation One, the buffer `twice` must be as long as result.
func combine(o Operation, result []byte, strings [][]byte, at int, twice []byte) {
	part := func(s []byte) []byte { return s[min(at, len(s)):min(at+len(result), len(s))] }
	first, rest := part(strings[0]), strings[1:]
	switch o {
	case Diff, Diff1, AndOr: // the other strings are ORed first
	default:
		copy(result, first)
	}
	clear(twice)
	for _, s := range rest {
		switch s := part(s); o {
		case And:
			and(result, s)
		case Xor:
			xor(result, s)
		case One:
			addOnce(result, twice, s)
		default:
			or(result, s)
		}
	}
	switch o {
	case Not:
		invert(result)
	case Diff:
		invert(result)
		and(result, first)
	case Diff1:
		andNot(result, first)
	case AndOr:
		and(result, first)
	case One:
		andNot(result, twice[:len(result)])
	}
}

// The functions below combine b into a, in place. A shorter b counts as padded with zeros.

func and(a, b []byte) {
	clear(a[len(b):])
	for a = a[:len(b)]; len(a) >= 8 && len(b) >= 8; a, b = a[8:], b[8:] {
		binary.LittleEndian.PutUint64(a, binary.LittleEndian.Uint64(a)&binary.LittleEndian.Uint64(b))
	}
	for i := range a {
		a[i] &= b[i]
	}
}

func or(a, b []byte) {
	for a = a[:len(b)]; len(a) >= 8 && len(b) >= 8; a, b = a[8:], b[8:] {
		binary.LittleEndian.PutUint64(a, binary.LittleEndian.Uint64(a)|binary.LittleEndian.Uint64(b))
	}
	for i := range a {
		a[i] |= b[i]
	}
}

func xor(a, b []byte) {
	for a = a[:len(b)]; len(a) >= 8 && len(b) >= 8; a, b = a[8:], b[8:] {
		binary.LittleEndian.PutUint64(a, binary.LittleEndian.Uint64(a)^binary.LittleEndian.Uint64(b))
	}
	for i := range a {
		a[i] ^= b[i]
	}
}

func andNot(a, b []byte) {
	for a = a[:len(b)]; len(a) >= 8 && len(b) >= 8; a, b = a[8:], b[8:] {
		binary.LittleEndian.PutUint64(a, binary.LittleEndian.Uint64(a)&^binary.LittleEndian.Uint64(b))
	}
	for i := range a {
		a[i] &^= b[i]
	}
}

func invert(a []byte) {
	for ; len(a) >= 8; a = a[8:] {
		binary.LittleEndian.PutUint64(a, ^binary.LittleEndian.Uint64(a))
	}
	for i := range a {
		a[i] = ^a[i]
	}
}

// addOnce merges the string b into a and `twice`. Afterwards a has the bits that are set in any
// string so far, and `twice` has the bits that are set in more than one.
func addOnce(a, twice, b []byte) {
	a, twice = a[:len(b)], twice[:len(b)]
	for ; len(a) >= 8 && len(b) >= 8 && len(twice) >= 8; a, twice, b = a[8:], twice[8:], b[8:] {
		have, more := binary.LittleEndian.Uint64(a), binary.LittleEndian.Uint64(b)
		binary.LittleEndian.PutUint64(twice, binary.LittleEndian.Uint64(twice)|have&more)
		binary.LittleEndian.PutUint64(a, have|more)
	}
	for i, more := range b {
		twice[i] |= a[i] & more
		a[i] |= more
	}
}
