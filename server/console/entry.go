package console

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
)

// Limits of the page of one message. Each value can be downloaded whole.
const (
	valueBytes  = 64 << 10
	entryBytes  = 512 << 10
	entryFields = 1000
	// maxDepth bounds the JSON that is indented, because deep nesting takes quadratic room.
	maxDepth = 32
)

// entryView is the page of one message.
type entryView struct {
	Key, ID  string
	Exists   bool
	Job      string // the name of a named job
	Fields   []shownField
	LeftOut  int64 // fields that are not shown
	Letter   *letter
	History  []event
	Errors   []workerError
	Original []event // history of the message that has become this dead letter
}

type shownField struct {
	Name, Value string
	Number      string // its index in the message
	Bytes       int64
	Cut         bool
	JSON        string // the value indented, if it is an object or an array
}

// event is a row of XTRACE.
type event struct {
	AtMS                  int64
	Name, Group, Consumer string
	Deliveries            int64
}

// eventWords say what the rows of XTRACE mean.
var eventWords = map[string]string{
	"added":               "added to the stream",
	"delayed":             "will be added",
	"expires":             "its TTL ends",
	"expired":             "its TTL is over",
	"unread":              "not read yet",
	"delivered":           "delivered",
	"claimed":             "taken over",
	"timeout":             "not acknowledged in time (VISIBILITY)",
	"retry":               "failed; the next delivery is due",
	"nack":                "given back",
	"acked":               "acknowledged",
	"skipped":             "skipped by the group",
	"filtered":            "does not match the group's FILTER",
	"dead-letter":         "became a dead letter",
	"redriven":            "sent back",
	"dead-letter-waiting": "failed for good, but its dead letter has no room",
	"moved-to":            "is now the dead letter",
	"moved-from":          "was the message",
	"stream-gone":         "cannot be sent back: its stream is gone",
	"group-gone":          "cannot be sent back: its group is gone",
	"no-room":             "cannot be sent back yet: its stream is full",
	"needs-upgrade":       "cannot be sent back until all nodes are upgraded",
	"not-taken":           "cannot be sent back: its stream takes no message",
	"never":               "no message ever had this id",
	"unknown":             "the server cannot tell",
}

// Words returns what the event means.
func (e event) Words() string {
	if e.Name == "retry" && e.Deliveries == 0 { // it was sent back
		return "waits for a worker"
	}
	return cmp.Or(eventWords[e.Name], e.Name)
}

// Moved reports whether Group and Consumer are the key and the id of another entry.
func (e event) Moved() bool { return strings.HasPrefix(e.Name, "moved-") }

// Bad reports whether the event is a failure.
func (e event) Bad() bool {
	return strings.HasPrefix(e.Name, "dead-letter") || strings.HasSuffix(e.Name, "-gone") ||
		e.Name == "timeout" || e.Name == "not-taken" || e.Name == "no-room" || e.Name == "needs-upgrade"
}

// entryOf returns the fields of the message that the parameters name, none if it is not there.
func (v *visit) entryOf() resp.Value {
	key, id := v.param("key"), v.param("id")
	return at(at(v.ask(key, "XRANGE", key, id, id, "COUNT", "1"), 0), 1)
}

func entryPage(v *visit) any {
	p := &entryView{Key: v.param("key"), ID: v.param("id")}
	fields, letter := readFields(v.entryOf())
	p.Exists, p.Letter = fields != nil, letter
	p.Job, _ = splitJob(fields)
	room := entryBytes
	for i, f := range fields {
		if room <= 0 || i == entryFields {
			p.LeftOut = int64(len(fields) - i)
			break
		}
		shown := shownField{Name: f.Name, Value: cut(f.Value, valueBytes), Number: strconv.Itoa(i), Bytes: int64(len(f.Value))}
		shown.Cut = len(shown.Value) < len(f.Value)
		if !shown.Cut {
			shown.JSON = indented(f.Value)
		}
		p.Fields, room = append(p.Fields, shown), room-len(shown.Value)-len(shown.JSON)
	}
	v.noRefresh = p.LeftOut > 0 || slices.ContainsFunc(p.Fields, func(f shownField) bool { return f.Cut }) // too large to be read often
	if len(v.Problems) == 0 {
		p.History = v.historyOf(p.Key, p.ID)
	}
	if letter != nil {
		p.Original = v.historyOf(letter.Stream, letter.ID)
	}
	p.readErrors(v)
	return p
}

