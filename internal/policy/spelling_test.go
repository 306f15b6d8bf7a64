package policy

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/field"
)

func TestSpellings(t *testing.T) {
	// A result that begins with ! is a part of the error.
	for o, cases := range map[Option]map[string]string{
		MaxAge: {
			"1m30s":     "90s",
			"1.5h":      "90m",
			".5s":       "500ms",
			"1h0m0s":    "1h",
			"1h 30min":  "90m",
			"2 Weeks":   "14d",
			"010.0s":    "10s",
			"6M":        "6m",
			"PT1M30S":   "90s",
			"P1DT12H":   "36h",
			"6mo":       "!Months",
			"1y":        "!Months",
			"P6M":       "!Months",
			"1M2d":      "!Larger units",
			"1s1s":      "!Larger units",
			"0.0001s":   "!whole milli",
			"1m30":      "!",
			"-1s":       "!",
			"1e3s":      "!",
			"1,5h":      "!",
			"1..5s":     "!",
			"PT":        "!",
			"P1T2H":     "!",
			"36500d1ms": "!",
		},
		MaxBytes: {
			"1.5gb":    "1536mb",
			"10 MiB":   "10mb",
			"1Gi":      "1gb",
			"100b":     "100",
			"0.1kb":    "102",
			"0.0001kb": "!",
			"1.5b":     "!",
			"1m":       "!",
			"1025tb":   "!",
		},
		Rate: {
			"100/s":   "100/1s",
			"5 / min": "5/1m",
			"1/1m30s": "1/90s",
			"0.5/s":   "1/2s",
			"0/s":     "!",
			"1/":      "!",
			"1/mo":    "!",
			"/s":      "!",
			"1k/s":    "!",
		},
		Backoff: {"1s, 10s": "1s,10s", "1m30s , 0": "90s,0", "1s 10s": "!"},
	} {
		for given, want := range cases {
			got, err := o.Parse([]byte(given))
			part, fails := strings.CutPrefix(want, "!")
			if fails != (err != nil) || fails && !strings.Contains(err.Error(), part) || !fails && got != want {
				t.Errorf("%s %q: %q, %v, want %q", o, given, got, err, want)
			}
		}
	}
}

func TestLooksLikeMonths(t *testing.T) {
	for given, want := range map[string]bool{
		"6M":    true,
		"1.5 M": true,
		"100/M": true,
		"6m":    false,
		"0M":    false,
		"1H30M": false,
		"PT6M":  false,
		"6MS":   false,
	} {
		if LooksLikeMonths(given) != want {
			t.Errorf("%s: want %v", given, want)
		}
	}
}

// TestStoredGrammar: each value comes back with its grammar, also one that is refused today.
func TestStoredGrammar(t *testing.T) {
	const stored = "\x04\x06FILTER\x07.a > .5\x0aKEYFIELD/2\x02.k\x05TTL/2\x0360M\x08TTLFIELD\x04a..b"
	want := Values{
		[]Value{
			{TTL, field.Revised, "60M"},
			{TTLField, field.Original, "a..b"},
			{KeyField, field.Revised, ".k"},
			{Filter, field.Original, ".a > .5"},
		},
	}
	v, _, err := ReadValues([]byte(stored))
	if err != nil || !v.Equal(want) || string(v.Append(nil)) != stored {
		t.Fatalf("%v, %v", v, err)
	}
	if ttl, _ := v.Get(TTL); ttl != "1h" || len(v.Warnings()) != 3 || (List{}).GroupRules("s", "g", v).Filter == nil {
		t.Errorf("TTL %s, warnings %v, or the filter is gone", ttl, v.Warnings())
	}
}
