package bitmap

import (
	"math"

	"github.com/streamd/streamd/resp"
)

// MostBytes is the maximum length of a bit string, 512 MiB.
const MostBytes = 512 << 20

// Errors for invalid arguments.
const (
	errType     resp.Error = "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is."
	errPlace    resp.Error = "ERR bit offset is not an integer or out of range"
	errOverflow resp.Error = "ERR Invalid OVERFLOW type specified"
)

// Field is one BITFIELD operation on the integer at a bit offset.
type Field struct {
	Type     Integer
	At       int64
	Writes   bool
	Adds     bool  // INCRBY
	N        int64 // value or increment
	Overflow Overflow
}

// Fields reads the arguments of BITFIELD.
type Fields struct {
	words    [][]byte
	overflow Overflow
}

// ReadFields returns a reader of BITFIELD's operations. words are the arguments after the key.
func ReadFields(words [][]byte) Fields { return Fields{words: words} }

// Next returns the next operation. ok is false if no operation is left or if there is an error.
func (f *Fields) Next() (field Field, ok bool, err error) {
	for f.option("OVERFLOW", 1) {
		if err := f.setOverflow(); err != nil {
			return field, false, err
		}
	}
	switch {
	case len(f.words) == 0:
		return field, false, nil
	case f.option("GET", 2):
	case f.option("SET", 3):
		field.Writes = true
	case f.option("INCRBY", 3):
		field.Writes, field.Adds = true, true
	default:
		return field, false, resp.ErrSyntax
	}
	if field.Type, ok = ParseInteger(f.words[0]); !ok {
		return field, false, errType
	}
	if field.At, err = parsePlace(f.words[1], field.Type.Bits); err != nil {
		return field, false, err
	}
	f.words = f.words[2:]
	if !field.Writes {
		return field, true, nil
	}
	if field.N, ok = resp.ParseInt(f.words[0]); !ok {
		return field, false, resp.ErrNotInteger
	}
	if field.End() > 8*MostBytes {
		return field, false, errPlace
	}
	f.words, field.Overflow = f.words[1:], f.overflow
	return field, true, nil
}

// End returns the bit offset just past the integer.
func (f *Field) End() int64 { return f.At + int64(f.Type.Bits) }

// option consumes the next argument if it equals word and at least `others` arguments follow it. It
// reports whether it consumed the argument.
func (f *Fields) option(word string, others int) bool {
	if len(f.words) <= others || !resp.Is(f.words[0], word) {
		return false
	}
	f.words = f.words[1:]
	return true
}

func (f *Fields) setOverflow() error {
	for o, word := range [...]string{Wrap: "WRAP", Saturate: "SAT", Fail: "FAIL"} {
		if resp.Is(f.words[0], word) {
			f.words, f.overflow = f.words[1:], Overflow(o)
			return nil
		}
	}
	return errOverflow
}

// ParseInteger reads a type such as i16 or u8.
func ParseInteger(text []byte) (t Integer, ok bool) {
	if len(text) == 0 || text[0] != 'i' && text[0] != 'u' {
		return t, false
	}
	n, ok := resp.ParseInt(text[1:])
	t.Signed = text[0] == 'i'
	if !ok || n < 1 || n > 64 || n == 64 && !t.Signed {
		return t, false
	}
	t.Bits = int(n)
	return t, true
}

// ParsePlace parses a bit offset.
func ParsePlace(text []byte) (int64, error) { return parsePlace(text, 0) }

// parsePlace parses a bit offset. If size is not 0, it also accepts "#n", which means n*size bits.
func parsePlace(text []byte, size int) (int64, error) {
	unit := int64(1)
	if size > 0 && len(text) > 0 && text[0] == '#' {
		text, unit = text[1:], int64(size)
	}
	n, ok := resp.ParseInt(text)
	if !ok || n < 0 || n > math.MaxInt64/unit || n*unit >= 8*MostBytes {
		return 0, errPlace
	}
	return n * unit, nil
}
