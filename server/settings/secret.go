package settings

import (
	"strings"
	"sync"
)

// known returns a shared Settings value for looking up rows, which are the same in every Settings.
// Callers must not change it.
var known = sync.OnceValue(New)

// Find returns the row of a setting by any of its names, nil if there is none.
func Find(name string) *Row {
	s := known()
	if i, ok := s.index[strings.ToLower(name)]; ok {
		return &s.rows[i]
	}
	return nil
}

// Secret reports whether only CONFIG GET may show a value. It must appear neither in a log, nor in
// MONITOR, nor in a list of processes.
func (r *Row) Secret() bool {
	return strings.HasSuffix(r.Name, "pass") || r.Name == "masterauth" ||
		r.Name == "masteruser" || r.Name == "import-user" || r.Name == "import-key"
}

// IsSecret reports whether the value of a directive, given by any of its names, is or contains a
// secret.
func IsSecret(name string) bool {
	r := Find(name)
	return r != nil && r.Secret() || strings.EqualFold(name, "user")
}

// Tellable reports whether the value of a setting may appear in the log. It returns false for an
// unknown name, which may be a misspelling of a secret setting.
func Tellable(name string) bool {
	r := Find(name)
	return r != nil && !r.Secret()
}

// Guards reports whether a setting protects the server, so that its changes are logged.
func Guards(name string) bool {
	r := Find(name)
	return r != nil && (r.Secret() || strings.HasPrefix(r.Name, "tls-") || strings.HasPrefix(r.Name, "acl") ||
		strings.HasPrefix(r.Name, "import-") || r.Name == "protected-mode" || r.Name == "loglevel")
}
