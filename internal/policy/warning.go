package policy

import (
	"fmt"

	"github.com/streamd/streamd/internal/field"
	"github.com/streamd/streamd/internal/filter"
)

// Warning says that a setting probably does something else than its author wants.
type Warning struct {
	About string // name of the option, or of the total or schedule
	Text  string // can be read without About
}

// Outdated returns the warning about a stored text that would be read differently if it were set
// now.
func Outdated(about, text string) Warning {
	return Warning{
		about,
		fmt.Sprintf("%s was set by an older streamd and keeps its old meaning, "+
			"but '%.128s' is read differently today: set it again", about, text),
	}
}

// PathWarnings returns the warnings about the text of a stored path.
func PathWarnings(about, text string, g field.Grammar) []Warning {
	if g == field.Original && field.Differs(text) == field.Other {
		return []Warning{Outdated(about, text)}
	}
	return nil
}

// FilterWarnings returns the warnings about the text of a stored filter.
func FilterWarnings(about, text string, g field.Grammar) []Warning {
	if g == field.Original && filter.Differs(text) == field.Other {
		return []Warning{Outdated(about, text)}
	}
	if f, err := filter.Parse(text); err == nil && f.Doubt() != "" {
		return []Warning{{about, about + " " + f.Doubt()}}
	}
	return nil
}

// Warnings returns the warnings about the text of v.
func (v Value) Warnings() []Warning {
	switch r := v.Option.Row(); {
	case r.kind == path:
		return PathWarnings(r.Name, v.Text, v.Grammar)
	case r.kind == expression:
		return FilterWarnings(r.Name, v.Text, v.Grammar)
	case v.Grammar == field.Revised:
		return []Warning{Minutes{r.Name, v.Text}.Warning()}
	}
	return nil
}

// Warnings returns the warnings about the texts of all values.
func (v Values) Warnings() (list []Warning) {
	for _, x := range v.list {
		list = append(list, x.Warnings()...)
	}
	return list
}

// Warnings returns the warnings about the text of the value in force.
func (s Setting) Warnings() []Warning { return s.value.Warnings() }
