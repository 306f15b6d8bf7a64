package console

import (
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/streamd/streamd/resp"
)

var ownMarkup = regexp.MustCompile(`<span class="(?:bytes|faint)">|</span>|</?bdi>`)

// FuzzText: any bytes survive a link and a command line, and become no markup.
func FuzzText(f *testing.F) {
	for _, s := range []string{
		"", "a b", `\x41\\`, "<script>'\"&", "\xff\x00\r\n", "é\u202e👩\u200d💻", "{a}:dead", strings.Repeat("é", 100),
	} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if e := escape(s); unescape(e) != s || !utf8.ValidString(e) || strings.ContainsAny(e, "\x00\r\n") {
			t.Errorf("escape gives %q", e)
		}
		if words, err := resp.SplitWords([]byte(commandLine([]string{"X", s}))); err != nil || !slices.Equal(words, []string{"X", s}) {
			t.Errorf("the command line is read as %q, %v", words, err)
		}
		for _, markup := range []string{string(showText(s)), string(showName(s))} {
			if rest := ownMarkup.ReplaceAllString(markup, ""); strings.ContainsAny(rest, "<>\"'\u202e") || !utf8.ValidString(rest) {
				t.Errorf("shown as %q", markup)
			}
		}
		if escape(s) == s && html.UnescapeString(string(showText(s))) != s {
			t.Errorf("text is shown as %q", showText(s))
		}
	})
}

func TestChoosers(t *testing.T) {
	for typed, want := range map[string]string{
		"":                   "",
		"4711":               "TEXT 4711",
		"ann@example.com":    "TEXT ann@example.com",
		"a == b":             `FILTER .a == "b"`,
		"data.amount > 200":  "FILTER .data.amount > 200",
		"amount>=2.5":        "FILTER .amount >= 2.5",
		"Unit price < limit": `FILTER ."Unit price" < .limit`,
		`region=eu and (n != 1 or note == "a and b")`: `FILTER .region == "eu" and (.n != 1 or .note == "a and b")`,
		"code not in (200, 204)":                      "FILTER .code not in (200, 204)",
		`name="Ann"`:                                  `FILTER .name == "Ann"`,
		"day >= 2030-12-01":                           "FILTER .day >= 2030-12-01",
		"song=rock and roll":                          `FILTER .song == "rock and roll"`,
		"url=/?a=b":                                   `FILTER .url == "/?a=b"`,
		`"a > 1"`:                                     "TEXT a > 1",
		`"a":"b"`:                                     `TEXT "a":"b"`,
		"Ann <ann@example.com>":                       "TEXT Ann <ann@example.com>",
		"YQ==":                                        "TEXT YQ==",
		"made in Italy":                               "TEXT made in Italy",
		"a->b":                                        "TEXT a->b",
		"order=4711":                                  `FILTER .order == "4711"`,
		`data.name = say "hi"`:                        `FILTER .data.name == "say \"hi\""`,
		".amount > 100":                               "FILTER .amount > 100",
		"not .paid":                                   "FILTER not .paid",
	} {
		if got := strings.Join(choosers(form{"q": {typed}, exactParam: {"yes"}}), " "); got != want {
			t.Errorf("%q: got %s, want %s", typed, got, want)
		}
	}
}

func TestIndented(t *testing.T) {
	deep := strings.Repeat("[", 5000) + strings.Repeat("]", 5000)
	for value, want := range map[string]string{`{"a":[1]}`: "{\n  \"a\": [\n    1\n  ]\n}", "17": "", "{no": "", deep: ""} {
		if got := indented(value); got != want {
			t.Errorf("%.20s: got %.100q", value, got)
		}
	}
}
