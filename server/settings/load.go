package settings

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
)

// EnvPrefix begins the name of an environment variable that gives a setting: STREAMD_STREAM_NODE_MAX_BYTES.
const EnvPrefix = "STREAMD_"

// Sources are where a configuration comes from. What comes later wins, in the order of the fields.
type Sources struct {
	Defaults []Pair    // what holds if nobody says otherwise
	File     string    // path, "" for none
	Stdin    io.Reader // goes on where the file ends; nil for nothing
	Environ  []string  // NAME=value; names without EnvPrefix are passed over
	Flags    []Pair    // of a command line, in its order
}

// Load is Read for a file (path "": none), the environment and flags.
func Load(path string, environ []string, flags []Pair) (s *Settings, warnings []string, err error) {
	return Read(Sources{File: path, Environ: environ, Flags: flags})
}

// Read returns the defaults changed by all sources. The error lists all that is wrong, each with where it stands: unknown and bad
// directives, those that this server cannot do justice to, and those that contradict each other. Warnings tell of directives that have no
// effect and of variables that were passed over, because other programs, such as Kubernetes for its services, set variables with the same
// prefix.
func Read(from Sources) (s *Settings, warnings []string, err error) {
	l := newLoader()
	for _, p := range from.Defaults {
		l.pair("flag --", p)
	}
	l.saves = false
	l.source++
	beforeFile := l.order
	if from.File != "" {
		l.s.origin.Paths = append(l.s.origin.Paths, from.File)
		l.s.file = from.File
		if err := l.file(from.File); err != nil {
			return nil, nil, fmt.Errorf("read configuration: %w", err)
		}
	}
	if from.Stdin != nil {
		data, err := io.ReadAll(from.Stdin)
		if err != nil {
			return nil, nil, fmt.Errorf("read configuration from standard input: %w", err)
		}
		l.text("standard input", data)
	}
	l.keys = false
	afterFile := l.order
	l.environ(from.Environ)
	l.keys = false
	l.source++
	for _, p := range from.Flags {
		l.pair("flag --", p)
	}
	l.noteOrigin(beforeFile, afterFile)
	l.restoredSettings(l.s.Dir())
	l.restoredUsers()
	l.finish()
	if err := l.err(); err != nil {
		return nil, nil, err
	}
	more, err := l.s.checkCluster(os.Hostname)
	if err != nil {
		return nil, nil, err
	}
	if err := l.s.checkSource(); err != nil {
		return nil, nil, err
	}
	if err := l.s.checkDisk(); err != nil {
		return nil, nil, err
	}
	if err := l.s.checkBackup(); err != nil {
		return nil, nil, err
	}
	if err := l.s.checkTLS(); err != nil {
		return nil, nil, err
	}
	if err := l.s.checkStandalone(); err != nil {
		return nil, nil, err
	}
	idle, err := l.s.checkSentinel()
	if err != nil {
		return nil, nil, err
	}
	return l.s, append(append(l.warnings, more...), idle...), nil
}

// place is where a setting was given last.
type place struct {
	order int    // among all directives
	where string // "redis.conf:7", "flag --port"
}

// loader puts settings together. It goes on after an error, so that all of them are told at once.
type loader struct {
	s        *Settings
	problems []problem
	warnings []string
	order    int
	places   []place  // by row
	idle     []string // directives without effect that are no rows
	reading  []os.FileInfo
	base     string // where relative paths of include begin: Redis goes to dir as soon as it is told
	saves    bool   // a save line was read: further ones add to it
	keys     bool   // the same for backup-recipient, within the files or the flags
	source   int    // counts the places that settings come from: defaults, files, flags

	clientPorts map[int]bool // by row: a port for clients was given by its own name, see forNodesOnly
	ambiguous   []bool       // by row: see looksLikeMonths
	lastLines   []fileLine   // by row: the last line of any file that gave it

	refused map[string]string // refusedNames
	idles   map[string]bool   // idleNames
}

func newLoader() *loader {
	s := New()
	l := &loader{s: s, places: make([]place, len(s.rows)), clientPorts: make(map[int]bool), refused: refusedNames(), idles: make(map[string]bool)}
	l.ambiguous = make([]bool, len(s.rows))
	l.lastLines = make([]fileLine, len(s.rows))
	for _, name := range idleNames() {
		l.idles[name] = true
	}
	return l
}

// environ takes the variables that are settings.
func (l *loader) environ(variables []string) {
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		if !strings.HasPrefix(name, EnvPrefix) || name == EnvPrefix+"URL" { // the tools read STREAMD_URL
			continue
		}
		if name == BundlesVariable && value == "tiny" {
			l.s.SetTinyBundles(true)
			continue
		}
		if name == PollerVariable && value == "portable" {
			l.s.portablePoller = true
			continue
		}
		setting := strings.ToLower(strings.ReplaceAll(name[len(EnvPrefix):], "_", "-"))
		if _, known := l.s.index[setting]; !known || strings.HasPrefix(value, "tcp://") {
			l.warnings = append(l.warnings, name+" is not a setting and is ignored")
			continue
		}
		if strings.TrimSpace(value) == "" && !l.s.mayBeEmpty(setting) { // a template or a Compose file had nothing to put there
			l.warnings = append(l.warnings, name+" is empty and is ignored")
			continue
		}
		if strings.TrimSpace(value) == "" && setting == "backup-recipient" {
			l.warnings = append(l.warnings, name+" is empty, so backups are not encrypted unless a flag gives a key")
		}
		where := "environment variable " + name
		l.saves = l.saves && setting != "save"
		if err := l.give(where, setting, value, true); err != nil {
			l.problem(where, err)
		}
	}
}

