package library

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
)

// The encoding of a Set (docs/internals/format/state.md). Numbers are uvarints, and each text
// follows its length.
//
//	revision | number of libraries
//	per library:   name | code | number of functions
//	per function:  name | flags | [description]

// described is set in the encoded flags of a function that has a description.
const described = 1 << 6

// ErrDamaged is the error for bytes that are no encoding of a Set.
var ErrDamaged = errors.New("the libraries of functions are damaged")

// SizeBytes returns an upper bound for the size of the library's encoding.
func (l *Library) SizeBytes() int {
	const numbers = 12
	size := numbers + len(l.Name) + len(l.Code)
	for _, f := range l.Functions {
		size += numbers + len(f.Name) + len(f.Description)
	}
	return size
}

// Append appends the encoding of s.
func (s Set) Append(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, s.Revision), uint64(len(s.all)))
	for _, l := range s.all {
		b = binary.AppendUvarint(appendText(appendText(b, l.Name), l.Code), uint64(len(l.Functions)))
		for _, f := range l.Functions {
			b = appendText(b, f.Name)
			if f.Described {
				b = appendText(append(b, byte(f.Flags)|described), f.Description)
			} else {
				b = append(b, byte(f.Flags))
			}
		}
	}
	return b
}

func appendText(b []byte, text string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// Read decodes the result of Append. The Set shares no memory with b.
func Read(b []byte) (Set, error) {
	r := reader{b: b}
	revision := r.number()
	var all []*Library
	for n := r.number(); n > 0 && !r.bad; n-- {
		l := &Library{Name: r.name(), Code: r.text()}
		for n := r.number(); n > 0 && !r.bad; n-- {
			l.Functions = append(l.Functions, r.function())
		}
		all = append(all, l)
	}
	s, err := NewSet(all...)
	if err != nil || r.bad || len(r.b) > 0 {
		return Set{}, ErrDamaged
	}
	s.Revision = revision
	return s, nil
}

// reader takes values from the front of b. bad is true once a value was malformed.
type reader struct {
	b   []byte
	bad bool
}

func (r *reader) number() uint64 {
	n, size := binary.Uvarint(r.b)
	r.b, r.bad = r.b[max(size, 0):], r.bad || size <= 0
	return n
}

func (r *reader) text() (text string) {
	n := r.number()
	r.bad = r.bad || n > uint64(len(r.b))
	if !r.bad {
		text, r.b = string(r.b[:n]), r.b[n:]
	}
	return text
}

func (r *reader) name() string {
	name := r.text()
	r.bad = r.bad || !ValidName(name)
	return name
}

func (r *reader) function() Function {
	name, flags := r.name(), r.number()
	f := Function{Name: name, Flags: Flags(flags &^ described), Described: flags&described != 0}
	r.bad = r.bad || flags&^described >= 1<<len(FlagNames)
	if f.Described {
		f.Description = r.text()
	}
	return f
}

// MarshalText implements encoding.TextMarshaler. The text is the encoding in base64, because code
// need not be UTF-8.
func (s Set) MarshalText() ([]byte, error) {
	return base64.StdEncoding.AppendEncode(nil, s.Append(nil)), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Set) UnmarshalText(text []byte) error {
	b, err := base64.StdEncoding.AppendDecode(nil, text)
	if err == nil {
		*s, err = Read(b)
	}
	return err
}
