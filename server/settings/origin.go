package settings

import "strings"

// Origin describes how Read got the settings.
type Origin struct {
	Paths       []string // the configuration file, and the paths or patterns of all includes
	Pinned      []string // settings from flags or variables, which CONFIG REWRITE cannot change
	PinnedUsers []string // the same for users
	Ambiguous   []string // a sentence for each duration with the unit M, without its value
}

// Origin returns how Read got the settings. The caller must not change the lists.
func (s *Settings) Origin() Origin { return s.origin }

// noteOrigin runs after the flags. The file's directives have the orders above first, up to last.
func (l *loader) noteOrigin(first, last int) {
	o := &l.s.origin
	for i, p := range l.places {
		name := l.s.rows[i].Name
		if p.where != "" && (p.order <= first || p.order > last) {
			o.Pinned = append(o.Pinned, name)
		}
		if l.ambiguous[i] {
			text := p.where + ": the unit M of " + name + " means minutes"
			o.Ambiguous = append(o.Ambiguous, text)
			l.warnings = append(l.warnings, text+": write m for minutes, or 30d for a month")
		}
	}
	for _, u := range l.s.users {
		if u.source == l.source {
			o.PinnedUsers = append(o.PinnedUsers, u.Name)
		}
	}
}

// looksLikeMonths reports whether a duration ends with M, and is not in the form of ISO 8601.
func looksLikeMonths(value string) bool {
	return strings.HasSuffix(value, "M") && !strings.HasPrefix(value, "P")
}
