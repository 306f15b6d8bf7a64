package console

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine/streams"
	"github.com/streamd/streamd/stream"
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
	Job     string // the name of a named job, whose field is not among Fields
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
	Error                               string // "": no worker has reported one
}

// letterFields is the number of these fields, with dlq-at and without dlq-error.
const letterFields = 7

// reasons explain the values of dlq-reason.
var reasons = map[string]string{
	"maxdeliver": "every delivery failed (MAXDELIVER)",
	"fatal":      "a worker gave it up (XNACK FATAL)",
	"expired":    "its TTL ended before it was done",
}

// Why returns the reason in words.
func (l *letter) Why() string { return cmp.Or(reasons[l.Reason], l.Reason) }

// Counted reports whether Deliveries is a number worth telling.
func (l *letter) Counted() bool { return l.Deliveries > 0 && l.Deliveries != givenUp }

// ErrorLine returns the error in one line.
func (l *letter) ErrorLine() string { return string(streams.ErrorSummary([]byte(l.Error))) }

// readFields returns the fields of a message, and those of a dead letter apart.
func readFields(texts resp.Value) (fields []messageField, l *letter) {
	for pair := range slices.Chunk(texts.Elems, 2) {
		fields = append(fields, messageField{textOf(pair[0]), textOf(pair[1])})
	}
	own := len(fields) - letterFields
	if own > 0 && fields[own].Name != "dlq-stream" && fields[len(fields)-1].Name == "dlq-error" {
		own--
	}
	if own < 0 || fields[own].Name != "dlq-stream" {
		return fields, nil
	}
	added := resp.Value{Elems: texts.Elems[2*own:]}
	text := func(name string) string { return textOf(named(added, name)) }
	return fields[:own], &letter{
		text("dlq-stream"),
		text("dlq-group"),
		text("dlq-consumer"),
		text("dlq-id"),
		text("dlq-reason"),
		intOf(named(added, "dlq-deliveries")),
		text("dlq-error"),
	}
}

// readMessage reads an entry that was asked for with CUT.
func readMessage(key string, row resp.Value) *message {
	m := &message{Key: key, ID: textOf(at(row, 0)), Bytes: intOf(at(row, 2))}
	m.Fields, m.Letter = readFields(at(row, 1))
	if m.Letter != nil && len(m.Letter.Error) == listBytes {
		m.Letter.Error = cut(m.Letter.Error, listBytes-len("…")) + "…"
	}
	m.Job, m.Fields = splitJob(m.Fields)
	if len(m.Job) == listBytes {
		m.Job = cut(m.Job, listBytes-1) + "…"
	}
	m.Cut, m.Fields = len(m.Fields) > listFields, m.Fields[:min(len(m.Fields), listFields)]
	for i, f := range m.Fields {
		if len(f.Value) == listBytes { // the server may have cut a character
			m.Cut, m.Fields[i].Value = true, cut(f.Value, listBytes-1)+"…"
		}
	}
	return m
}

// walkProgress says how far a walk has got.
type walkProgress struct {
	Examined int64
	Next     string // id at which to go on; "" at the end of the stream
	cost     time.Duration
}

// searchResult is the result of a backward search from an id.
type searchResult struct {
	Messages []*message
	walkProgress
}

// maxFollowed is the number of streams up to which each refresh searches their newest messages.
const maxFollowed = 3

// follow is like search, for one of the n streams of a page. If a refresh reuses a long search,
// follow searches only the newest messages again.
func (v *visit) follow(key, from string, options []string, n int, deadline time.Time) searchResult {
	count := max(pageRows/n, 1)
	command := slices.Concat([]string{"XSEARCH", key, from, "COUNT", strconv.Itoa(count)}, options)
	f, reused := v.console.searches.reuse(v, command, func() (searchResult, time.Duration) {
		f := v.search(key, from, options, count, deadline)
		return f, f.cost * time.Duration(n)
	})
	if !reused || n > maxFollowed {
		return f
	}
	newest := v.search(key, from, options, count, time.Time{})
	if newest.Next == "" || len(newest.Messages) == count {
		return newest
	}
	next, _ := stream.ParseID([]byte(newest.Next), 0)
	for _, m := range f.Messages {
		if id, _ := stream.ParseID([]byte(m.ID), 0); !next.Less(id) {
			newest.Messages = append(newest.Messages, m)
		}
	}
	f.Messages = newest.Messages
	if len(f.Messages) > count {
		f.Messages, f.Next = f.Messages[:count], f.Messages[count].ID
	}
	return f
}

// search lists at most `count` messages that match. It sends at least one XSEARCH, and continues
// until the deadline.
func (v *visit) search(key, from string, options []string, count int, deadline time.Time) (f searchResult) {
	f.walkProgress = v.walk(key, from, deadline, func() []string {
		return append(slices.Clone(options), "COUNT", strconv.Itoa(count-len(f.Messages)), "CUT", strconv.Itoa(listBytes))
	}, func(matches []resp.Value) bool {
		for _, row := range matches {
			f.Messages = append(f.Messages, readMessage(key, row))
		}
		return len(f.Messages) < count
	})
	return f
}

// These bound the cost of each further XSEARCH and of each entry. A walk that takes longer has
// spent the rest waiting, which uses no CPU.
const (
	maxCallCost  = 5 * time.Millisecond
	maxEntryCost = 2 * time.Microsecond
)

// walk sends XSEARCH again and again while take returns true, until the deadline.
func (v *visit) walk(key, from string, deadline time.Time, options func() []string, take func(matches []resp.Value) bool) walkProgress {
	r, began := walkProgress{Next: from}, v.console.now()
	for bound := time.Duration(0); ; bound += maxCallCost {
		reply := v.ask(key, append([]string{"XSEARCH", key, r.Next}, options()...)...)
		r.Examined, r.Next = r.Examined+intOf(named(reply, "examined")), textOf(named(reply, "next"))
		if !take(named(reply, "matches").Elems) || r.Next == "" || !v.console.now().Before(deadline) {
			r.cost = min(v.console.now().Sub(began), bound+time.Duration(r.Examined)*maxEntryCost)
			return r
		}
	}
}

// progress says how far the search of one stream has got.
type progress struct {
	Searching bool
	Examined  int64 // includes the earlier pages
	Length    int64
	Further   string // address of the next page; "" at the end
	Continues bool   // nothing was found yet, so the script goes on by itself
}

func (v *visit) progressOf(f searchResult, length int64, searching bool) progress {
	p := progress{Searching: searching, Examined: v.number("seen") + f.Examined, Length: length}
	if f.Next != "" {
		p.Further = v.Here("from", f.Next, "at", "", "zone", "", "seen", strconv.FormatInt(p.Examined, 10))
		p.Continues = len(f.Messages) == 0
	}
	return p
}
