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
	for _, s := range []string{"", "a b", `\x41\\`, "<script>'\"&", "\xff\x00\r\n", "é\u202e👩\u200d💻", "{a}:dead", strings.Repeat("é", 100)} {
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
		"": "", "4711": "TEXT 4711", "ann@example.com": "TEXT ann@example.com", "a == b": "TEXT a == b",
		"order=4711": `FILTER .order == "4711"`, `data.name = say "hi"`: `FILTER .data.name == "say \"hi\""`,
		".amount > 100": "FILTER .amount > 100", "not .paid": "FILTER not .paid",
	} {
		if got := strings.Join(choosers(form{"q": {typed}}), " "); got != want {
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
