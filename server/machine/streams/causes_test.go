package streams

import (
	"strings"
	"testing"
)

func TestErrorCause(t *testing.T) {
	const trace = "Traceback (most recent call last):\n  File \"a.py\", line 3, in f\n" +
		"    g()\n  File \"a.py\", line 9, in g\n    x\n    ^\n"
	for text, want := range map[string]string{
		"": "",
		"order 4711: bad amount 12,50.\n  at bill.js:7":   "order #: bad amount #.",
		"no user ann.lee@example.com in ab-12f-c, Müller": "no user # in #, Müller",
		"HTTP 503 for order 503":                          "HTTP 503 for order #",
		"the address has no @":                            "the address has no @",
		"no '@' or @@ in @ann, ann@ or 7":                 "no '@' or @@ in #, # or #",
		"exit status 2":                                   "exit status 2",
		trace + "KeyError: 'amount'\nmore":                "KeyError: 'amount'",
		trace + "KeyError: 1\n\nDuring handling…\n\n" + trace + "ValueError: order 7\n": "ValueError: order #",
		trace:                               "Traceback (most recent call last):",
		"12345 " + strings.Repeat("ü", 300): "# " + strings.Repeat("ü", 99),
	} {
		if got := ErrorCause([]byte(text)); string(got) != want || string(ErrorCause(got)) != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
