package policy

import (
	"slices"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/filter"
)

// A value has the grammar field.Revised only if that makes a difference: for some paths and
// filters, and for a duration that keeps its spelling because it LooksLikeMonths. Such a value is
// stored under another name, which older releases refuse as an option that they do not know.

// revisedSuffix follows the name of the option there.
const revisedSuffix = "/2"

// StoredName returns the name under which v is stored. Values.Changed takes it.
func (v Value) StoredName() string {
	if v.Grammar == field.Revised {
		return v.Option.String() + revisedSuffix
	}
	return v.Option.String()
}

// Canonical returns the value in the form that replies show.
func (v Value) Canonical() string {
	if v.Grammar == field.Revised && v.Option.TakesTime() {
		r := v.Option.Row()
		text, _ := r.kind.parse(r, v.Text)
		return text
	}
	return v.Text
}

// TakesTime reports whether the values of o are durations or rates.
func (o Option) TakesTime() bool {
	k := table[o].kind
	return k == duration || k == lifetime || k == durations || k == rate
}

// Differs returns how far the grammars disagree about a value of o.
func (o Option) Differs(text string) field.Difference {
	switch k := table[o].kind; {
	case text == Default:
	case k == path:
		return field.Differs(text)
	case k == expression:
		return filter.Differs(text)
	case o.TakesTime() && LooksLikeMonths(text):
		return field.Wider
	}
	return field.Same
}

// Revise returns pairs with the names under which Values.Changed reads the values in the grammar
// field.Revised. differs reports whether that changes anything.
func Revise(pairs [][]byte) (revised [][]byte, differs bool) {
	revised = slices.Clone(pairs)
	for i := 0; i+1 < len(pairs); i += 2 {
		if o, known := Find(pairs[i]); known && o.Differs(string(pairs[i+1])) != field.Same {
			revised[i], differs = []byte(string(pairs[i])+revisedSuffix), true
		}
	}
	return revised, differs
}

// check reports whether v can be read in its grammar, and whether it has the form in which it is
// stored.
func (v Value) check() (readable, canonical bool) {
	r := v.Option.Row()
	switch {
	case v.Grammar == field.Revised:
		_, ok := r.kind.parse(r, v.Text)
		return ok && v.Option.Differs(v.Text) != field.Same, true
	case r.kind == path:
		return len(v.Text) <= maxText, true
	case r.kind == expression:
		_, err := filter.ParseAs(v.Text, field.Original)
		return err == nil || v.Text == "", true
	}
	text, ok := r.kind.parse(r, v.Text)
	return ok, text == v.Text
}

// path returns the value of an option that names a field.
func (s Setting) path() field.Path {
	p, err := field.ParseAs(s.Text, s.value.Grammar)
	s.mustBeRead(err)
	return p
}

// filter returns the value of FILTER, nil if that is empty.
func (s Setting) filter() *filter.Filter {
	if s.Text == "" {
		return nil
	}
	f, err := filter.ParseAs(s.Text, s.value.Grammar)
	s.mustBeRead(err)
	return f
}

// mustBeRead panics if parsing s has failed. That breaks an invariant, because data with a value
// that fails Value.check is refused when it is read. Going on without the value would deliver or
// delete the wrong entries.
func (s Setting) mustBeRead(err error) {
	if err != nil {
		panic("policy: " + s.Option.String() + " was checked and cannot be read: " + err.Error())
	}
}
