package definitions

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	_ "github.com/streamd/streamd/server/machine/types" // for the ops on streams
)

// kind says what is defined. Files and plans list the kinds in this order.
type kind int

const (
	aPolicy kind = iota
	aStream
	aGroup
	aSchedule
	aTotal
)

// Options of streams that Redis has too. Their defaults are settings of the server.
const idmpDuration, idmpMaxSize = "idmp-duration", "idmp-maxsize"

var kinds = [...]struct {
	name, section string
	set, remove   string   // commands
	options       []string // in the order of the file
	others        []string // further names in the file
}{
	aPolicy: {"policy", "policies", "XPOLICY SET", "XPOLICY DEL",
		append([]string{"match", "group"}, optionNames(policy.OfStreams|policy.OfGroups)...), nil},
	aStream: {"stream", "streams", "XCFGSET", "",
		append(optionNames(policy.OfStreams), idmpDuration, idmpMaxSize), []string{"groups", "schedules", "totals"}},
	aGroup: {"group", "groups", "XGROUP CFGSET", "XGROUP DESTROY",
		optionNames(policy.OfGroups), []string{"start"}},
	aSchedule: {"schedule", "schedules", "XSCHEDULE SET", "XSCHEDULE DEL",
		strings.Fields("cron tz every until missed overlap"), []string{"fields"}},
	aTotal: {"total", "totals", "XTOTAL SET", "XTOTAL DEL",
		strings.Fields("window every by sum min max filter to"), nil},
}

func optionNames(scope policy.Scope) (names []string) {
	for _, o := range policy.Options(scope) {
		names = append(names, nameOf(o))
	}
	return names
}

func nameOf(o policy.Option) string { return strings.ToLower(o.String()) }

// holdsData reports whether a definition also has messages or a position. Its options change
// singly, whereas other definitions are replaced whole.
func (k kind) holdsData() bool { return k == aStream || k == aGroup }

// id names a definition. A policy has only a name, and a stream has none.
type id struct {
	kind      kind
	db        int
	key, name string
}

func (a id) compare(b id) int {
	return cmp.Or(cmp.Compare(min(a.kind, aStream), min(b.kind, aStream)), cmp.Compare(a.db, b.db),
		cmp.Compare(a.key, b.key), cmp.Compare(a.kind, b.kind), cmp.Compare(a.name, b.name))
}

func (a id) stream() id { return id{aStream, a.db, a.key, ""} }

func (a id) String() string {
	of := quoted(a.key)
	if a.db != 0 {
		of += fmt.Sprint(" in database ", a.db)
	}
	switch a.kind {
	case aPolicy:
		return "policy " + quoted(a.name)
	case aStream:
		return "stream " + of
	}
	return kinds[a.kind].name + " " + quoted(a.name) + " of " + of
}

// words returns a command that names a.
func (a id) words(name string) []string {
	words := strings.Fields(name)
	if a.kind != aPolicy {
		words = append(words, a.key)
	}
	if a.kind != aStream {
		words = append(words, a.name)
	}
	return words
}

// options has values by the names that the file uses.
type options map[string]string

func (o options) words(k kind) (words []string) {
	for _, name := range kinds[k].options {
		if value, ok := o[name]; ok {
			words = append(words, strings.ToUpper(name), value)
		}
	}
	return words
}

func (o options) values() (v policy.Values) {
	for name, text := range o {
		if option, ok := policy.Find([]byte(name)); ok && text != policy.Default {
			if _, err := option.Parse([]byte(text)); err == nil { // an older grammar deletes no entries
				v = v.With(option, text)
			}
		}
	}
	return v
}

type definition struct {
	id
	options options
	fields  []string // the entry of a schedule
	start   string   // the position of a group that is created
	line    int      // in the file
	sources []string // the policies from which the server takes options
	backlog backlog  // on the server
}

// Set has the definitions of a file or a server.
type Set struct{ all map[id]*definition }

func newSet() Set { return Set{map[id]*definition{}} }

func (s Set) add(a id) *definition {
	s.all[a] = &definition{id: a, options: options{}}
	return s.all[a]
}

// in returns the definitions of a file for the streams of a database.
func (s Set) in(db int) Set {
	there := newSet()
	for _, d := range s.all {
		moved := *d
		if d.kind != aPolicy {
			moved.db = db
		}
		there.all[moved.id] = &moved
	}
	return there
}

func (s Set) sorted() []*definition {
	return slices.SortedFunc(maps.Values(s.all), func(a, b *definition) int { return a.compare(b.id) })
}

// setting returns the command that gives d some options.
func (d *definition) setting(o options) []string {
	words := append(d.words(kinds[d.kind].set), o.words(d.kind)...)
	if d.kind == aSchedule {
		words = append(append(words, "*"), d.fields...)
	}
	return words
}

// results returns the stream that gets the results of a total.
func (d *definition) results() string { return cmp.Or(d.options["to"], d.usualResults()) }

func (d *definition) usualResults() string { return policy.Tagged(d.key) + ":" + d.name }

func (d *definition) policy() policy.Policy {
	return policy.Policy{
		Name:   d.name,
		Match:  d.options["match"],
		Group:  d.options["group"],
		Whole:  true,
		Values: d.options.values(),
	}
}

var commands = sync.OnceValue(func() *command.Table { return command.NewTable() })

// parseCommand reads a command as the server does.
func parseCommand(words []string) (*machine.Op, error) {
	args, op := make([][]byte, len(words)), &machine.Op{}
	for i, word := range words {
		args[i] = []byte(word)
	}
	spec, err := commands().Find(args)
	if err == nil {
		_, err = spec.Parse(args, op)
	}
	if err == nil && len(op.Minutes) > 0 {
		err = errors.New(op.Minutes[0].Warning().Text)
	}
	return op, cmp.Or(err, op.Err)
}

// normalize gives the options their canonical form, in which equal meanings are equal texts.
func (d *definition) normalize() error {
	if len(d.options) == 0 && d.kind.holdsData() {
		return nil
	}
	op, err := parseCommand(d.setting(d.options))
	if err != nil {
		return err
	}
	d.options = options{}
	words := op.Command()[len(d.words(kinds[d.kind].set)):]
	for ; len(words) > 1 && string(words[0]) != "*"; words = words[2:] {
		if d.kind != aPolicy || string(words[1]) != policy.Default || slices.Contains([]string{"MATCH", "GROUP"}, string(words[0])) {
			d.options[strings.ToLower(string(words[0]))] = string(words[1])
		}
	}
	if until := time.UnixMilli(op.N[machine.ScheduleUntilMS]).UTC(); d.options["until"] != "" && until.Year() <= 9999 {
		d.options["until"] = until.Format(time.RFC3339Nano)
	}
	if d.kind == aTotal {
		usual := options{"every": d.options["window"], "to": d.usualResults()}
		maps.DeleteFunc(d.options, func(name, value string) bool { return usual[name] == value })
	}
	return nil
}
