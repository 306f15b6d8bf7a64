package settings

import "strings"

// Trial checks the settings of another server, given as CONFIG GET returns them. refused has a
// message for each setting that would keep this server from starting. warnings has a message for
// each setting that behaves differently here. idle names the settings that differ from their
// default but have no effect here.
func Trial(pairs []Pair) (refused, warnings, idle []string) {
	l := newLoader()
	for _, p := range pairs {
		if p.Value != "" { // an empty value asks for nothing
			l.pair("", p)
		}
	}
	warnings = l.warnings
	l.finish()
	for _, p := range l.problems {
		text := p.err.Error()
		if !strings.HasPrefix(text, p.where) {
			text = p.where + ": " + text
		}
		refused = append(refused, text)
	}
	for i := range l.s.rows {
		r := &l.s.rows[i]
		if l.places[i].where != "" && r.Accepted() && r.Refused == "" && l.s.values[i] != r.Default {
			idle = append(idle, r.Name)
		}
	}
	return refused, warnings, idle
}
