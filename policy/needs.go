package policy

import (
	"slices"
	"strings"
)

// Lack describes an option that is set while an option that it depends on is missing.
type Lack struct {
	Option Option
	Needs  string // the missing option, or several of which one is enough
}

// String describes the effect of the option without the missing one.
func (l Lack) String() string {
	return l.Option.String() + " without " + l.Needs + ": " + table[l.Option].alone
}

// Lacking returns the options that depend on a missing option. settings is the result of Explain.
func Lacking(settings []Setting) (list []Lack) {
	for _, s := range settings {
		if r := s.Option.Row(); s.does() && len(r.needs) > 0 && !slices.ContainsFunc(r.needs, func(v Value) bool { return holds(settings, v) }) {
			list = append(list, Lack{s.Option, r.Needs()})
		}
	}
	return list
}

// Lacking returns the options of p that depend on a missing option. An option is missing if neither
// p nor another policy for the same keys sets it. Options that are set on a stream or group itself
// do not count.
func (l List) Lacking(p *Policy) (list []Lack) {
	for _, scope := range []Scope{OfStreams, OfGroups} {
		for _, lack := range Lacking(l.Explain(scope, p.Match, p.Group, p.Values)) {
			if _, own := p.Values.Get(lack.Option); own {
				list = append(list, lack)
			}
		}
	}
	return list
}

// does reports whether the option was set and has an effect: its value is not the default, or the
// default does not switch it off.
func (s Setting) does() bool {
	r := s.Option.Row()
	return (s.set || s.from != nil) && (s.Text != r.Default || r.defaultActs)
}

// holds reports whether an option has the value that v names. If v.Text is empty, any value but the
// default counts.
func holds(settings []Setting, v Value) bool {
	return slices.ContainsFunc(settings, func(s Setting) bool {
		return s.Option == v.Option && (s.Text == v.Text || v.Text == "" && s.Text != v.Option.Row().Default)
	})
}

// Needs lists the options that this option depends on, with their values where the value matters.
// Any one of them is enough. Needs returns "" if there are none.
func (r *Row) Needs() string {
	var names []string
	for _, v := range r.needs {
		names = append(names, strings.TrimSpace(v.Option.String()+" "+v.Text))
	}
	return orList(names)
}

// Touches reports whether setting o may have caused or removed the lack.
func (l Lack) Touches(o Option) bool {
	return o == l.Option || slices.ContainsFunc(table[l.Option].needs, func(v Value) bool { return v.Option == o })
}

// orList joins words with commas and "or".
func orList(words []string) string {
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " or " + words[last]
}