// pair takes a flag.
func (l *loader) pair(kind string, p Pair) {
	where := kind + p.Name
	err := error(nil)
	if _, known := l.s.index[strings.ToLower(p.Name)]; known {
		err = l.give(where, p.Name, p.Value, false)
	} else {
		err = l.other(where, append([]string{strings.ToLower(p.Name)}, strings.Fields(p.Value)...))
	}
	if err != nil {
		l.problem(where, err)
	}
}

// give sets one value. lasting tells that later starts find it too, in a file or the environment.
func (l *loader) give(where, name, value string, lasting bool) error {
	s := l.s
	i := s.index[strings.ToLower(name)]
	r := &s.rows[i]
	l.order++
	if l.forNodesOnly(name, value) {
		_, err := r.canonical(value, s.values[i])
		return err
	}
	switch r.Name {
	case "save":
		if l.saves && strings.TrimSpace(value) != "" && s.values[i] != "" {
			value = s.values[i] + " " + value
		}
		l.saves = true
	case "backup-recipient":
		if l.keys && strings.TrimSpace(value) != "" {
			value = s.values[i] + " " + value
		}
		l.keys = true
	case "dir":
		l.base = join(l.base, value)
	case "maxmemory-policy":
		if slices.Contains(evictions(), strings.ToLower(value)) {
			l.warnings = append(l.warnings, "maxmemory-policy "+strings.ToLower(value)+" is taken for noeviction: nothing is ever evicted, and at maxmemory writes are refused")
			value = "noeviction"
		}
	}
	if err := s.give(name, value); err != nil {
		return err
	}
	l.places[i] = place{l.order, where}
	l.ambiguous[i] = r.Kind == Duration && looksLikeMonths(value)
	if lasting && r.When == Once && s.values[i] != r.Default {
		return errors.New("give this on the command line, once: a later start that finds no data would begin another cluster")
	}
	return nil
}

// forNodesOnly reports whether a value tells nothing to clients. Valkey has a second name for each announced port, which is for clients alone: here
// clients are told the one, and nodes find each other by the bus. So the second name wins wherever it stands, unless it says 0.
func (l *loader) forNodesOnly(name, value string) bool {
	name = strings.ToLower(name)
	if i := l.s.index[name]; strings.HasPrefix(name, "cluster-announce-client-") {
		if n, _ := strconv.Atoi(value); n != 0 {
			l.clientPorts[i] = true
		}
		return !l.clientPorts[i]
	} else {
		return l.clientPorts[i]
	}
}

// evictions are the policies of Redis by which keys make room for others.
func evictions() []string {
	return []string{"volatile-lru", "allkeys-lru", "volatile-lfu", "allkeys-lfu", "volatile-random", "allkeys-random", "volatile-ttl", "volatile-lrm", "allkeys-lrm"}
}

// redisSavePoints are those of a Redis whose configuration has no save.
const redisSavePoints = "3600 1 300 100 60 10000"

// finish looks at what only the whole tells.
func (l *loader) finish() {
	s := l.s
	l.s.defaultSaves()
	for i := range s.rows {
		if r := &s.rows[i]; r.Refused != "" && s.values[i] != r.Default {
			l.problems = append(l.problems, problem{l.places[i], fmt.Errorf("%s %s: %s", r.Name, s.values[i], r.Refused)})
		}
	}
	l.checkUsers()
	if line := l.withoutEffect(); line != "" {
		l.warnings = append(l.warnings, line)
	}
}

// defaultSaves gives a server without a log the save points of Redis, unless somebody chose others or none: files that say appendonly no
// rely on them.
func (s *Settings) defaultSaves() {
	if s.given("save") {
		return
	}
	points := ""
	if !s.AppendOnly() && !s.ClusterEnabled() {
		points = redisSavePoints
	}
	s.store(s.index["save"], points)
}

// mostNamed is how many directives without effect are named although they say what Redis does anyway.
const mostNamed = 12

// withoutEffect is a line about the directives that have none: those that ask for something by name, the others by number if they are many.
func (l *loader) withoutEffect() string {
	var named, usual []string
	for i := range l.s.rows {
		switch r := &l.s.rows[i]; {
		case l.places[i].where == "" || !r.Accepted() || r.Refused != "":
		case l.s.values[i] == r.Default:
			usual = append(usual, r.Name)
		default:
			named = append(named, r.Name)
		}
	}
	named = append(named, l.idle...)
	slices.Sort(named)
	named = slices.Compact(named)
	rest := ""
	if len(named)+len(usual) <= mostNamed {
		named = append(named, usual...)
		slices.Sort(named)
	} else if len(usual) > 0 {
		rest = fmt.Sprintf("%d directives that say what is Redis's default", len(usual))
	}
	switch {
	case len(named) == 0 && rest == "":
		return ""
	case len(named) == 0:
		return "without effect here: " + rest
	case rest == "":
		return "without effect here: " + strings.Join(named, ", ")
	}
	return "without effect here: " + strings.Join(named, ", ") + ", and " + rest
}

// mayBeEmpty reports whether a setting has an empty value.
func (s *Settings) mayBeEmpty(name string) bool {
	i := s.index[name]
	_, err := s.rows[i].canonical("", s.values[i])
	return err == nil
}

// give sets one value before the start, when everything may be set.
func (s *Settings) give(name, value string) error {
	i, ok := s.index[strings.ToLower(name)]
	if !ok {
		return fmt.Errorf("unknown directive %q", name)
	}
	text, err := s.rows[i].canonical(value, s.values[i])
	if err != nil {
		return err
	}
	s.set[i] = true
	s.store(i, text)
	return nil
}
