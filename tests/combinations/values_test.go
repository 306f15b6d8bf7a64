package combinations

import (
	"cmp"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// keySets are so small that streams become each other's DLQ and target. With several shards, a and
// b are in different ones.
var keySets = [][]string{
	{"a"}, {"a", "b"}, {"a", "{a}:dead"}, {"a", "{a}:t"}, {"a", "b", "{a}:dead", "{a}:t"},
}

// The first field of a message has its token. All runs of a schedule share one.
const (
	tokenField = "msg"
	runField   = "run"
)

// registers is the code of a library, without its first line.
const registers = "redis.register_function('f', function() end)"

// vocabulary has the values of arguments, by their token or else their name in the grammar. All
// others get small numbers. TestCombinations tells when a new argument needs a row.
var vocabulary = map[string][]string{
	"duration":      {"50ms", "50ms", "200ms", "200ms", "1s", "1h", "0"},
	"durations":     {"0", "50ms", "50ms,1s"},
	"size":          {"1", "100", "400", "0"},
	"rate":          {"1/100ms", "3/1s", "0"},
	"choice":        {"yes", "no"},
	"text":          {"k", "n", "j.k", ""},
	"field":         {"k", "n", "j.k", "count"},
	"expression":    {`.k == "x"`, `.k == "y"`, `.n == 1`},
	"name":          {"t", "u"},
	"group":         {"g", "g", "g", "h"},
	"consumer":      {"w", "v"},
	"receipt":       {"0:1", "0:1", "0:1", "0:2"}, // see receiptBook
	"pattern":       {"*", "a*"},
	"key-pattern":   {"*", "a", "b", "{a}:*", "*:dead"},
	"group-pattern": {"*", "g", "h"},
	"reason":        {"maxdeliver", "fatal", "expired"},
	"line":          {"k", "n", ""},
	"rule":          {"* * * * *", "@hourly"},
	"zone":          {"UTC", "Europe/Berlin"},
	"type":          {"stream", "list"},
	"milliseconds":  {"0", "50", "50", "300", "300", "2000"},
	"min-idle-time": {"0", "0", "50"},
	"ttl":           {"0", "300"},
	"maxsize":       {"1", "200"},
	"library-name":  {"a", "b"},
	"function-code": {"#!lua name=a\n" + registers, "#!lua name=b\n" + registers},
	"DELAYFIELD":    {"d", "j.d", ""},
	"TTLFIELD":      {"d", "j.d", ""},
	"WINDOW":        {"200ms", "1s", "2s"},
	"EVERY":         {"200ms", "1s", "1s"},
}

// rejects reports whether a filter of the vocabulary keeps a message from its group.
func rejects(filter string, b body) bool {
	name, value, ok := strings.Cut(filter, " == ")
	return ok && b.field(name[1:]) != strings.Trim(value, `"`)
}

// fields returns a new message.
func (d *draft) fields() []string {
	g := d.generator
	g.tokens++
	fields := []string{tokenField, "m" + itoa(g.tokens), "k", pick(g, "x", "y")}
	if strings.HasPrefix(d.spec.Name, "xschedule") {
		fields[0] = runField
	}
	return append(fields, pick(g, nil, []string{"n", "1"}, []string{"d", "100ms"}, []string{"j", `{"k":"x","d":"1s"}`})...)
}

// value draws the value of an argument.
func (d *draft) value(a argument) string {
	g := d.generator
	if o, ok := d.option(a); ok {
		switch {
		case g.chance(0.05):
			return policy.Default
		case o == policy.DeadLetters:
			return pick(g, append([]string{"{*}:dead", "{*}:t"}, g.keys...)...)
		case a.name == "choice":
			words := strings.Split(strings.ReplaceAll(o.Row().Takes(), " or ", ", "), ", ")
			if g.chance(0.8) {
				words = slices.DeleteFunc(words, func(word string) bool { return word == o.Row().Default })
			}
			return favor(g, a.token, words...)
		}
	}
	if value := d.fromState(a); value != "" {
		return value
	}
	values := vocabulary[a.token]
	if values == nil {
		values = vocabulary[a.name]
	}
	if values == nil && d.spec.Group == "stream" && g.chance(g.extremes) {
		return pick(g, "-1", "1000000000000000", "9223372036854775807")
	}
	if values == nil {
		values = []string{"1", "1", "2", "2", "3", "5", "0"}
	}
	return favor(g, cmp.Or(a.token, a.name), values...)
}

// fromState draws a value that depends on the state or on the rest of the command, else "".
func (d *draft) fromState(a argument) string {
	g, ofStreams := d.generator, d.spec.Group == "stream"
	switch {
	case a.kind == "key" && !d.keyed:
		d.keyed = true
		return d.key
	case a.kind == "key" && g.chance(0.5):
		return favor(g, "target", g.keys...)
	case a.kind == "key", strings.HasSuffix(a.name, "key"), a.name == "stream":
		return pick(g, g.keys...)
	case a.kind == "unix-time":
		ms := g.run.node.nowMS + pick[int64](g, -100, 50, 300, 2000)
		if strings.HasSuffix(a.name, "-seconds") {
			ms /= 1000
		}
		return itoa(ms)
	case strings.HasPrefix(a.name, "num"):
		return itoa(int64(d.length))
	case strings.HasSuffix(a.name, "db"), d.spec.Name == "swapdb":
		return pick(g, "0", "1")
	case a.name == "serialized-value":
		return g.payload
	case a.name == "group":
		return d.group
	case a.name == "consumer" && g.chance(0.7):
		return d.consumer
	case ofStreams && a.name == "start":
		return pick(g, "-", "0", d.id())
	case ofStreams && a.name == "end":
		return pick(g, "+", d.id())
	case a.name == "id" && strings.Contains(d.spec.Args, "<* | id>"):
		return d.newID()
	case a.name == "id" && d.spec.Name == "xreadgroup" && g.chance(0.9):
		return ">"
	case a.name == "id" && d.spec.Name == "xgroup|create" && g.chance(0.8):
		return "0"
	case a.name == "id", a.name == "lastid", strings.HasSuffix(a.name, "-id"), a.name == "threshold" && slices.Contains(d.words, "MINID"):
		return d.id()
	}
	return ""
}

// id mostly returns an id that the subject has.
func (d *draft) id() string {
	if len(d.ids) > 0 && d.chance(0.85) {
		return pick(d.generator, d.ids...).String()
	}
	return pick(d.generator, "0-0", "1-0", d.newID())
}

// newID returns an id that a producer may choose: from a counter, or from a clock of its own.
func (d *draft) newID() string {
	if d.chance(d.extremes) {
		const most = "18446744073709551615"
		return pick(d.generator, most+"-"+most, most+"-18446744073709551614", "9223372036854775807-0", "1-"+most)
	}
	next, nowMS := int64(1), d.run.node.nowMS
	if q := d.run.view[dbKey{d.run.db, d.key}]; q != nil {
		if favor(d.generator, "counter", "ms", "ms", "ms", "seq") == "seq" {
			return stream.ID{MS: q.last.MS, Seq: q.last.Seq + 1}.String()
		}
		next += int64(q.last.MS % (2 * firstMS))
	}
	ms := max(next, favor(d.generator, "producer", 0, 0, 0, nowMS-300, nowMS+300))
	return itoa(ms) + pick(d.generator, "-0", "-0", "-0", "-*")
}
