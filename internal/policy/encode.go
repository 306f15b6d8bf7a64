package policy

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/field"
)

// ErrUnknownOption is wrapped by errors of ReadValues if a later release has written the options:
// one of them, or its value, is unknown to this release.
var ErrUnknownOption = errors.New("an option that this streamd does not know")

// ErrDamaged is returned by ReadValues for bytes that Append cannot have written.
var ErrDamaged = errors.New("policy: damaged options")

// byName lists the options in the order in which they are encoded. That order does not depend on
// the order of the table.
var byName = func() []Option {
	all := make([]Option, numOptions)
	for i := range all {
		all[i] = Option(i)
	}
	slices.SortFunc(all, func(a, b Option) int { return strings.Compare(table[a].Name, table[b].Name) })
	return all
}()

// Append appends the encoding of v to dst. Equal options have the same encoding.
//
//	number of options | name, value: texts in the order of the names
//
// Numbers are varints, and each text follows its length.
func (v Values) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(v.list)))
	if len(v.list) == 0 {
		return dst
	}
	for _, o := range byName {
		if x, ok := v.value(o); ok {
			dst = appendText(appendText(dst, x.StoredName()), x.Text)
		}
	}
	return dst
}

func appendText(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

// ReadValues decodes the options at the start of src, and returns the rest.
func ReadValues(src []byte) (v Values, rest []byte, err error) {
	n, src, ok := readNumber(src)
	if !ok || n > uint64(len(src)) {
		return Values{}, nil, ErrDamaged
	}
	last := ""
	for range n {
		var name, text string
		if name, src, ok = readText(src); !ok || name <= last || name == last+revisedSuffix {
			return Values{}, nil, ErrDamaged
		}
		if text, src, ok = readText(src); !ok {
			return Values{}, nil, ErrDamaged
		}
		x, err := decodeValue(name, text)
		if err != nil {
			return Values{}, nil, err
		}
		v.list, last = append(v.list, x), name
	}
	slices.SortFunc(v.list, func(a, b Value) int { return cmp.Compare(a.Option, b.Option) })
	return v, src, nil
}

// decodeValue returns the value that was stored with this name and text.
func decodeValue(name, text string) (Value, error) {
	plain, revised := strings.CutSuffix(name, revisedSuffix)
	o, known := Find([]byte(plain))
	if !known || table[o].Name != plain {
		return Value{}, fmt.Errorf("%w: %.64q", ErrUnknownOption, name)
	}
	v := Value{Option: o, Text: text}
	if revised {
		v.Grammar = field.Revised
	}
	switch readable, canonical := v.check(); {
	case !readable:
		return v, fmt.Errorf("%w: %s %.64q", ErrUnknownOption, name, text)
	case !canonical:
		return v, ErrDamaged
	}
	return v, nil
}

// Changed returns v with the changes in pairs applied. pairs alternates names and values, as in an
// op. The value Default removes an option. Changed returns the same errors as ReadValues. An option
// that belongs to none of the given scopes counts as damage.
func (v Values) Changed(pairs [][]byte, of Scope) (Values, error) {
	if len(pairs)%2 != 0 {
		return v, ErrDamaged
	}
	for i := 0; i < len(pairs); i += 2 {
		name, text := string(pairs[i]), string(pairs[i+1])
		back := text == Default
		if o, known := Find(pairs[i]); known && back {
			text = table[o].Default
		}
		x, err := decodeValue(name, text)
		switch {
		case err != nil:
			return v, err
		case x.Option.Scope()&of == 0:
			return v, ErrDamaged
		case back:
			v = v.Without(x.Option)
		default:
			v = v.with(x)
		}
	}
	return v, nil
}

// Append appends the encoding of l to dst.
//
//	revision, number of policies | name, pattern of keys, pattern of groups, 1 if Whole else 0, options; by name
func (l List) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, l.Revision), uint64(len(l.policies)))
	for i := range l.policies {
		p := &l.policies[i]
		dst = appendText(appendText(appendText(dst, p.Name), p.Match), p.Group)
		whole := byte(0)
		if p.Whole {
			whole = 1
		}
		dst = p.Values.Append(append(dst, whole))
	}
	return dst
}

// ReadList decodes the policies at the start of src, and returns the rest. It returns the same
// errors as ReadValues.
func ReadList(src []byte) (l List, rest []byte, err error) {
	revision, src, ok := readNumber(src)
	if !ok {
		return List{}, nil, ErrDamaged
	}
	n, src, ok := readNumber(src)
	if !ok || n > uint64(len(src)) {
		return List{}, nil, ErrDamaged
	}
	var all []Policy
	for i := range n {
		var p Policy
		for _, text := range []*string{&p.Name, &p.Match, &p.Group} {
			if *text, src, ok = readText(src); !ok {
				return List{}, nil, ErrDamaged
			}
		}
		if len(src) == 0 || src[0] > 1 || i > 0 && p.Name <= all[i-1].Name {
			return List{}, nil, ErrDamaged
		}
		p.Whole = src[0] == 1
		if p.Values, src, err = ReadValues(src[1:]); err != nil {
			return List{}, nil, err
		}
		all = append(all, p)
	}
	l = newList(all)
	l.Revision = revision
	return l, src, nil
}

func readText(src []byte) (s string, rest []byte, ok bool) {
	n, src, ok := readNumber(src)
	if !ok || n > uint64(len(src)) {
		return "", nil, false
	}
	return string(src[:n]), src[n:], true
}

// readNumber reads a varint. It refuses one that is longer than necessary.
func readNumber(src []byte) (n uint64, rest []byte, ok bool) {
	n, size := binary.Uvarint(src)
	if size <= 0 || size > 1 && src[size-1] == 0 {
		return 0, nil, false
	}
	return n, src[size:], true
}
