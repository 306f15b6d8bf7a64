package console

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
)

const (
	// searchTime is how long a page searches before it shows what it has found.
	searchTime = 100 * time.Millisecond
	// listBytes is how much of each name and value a list asks for.
	listBytes = 200
	// listFields is how many fields of a message a list shows.
	listFields = 8
)

// message is an entry in a list.
type message struct {
	Key, ID string
	Fields  []messageField
	Cut     bool  // the message has more than Fields shows
	Bytes   int64 // size of all its fields
	Letter  *letter
}

type messageField struct{ Name, Value string }

// letter has the fields that a dead letter has besides those of its message.
type letter struct {
	Stream, Group, Consumer, ID, Reason string
	Deliveries                          int64
}

// letterFields is the number of these fields, with dlq-at.
const letterFields = 7

// reasons explain the values of dlq-reason.
var reasons = map[string]string{
	"maxdeliver": "every delivery failed (MAXDELIVER)",
	"fatal":      "a worker gave it up (XNACK FATAL)",
	"expired":    "its TTL ended before it was done",
}

// Why returns the reason in words.
func (l *letter) Why() string { return cmp.Or(reasons[l.Reason], l.Reason) }

// readFields returns the fields of a message, and those of a dead letter apart.
func readFields(texts resp.Value) (fields []messageField, l *letter) {
	for pair := range slices.Chunk(texts.Elems, 2) {
		fields = append(fields, messageField{textOf(pair[0]), textOf(pair[1])})
	}
	own := len(fields) - letterFields
	if own < 0 || fields[own].Name != "dlq-stream" {
		return fields, nil
	}
	added := resp.Value{Elems: texts.Elems[2*own:]}
	text := func(name string) string { return textOf(named(added, name)) }
	return fields[:own], &letter{
		text("dlq-stream"), text("dlq-group"), text("dlq-consumer"), text("dlq-id"), text("dlq-reason"), intOf(named(added, "dlq-deliveries")),
	}
}

// readMessage reads an entry that was asked for with CUT.
func readMessage(key string, row resp.Value) *message {
	m := &message{Key: key, ID: textOf(at(row, 0)), Bytes: intOf(at(row, 2))}
	m.Fields, m.Letter = readFields(at(row, 1))
	m.Cut, m.Fields = len(m.Fields) > listFields, m.Fields[:min(len(m.Fields), listFields)]
	for i, f := range m.Fields {
		if len(f.Value) == listBytes { // the server may have cut a character
			m.Cut, m.Fields[i].Value = true, cut(f.Value, listBytes-1)+"…"
		}
	}
	return m
}

// equality matches a search for the value of one field.
var equality = regexp.MustCompile(`^([\pL\w.-](?:\."[^"]*"|[\pL\w.-]|\[-?\d+\])*) ?= ?([^=].*)$`)

// expression matches a search that is a filter.
var expression = regexp.MustCompile(`^(\(|!|(?i:not) )*\$?\.|["'] (not )?in \.`)

// choosers returns the options of XSEARCH and XREDRIVE for the parameters of a page. A search is an
// expression, field=value, or a text that any value has.
func choosers(f form) (words []string) {
	for _, name := range []string{"stream", "group", "reason"} {
		if f[name] != nil {
			words = append(words, strings.ToUpper(name), f.get(name))
		}
	}
	search := cmp.Or(f.typed("q"), f.get("search")) // as typed, or as a button passes it on
	parts := equality.FindStringSubmatch(search)
	switch {
	case search == "":
		return words
	case expression.MatchString(search):
		return append(words, "FILTER", search)
	case parts != nil:
		return append(words, "FILTER", "."+parts[1]+` == "`+strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(parts[2])+`"`)
	}
	return append(words, "TEXT", search)
}

// found is the result of a search from an id back.
type found struct {
	Messages []*message
	Examined int64
	Next     string // id at which to go on; "" at the end of the stream
}

// search lists at most `count` messages that match. It asks once, and goes on until the deadline.
func (v *visit) search(key, from string, options []string, count int, deadline time.Time) (f found) {
	f.Examined, f.Next = v.walk(key, from, deadline, func() []string {
		return append(slices.Clone(options), "COUNT", strconv.Itoa(count-len(f.Messages)), "CUT", strconv.Itoa(listBytes))
	}, func(matches []resp.Value) bool {
		for _, row := range matches {
			f.Messages = append(f.Messages, readMessage(key, row))
		}
		return len(f.Messages) < count
	})
	return f
}

// walk sends XSEARCH again and again while take returns true, until the deadline.
func (v *visit) walk(key, from string, deadline time.Time, options func() []string, take func(matches []resp.Value) bool) (examined int64, next string) {
	for more := true; more; {
		reply := v.ask(key, append([]string{"XSEARCH", key, from}, options()...)...)
		examined, from = examined+intOf(named(reply, "examined")), textOf(named(reply, "next"))
		more = take(named(reply, "matches").Elems) && from != "" && v.console.now().Before(deadline)
	}
	return examined, from
}

// progress tells how far a search of one stream has got.
type progress struct {
	Searching bool
	Examined  int64 // with the pages before
	Length    int64
	Further   string // address of the next page; "" at the end
	Continues bool   // nothing was found yet, so the script goes on by itself
}

func (v *visit) progressOf(f found, length int64, searching bool) progress {
	p := progress{Searching: searching, Examined: v.number("seen") + f.Examined, Length: length}
	if f.Next != "" {
		p.Further, p.Continues = v.Here("from", f.Next, "at", "", "zone", "", "seen", strconv.FormatInt(p.Examined, 10)), len(f.Messages) == 0
	}
	return p
}
