package settings

import "strings"

// Trial reads the settings of another server, as CONFIG GET answers them. refused has a sentence
// for each setting with which this server would not start, and warnings one for each that does
// something else here. idle names those that ask for something and have no effect.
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
