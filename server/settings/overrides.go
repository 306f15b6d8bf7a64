package settings

import (
	"fmt"
	"strings"
)

// fileLine is a line of a file that has given a setting its value.
type fileLine struct {
	place
	number int
	text   string // in canonical form
}

// accumulates reports whether a further line adds to the value, instead of replacing it.
func (r *Row) accumulates() bool {
	return r.Kind == Save || r.Kind == Output || r.Name == "backup-recipient"
}

// noteOverride warns if the directive just carried out has replaced another value from the same
// file, or from one that it has included. earlier has the file's own lines by row, and began is the
// loader's order at its start. Later files are meant to override it.
func (l *loader) noteOverride(earlier map[int]fileLine, began int, where string, number int, name string) {
	i, known := l.s.index[strings.ToLower(name)]
	r := &l.s.rows[i]
	if !known || r.accumulates() || r.Accepted() || l.clientPorts[i] {
		return
	}
	text := l.s.line(i)
	before, repeated := earlier[i]
	of := fmt.Sprint("line ", before.number)
	overrides := repeated && before.text != text
	if last := l.lastLines[i]; last.order > began && last != before && last.text != text {
		before = last
		of = last.where
		overrides = true
	}
	earlier[i] = fileLine{place{l.order, where}, number, text}
	l.lastLines[i] = earlier[i]
	if !overrides {
		return
	}
	if r.Secret() {
		text = r.Name
		before.text = r.Name
	}
	l.warnings = append(l.warnings, fmt.Sprintf("%s: %s overrides %s of %s: remove one of the two lines",
		where, text, before.text, of))
}
