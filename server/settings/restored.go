package settings

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

// `streamd restore` leaves these files in a data directory on request. The server reads them by
// itself, because a forgotten flag would otherwise start it without a login.
const (
	// RestoredSettings has values for the settings that no other source gives.
	RestoredSettings = "restored.conf"
	// RestoredUsers is the aclfile of a single server.
	RestoredUsers = "restored.acl"
)

// BackedUp reports whether a backup keeps this value of the setting.
func (r *Row) BackedUp(value string) bool {
	return value != r.Default && !r.Secret() && !r.Accepted() && r.When != Once
}

// BackedUp returns the values that a backup keeps. It may be called without the node's lock.
func (s *Settings) BackedUp() map[string]string {
	s.storing.Lock()
	defer s.storing.Unlock()
	values := map[string]string{}
	for i := range s.rows {
		if r := &s.rows[i]; r.BackedUp(s.values[i]) {
			values[r.Name] = s.values[i]
		}
	}
	return values
}

// portable reports whether a setting suits any machine. Addresses, paths and certificates do not.
func (r *Row) portable(cluster bool) bool {
	switch group, _, _ := strings.Cut(r.Name, "-"); {
	case slices.Contains([]string{"backup-recipient", "backup-keep", "backup-interval", "backup-users"}, r.Name):
		return true
	case slices.Contains([]string{"tls", "import", "sentinel", "protected", "priority"}, group):
		return false
	case r.Kind == String || r.Kind == Master || strings.HasPrefix(r.Name, "cluster-announce-"):
		return false
	case r.Name == "databases" || r.Name == "appendfsync" || r.Name == "cluster-compat":
		return !cluster
	case group == "cluster" && !cluster, r.Name == "cluster-preferred-endpoint-type":
		return false
	}
	return r.When == Always || r.Name == "cluster-replicas" || r.Name == "cluster-timing"
}

// FormatRestored returns the text of RestoredSettings for the values of a backup. Values that
// belong to the old machine, or that this release cannot use, become comments. FormatRestored also
// returns their names.
func FormatRestored(values map[string]string, cluster bool) (text string, commented []string) {
	s, comments := New(), ""
	text = "# The settings of the backup. A configuration file, a variable or a flag overrides them.\n"
	for _, name := range slices.Sorted(maps.Keys(values)) {
		line, valid := fmt.Sprintf("%q %q", name, values[name]), false
		i, known := s.index[name]
		if known && s.give(name, values[name]) == nil {
			line, valid = s.line(i), true
		}
		if valid && s.rows[i].portable(cluster) {
			text += line + "\n"
		} else {
			comments, commented = comments+"# "+line+"\n", append(commented, name)
		}
	}
	return text + "\n# Not applied, because they may not suit this machine:\n" + comments, commented
}

// ReadRestored returns the values in the file RestoredSettings of a data directory.
func ReadRestored(dir string) (map[string]string, error) {
	l := newLoader()
	l.restoredSettings(dir)
	return l.s.BackedUp(), l.err()
}

// restoredSettings reads the file RestoredSettings in dir, for the settings that are still unset.
func (l *loader) restoredSettings(dir string) {
	path, from := join(dir, RestoredSettings), newLoader()
	if _, err := os.Stat(path); err != nil {
		return // the start reports a directory that cannot be read
	}
	if err := from.file(path); err != nil {
		l.problem(path, err)
	}
	l.problems = append(l.problems, from.problems...)
	if len(from.s.users) > 0 {
		l.problem(from.s.users[0].Where, errors.New("user: this file is only for settings"))
	}
	for i, given := range from.s.set {
		if given && !l.s.set[i] {
			l.s.set[i], l.places[i] = true, from.places[i]
			l.s.store(i, from.s.values[i])
		}
	}
}

// restoredUsers makes RestoredUsers the aclfile. It refuses other users, as checkUsers does.
func (l *loader) restoredUsers() {
	s, path := l.s, join(l.s.Dir(), RestoredUsers)
	restored, err := os.Stat(path)
	if err != nil {
		return
	}
	switch own, err := os.Stat(s.ACLFile()); {
	case err == nil && os.SameFile(own, restored):
	case s.ACLFile() != "" || len(s.users) > 0:
		l.problem(path, errors.New("this file has the restored users, but the configuration has users too: "+
			"remove its aclfile and user lines, or else move this file away"))
	default:
		s.store(s.index["aclfile"], RestoredUsers)
		if s.RequirePass() != "" {
			l.warnings = append(l.warnings, "requirepass applies only if "+path+" does not define the user default")
		}
	}
}
