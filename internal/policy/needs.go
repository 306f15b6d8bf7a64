package policy

import (
	"slices"
	"strings"
)

// Need is a dependency of an option on other options.
type Need struct {
	// oneOf lists options of which at least one must be set. An item without a text stands for any
	// value but the default.
	oneOf []requirement
	Alone string // effect of the option if none of them is set
}

// requirement is an option with the value that another option needs.
type requirement struct {
	Option Option
	Text   string
}

// Lack describes an option that is set while an option that it depends on is missing.
type Lack struct {
	Option Option
	Need   *Need
}

// String describes the effect of the option without the missing one.
func (l Lack) String() string {
	return l.Option.String() + " without " + l.Need.String() + ": " + l.Need.Alone
}

// Lacking returns the options that depend on a missing option. settings is the result of Explain.
func Lacking(settings []Setting) (list []Lack) {
	for _, s := range settings {
		needs := s.Option.Row().Needs
		for i := range needs {
			if s.hasEffect() && !slices.ContainsFunc(needs[i].oneOf, func(v requirement) bool { return hasValue(settings, v) }) {
				list = append(list, Lack{s.Option, &needs[i]})
			}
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

// hasEffect reports whether the option was set and has an effect: its value is not the default, or
// the default does not switch it off.
func (s Setting) hasEffect() bool {
	r := s.Option.Row()
	return (s.set || s.from != nil) && (s.Text != r.Default || r.defaultActs)
}

// hasValue reports whether an option has the value that v names. If v.Text is empty, any value but
// the default counts.
func hasValue(settings []Setting, v requirement) bool {
	return slices.ContainsFunc(settings, func(s Setting) bool {
		return s.Option == v.Option && (v.Text != "" && s.Text == v.Text || v.Text == "" && s.Text != v.Option.Row().Default)
	})
}

// String lists the options of which one is needed, with their values where the value matters.
func (n *Need) String() string {
	var names []string
	for _, v := range n.oneOf {
		if v.Option != Keep { // released replies have this text without KEEP
			names = append(names, strings.TrimSpace(v.Option.String()+" "+v.Text))
		}
	}
	return orList(names)
}

// Touches reports whether setting o may have caused or removed the lack.
func (l Lack) Touches(o Option) bool {
	return o == l.Option || slices.ContainsFunc(l.Need.oneOf, func(v requirement) bool { return v.Option == o })
}

// orList joins words with commas and "or".
func orList(words []string) string {
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " or " + words[last]
}