// workerError is the last error of a message in a group.
type workerError struct {
	Group, Text string
	Pending     bool // the message is no dead letter yet
	Limited     bool // the group has MAXDELIVER
}

// readErrors takes the errors from the history, except that of the dead letter itself.
func (p *entryView) readErrors(v *visit) {
	for i, e := range p.History {
		if e.Name != "error" || i == 0 || p.History[i-1].Name == "moved-from" && p.Letter != nil && e.Consumer == p.Letter.Error {
			continue
		}
		w := workerError{Group: e.Group, Text: e.Consumer}
		if p.History[i-1].Name != "moved-to" && v.may("XGROUP", "CFGGET", p.Key, e.Group) {
			w.Pending, w.Limited = true, intOf(named(v.ask(p.Key, "XGROUP", "CFGGET", p.Key, e.Group), "MAXDELIVER")) > 0
		}
		p.Errors = append(p.Errors, w)
		if len(p.Errors) == pageRows {
			return
		}
	}
}

// LimitCommand returns a command that gives a group retries and dead letters.
func (p *entryView) LimitCommand(group string) string {
	return commandLine([]string{"XGROUP", "CFGSET", p.Key, group, "VISIBILITY", "30s", "MAXDELIVER", "5"})
}

// indented returns a JSON object or array with a line for each value, "" for any other text.
func indented(value string) string {
	if !strings.HasPrefix(value, "{") && !strings.HasPrefix(value, "[") {
		return ""
	}
	depth := 0
	for i := range len(value) { // brackets in strings count too, which only costs the indentation
		if c := value[i]; c == '}' || c == ']' {
			depth = max(depth-1, 0)
		} else if c == '{' || c == '[' {
			depth++
			if depth > maxDepth {
				return ""
			}
		}
	}
	var b bytes.Buffer
	if json.Indent(&b, []byte(value), "", "  ") != nil {
		return ""
	}
	return b.String()
}

// historyOf returns the rows of XTRACE. The stream may be gone, or not be the user's.
func (v *visit) historyOf(key, id string) []event {
	list, _ := v.console.histories.reuse(v, []string{"XTRACE", key, id}, func() ([]event, time.Duration) {
		began := v.console.now()
		list := v.trace(key, id)
		return list, v.console.now().Sub(began)
	})
	return list
}

func (v *visit) trace(key, id string) (list []event) {
	if !v.may("XTRACE", key, id) {
		return nil
	}
	reply, err := v.send(key, []string{"XTRACE", key, id})
	if errors.Is(reply.Err(), resp.ErrNoSuchKey) {
		return nil
	}
	for _, row := range v.noting(reply, err).Elems {
		list = append(list, event{intOf(at(row, 0)), textOf(at(row, 1)), textOf(at(row, 2)), textOf(at(row, 3)), intOf(at(row, 4))})
	}
	return list
}

// downloadValue answers with one value of a message, byte for byte.
func downloadValue(v *visit) answer {
	value := at(v.entryOf(), 2*int(v.number("field"))+1)
	if value.Kind != 0 {
		return answer{body: value.Text, download: true}
	}
	if len(v.Problems) == 0 {
		v.problem(errors.New("the message is gone, or has no such field"))
	}
	a := (&frame{visit: v, Name: "refused"}).render()
	a.status = http.StatusNotFound
	return a
}
