package policy

import (
	"cmp"
	"slices"

	"github.com/streamd/streamd/internal/field"
)

// Value is an option with a value as it is stored.
type Value struct {
	Option  Option
	Grammar field.Grammar
	Text    string
}

// Values has options with their values, in the order of the table. It never changes: With and
// Without return changed copies, so copies of a stream can share it. The zero value has no options.
type Values struct{ list []Value }

// Len counts the options.
func (v Values) Len() int { return len(v.list) }

// All returns the options in the order of the table. The caller must not change them.
func (v Values) All() []Value { return v.list }

// Get returns the value of o in canonical form.
func (v Values) Get(o Option) (text string, ok bool) {
	x, ok := v.value(o)
	return x.Canonical(), ok
}

func (v Values) value(o Option) (x Value, ok bool) {
	if i, ok := v.find(o); ok {
		return v.list[i], true
	}
	return x, false
}

// has reports whether there are options of a scope.
func (v Values) has(s Scope) bool {
	return slices.ContainsFunc(v.list, func(x Value) bool { return x.Option.Scope() == s })
}

// With returns a copy of v in which o has this value. The value must come from Parse.
func (v Values) With(o Option, text string) Values {
	return v.with(Value{o, o.Differs(text).Grammar(), text})
}

func (v Values) with(x Value) Values {
	i, found := v.find(x.Option)
	if found {
		list := slices.Clone(v.list)
		list[i] = x
		return Values{list}
	}
	return Values{slices.Insert(slices.Clone(v.list), i, x)}
}

// Without returns a copy of v without o.
func (v Values) Without(o Option) Values {
	i, found := v.find(o)
	if !found {
		return v
	}
	return Values{slices.Delete(slices.Clone(v.list), i, i+1)}
}

// Equal reports whether v and other have the same options with the same values.
func (v Values) Equal(other Values) bool { return slices.Equal(v.list, other.list) }

// Level returns the lowest feature level that knows all options of v, or 0 for those of 0.2.0.
func (v Values) Level() (level int) {
	for _, x := range v.list {
		level = max(level, table[x.Option].Since)
	}
	return level
}

// SizeBytes estimates the memory of v.
func (v Values) SizeBytes() int64 {
	n := int64(0)
	for _, x := range v.list {
		n += valueBytes + int64(len(x.Text))
	}
	return n
}

// valueBytes is the size of a Value without its text.
const valueBytes = 24

func (v Values) find(o Option) (int, bool) {
	return slices.BinarySearchFunc(v.list, o, func(x Value, o Option) int { return cmp.Compare(x.Option, o) })
}
