package settings

import (
	"fmt"
	"strings"
)

// fileLine is a line of a file that has given a setting its value.
type fileLine struct {
	number int
	text   string // in canonical form
}

// accumulates reports whether a further line adds to the value, instead of replacing it.
func (r *Row) accumulates() bool {
	return r.Kind == Save || r.Kind == Output || r.Name == "backup-recipient"
}

// noteOverride warns if the directive just carried out has replaced another value from the same
// file. earlier has that file's lines by row. Other files are meant to override it.
func (l *loader) noteOverride(earlier map[int]fileLine, where string, number int, name string) {
	i, known := l.s.index[strings.ToLower(name)]
	r := &l.s.rows[i]
	if !known || r.accumulates() || r.Accepted() || l.clientPorts[i] {
		return
	}
	text := l.s.line(i)
	before, repeated := earlier[i]
	earlier[i] = fileLine{number, text}
	if !repeated || before.text == text {
		return
	}
	if r.Secret() {
		text = r.Name
		before.text = r.Name
	}
	l.warnings = append(l.warnings, fmt.Sprintf("%s: %s overrides %s of line %d: remove one of the two lines",
		where, text, before.text, before.number))
}
