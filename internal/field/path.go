package field

import (
	"fmt"
	"strings"
)

// Path names a value of an entry. A Path with only a Text is read in the Original grammar. Compare
// paths with Equal.
type Path struct {
	Text  string
	route *route // nil: Original
}

// route is a path in the Revised grammar.
type route struct {
	name   string  // the names of the path, with dots between them
	key    string  // unambiguous form of the names, however the path is spelt
	starts []start // the first one whose field exists counts
}

// start is a field, and the members or indexes that lead on from its value.
type start struct {
	field string
	rest  []string
}

// newRoute returns the route along names. The name of a field may have dots, so the route tries the
// longest such name first. Before all it tries a field that is named `whole`.
func newRoute(whole string, names []string) *route {
	names = append(strings.Split(names[0], "."), names[1:]...)
	r := &route{name: strings.Join(names, ".")}
	r.key = r.name
	if strings.Count(r.name, ".") >= len(names) || strings.Contains(r.name, `"`) {
		r.key = fmt.Sprintf("%q", names)
	}
	if whole != r.name {
		r.starts = append(r.starts, start{field: whole})
	}
	for n, end := len(names), len(r.name); n > 0; n-- {
		r.starts = append(r.starts, start{r.name[:end], names[n:]})
		end -= len(names[n-1]) + 1
	}
	return r
}

// Equal reports whether p and other have the same text and grammar.
func (p Path) Equal(other Path) bool {
	return p.Text == other.Text && (p.route == nil) == (other.route == nil)
}

// Name returns the name of a field in which p finds a value. It has no leading dot and no quotes.
func (p Path) Name() string {
	if p.route == nil {
		return p.Text
	}
	return p.route.name
}

// Widened returns a path through the same names in the Revised grammar. ok is false if that path
// finds nothing that p does not find.
func (p Path) Widened() (_ Path, ok bool) {
	if p.route != nil || !strings.Contains(p.Text, ".") {
		return p, false
	}
	return Path{p.Text, newRoute(p.Text, []string{p.Text})}, true
}

// Find returns the value that p names. get returns the value of one field of the entry.
func (p Path) Find(get func(field string) (value []byte, ok bool)) (value []byte, ok bool) {
	s, value, ok := p.begin(get)
	if !ok || !p.descends(s) {
		return value, ok
	}
	return p.descend(s, value)
}

// begin returns the field in which p begins, and its value.
func (p Path) begin(get func(field string) (value []byte, ok bool)) (s start, value []byte, ok bool) {
	if p.route != nil {
		for _, s := range p.route.starts {
			if value, ok = get(s.field); ok {
				return s, value, true
			}
		}
		return s, nil, false
	}
	for end := len(p.Text); end >= 0; end = strings.LastIndexByte(p.Text[:end], '.') {
		if value, ok = get(p.Text[:end]); ok {
			return start{field: p.Text[:end]}, value, true
		}
	}
	return s, nil, false
}

// descends reports whether p leads into the value of the field in which it begins.
func (p Path) descends(s start) bool {
	return len(s.rest) > 0 || p.route == nil && len(s.field) < len(p.Text)
}

// descend follows p into the value of the field in which p begins.
func (p Path) descend(s start, value []byte) (_ []byte, ok bool) {
	if p.route == nil {
		return inJSON(value, p.Text[len(s.field)+1:])
	}
	return follow(value, s.rest)
}

// Of is Find for an Entry.
func (p Path) Of(e Entry, room *Room) (value []byte, ok bool) {
	return p.Find(func(name string) ([]byte, bool) { return e.Field(name, room) })
}

// In is Find for a list that alternates names and values.
func (p Path) In(fields [][]byte) (value []byte, ok bool) {
	return p.Find(func(name string) ([]byte, bool) { return Get(fields, name) })
}

// follow is inJSON for the Revised grammar.
func follow(value []byte, names []string) (_ []byte, ok bool) {
	for _, name := range names {
		value = Unwrap(value)
		if len(value) > 0 && value[0] == '[' {
			value, ok = element(value, name)
		} else {
			value, ok = member(value, name)
		}
		if !ok {
			return nil, false
		}
		if value, ok = plain(value); !ok {
			return nil, false
		}
	}
	return value, true
}

// plain removes the quotes and escapes of a JSON string. ok is false for null.
func plain(value []byte) (_ []byte, ok bool) {
	switch {
	case string(value) == "null":
		return nil, false
	case value[0] == '"':
		return unquote(value), true
	}
	return value, true
}
