package definitions

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestMistakesNameTheirLine(t *testing.T) {
	const stream, group = "streams:\n  q:\n", "streams:\n  q:\n    groups:\n      g:\n"
	for text, want := range map[string]string{
		"":                     "line 1: the file has neither",
		"# none\nstream:\n":    "line 2: the file has no 'stream': did you mean streams?",
		"streams:\n  - q\n":    "line 2: streams takes lines",
		"streams:\n\tq:\n":     "line 2: YAML indents with spaces",
		stream + "  q:\n":      "line 3: q is already defined in line 2",
		stream + "  m\xfcl:\n": "line 3: the text is not UTF-8",

		stream + "---\n" + stream:                    "line 5: stream q is already defined in line 2",
		stream + "    maxlen: 5\n    maxage: 7\n":    "line 4: MAXAGE cannot be '7'",
		stream + "    maxlen: 5\n    MAXLEN: 7\n":    "line 4: maxlen is already defined in line 3",
		stream + "    maxage: 6M\n":                  "line 3: in MAXAGE 6M, M means minutes",
		stream + "    maxage:\n":                     "line 3: maxage needs a value",
		stream + "    visibility: 5s\n":              "line 3: a stream has no 'visibility': that belongs to a group",
		stream + "    maxlen: 5\n   maxage: 1d\n":    "line 4: did not find expected key",
		group + "        visiblity: 5s\n":            "line 5: a group has no 'visiblity': did you mean visibility?",
		group + "        dlq: “dead”\n":              "line 5: dlq has typographic quotes",
		stream + "    ttl:\u00a01s\n    maxlen: 1\n": "line 4: this line or the one before has a non-breaking",
		group + "        filter: ! .paid\n":          "line 5: filter must be a single string. It needs quotes",
		group + "        filter: &f ! .paid\r":       "line 5: filter must be a single string. It needs quotes",
		group + "        dlq: !!a b\n":               "line 5: dlq must be a single string",
		group + "        dlq: null\n":                "line 5: dlq cannot be null",
		group + "        dlq: a\n         rate:0":    "line 5: dlq continues on the next line",
		"x-usual: {maxlen: 1}\n":                     "line 1: the file has neither",
		group + "        start: new\n":               "line 5: start takes",
		group + "        dlq: q\n":                   "line 5: DLQ cannot be 'q'",
		group + "        dlq: {*}:dead\n":            "line 5: did not find expected alphabetic or numeric character. A text needs quotes",
		group + "        filter: .a = = 1\n":         "line 5: FILTER",
		"policies:\n  p:\n    maxlen: 1\n":           "line 2: a policy needs a pattern",
		"policies:\n  p:\n    match: *jobs\n  o:\n":  "line 3: unknown anchor",
		"policies:\n  p: {match: a, ttl: default}\n": "line 2: a policy needs an option",
		"streams: &a\n  <<: [*a, *a, *a, *a]\n":      "line 1: ",

		stream + "    schedules:\n      s:\n        every: 1m\n":                                "line 4: a schedule needs the names",
		stream + "    schedules:\n      s:\n        fields: {a: b}\n        cron: 61 * * * *\n": "line 6: CRON cannot be",
		stream + "    totals:\n      t:\n        window: 1m\n        every: 7s\n":               "line 6: WINDOW must be a multiple",
	} {
		if _, err := Parse(text, math.MaxInt64); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func TestSpellingsGiveOneFile(t *testing.T) {
	set, err := Parse(`x-usual: &usual {visibility: 90 seconds, maxdeliver: 3}
streams:
  007:
    DeleteAcked: true
    totals: {t: {window: 60s, every: 1m, to: '{007}:t'}}
    groups:
      no: {<<: *usual, maxdeliver: 4, backoff: [1s, 60s]}
    schedules:
      s: {every: 1h, missed: yes, until: 2100-01-01T01:00:00+01:00, fields: {n: 1.50, b: true}}
`, math.MaxInt64)
	const want = `streams:
  007:
    deleteacked: yes
    groups:
      no:
        visibility: 90s
        backoff: '1s,1m'
        maxdeliver: 4
    schedules:
      s:
        every: 1h
        until: 2100-01-01T00:00:00Z
        fields: {n: 1.50, b: true}
    totals:
      t:
        window: 1m
`
	if err != nil || set.YAML() != want {
		t.Errorf("%v\n%s", err, set.YAML())
	}
}

func TestAnyTextSurvivesTheFile(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	parts := append(strings.Split("a| |:|#|'|\"|\\|*|{|,|-|<<|~|null|\n|\r|\t|\x00|\x1b|\xff|ü|\u0085|\u202e|\ufeff|1|?", "|"),
		strings.Repeat("k", 1100))
	text := func() (s string) {
		for range r.IntN(4) {
			s += parts[r.IntN(len(parts))]
		}
		return s
	}
	for range 1000 {
		set, key := newSet(), text()
		set.add(id{aStream, 0, key, ""})
		set.add(id{aGroup, 0, key, text()})
		d := set.add(id{aSchedule, 0, key, fmt.Sprintf("s%.100s", text())})
		d.options["every"], d.fields = "1h", []string{text(), text(), text(), text()}
		if back, err := Parse(set.YAML(), math.MaxInt64); err != nil || !maps.EqualFunc(back.all, set.all, same) {
			t.Fatalf("%s is read as %s%v", set.YAML(), back.YAML(), err)
		}
	}
}

func TestFileMustFitIntoMemory(t *testing.T) {
	numbered := func(format string, n int) string {
		var text strings.Builder
		for i := range n {
			_, _ = fmt.Fprintf(&text, format, i)
		}
		return text.String()
	}
	for name, text := range map[string]string{
		"streams": "streams:\n" + numbered("  s%d:\n", 500),
		"aliases": "x-g: &g\n  groups:\n" + numbered("    g%d:\n", 20) + "streams:\n" + numbered("  s%d: *g\n", 20),
		"list":    "streams: {}\nx-a:\n" + numbered("- %d\n", 10_000),
		"JSON":    `{"streams":{},"x-a":[` + numbered("%d,", 10_000) + "0]}",
	} {
		if _, err := Parse(text, 1<<20); err == nil || !strings.Contains(err.Error(), "1 MiB of memory") {
			t.Errorf("%s in 1 MiB: %v", name, err)
		}
		if _, err := Parse(text, 8<<20); err != nil {
			t.Errorf("%s in 8 MiB: %v", name, err)
		}
	}
}
