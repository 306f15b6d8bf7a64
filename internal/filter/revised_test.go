package filter

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/field"
)

// outcome returns "true", "false" or the error.
func outcome(text string, g field.Grammar) string {
	entry := append(*order(),
		bytes.Split([]byte(`region|us|day|2026-12-05|at|2026-12-01T00:30:00+01:00|s|1796083200.5|ms|1796083200000|5|x|`+
			`p|"{\"id\":4}"|twice|"[\"gift\"]"|d|{"a":{"b":1},"a.b":2,"l":[7],"@t":3}`), []byte("|"))...)
	f, err := ParseAs(text, g)
	if err != nil {
		return "error " + err.Error()
	}
	return fmt.Sprint(new(Matcher).Match(f, &entry))
}

func TestBothGrammars(t *testing.T) {
	for _, c := range [][3]string{
		{`.region in ('us-east')`, "true", "false"},
		{`.region not in (('us-east'))`, "false", "true"},
		{`.region IN ('eu', 'us')`, "error", "true"},
		{`.region in ('us',)`, "error", "true"},
		{`.zip in (1234)`, "error", "true"},
		{`.zip in ()`, "error", "false"},
		{`"gift" in (.tags)`, "true", "true"},
		{`.region in (["us"])`, "true", "true"},
		{`"gif" in .twice`, "true", "false"},
		{`.day >= 2026-12-01`, "false", "true"},
		{`2026-12-06 > .day`, "false", "true"},
		{`.day in [2026-12-04,2026-12-05]`, "error", "true"},
		{`.at == 2026-12-01`, "false", "true"},
		{`.at < 2026-12-01T00:00:00Z`, "error", "true"},
		{`.at == 2026-11-30 23:30 and .vip`, "error", "true"},
		{`.ms == 2026-12-01 and .s == 2026-12-01`, "false", "true"},
		{`.s > 2026-12-01T00:00:00.499Z`, "error", "true"},
		{`.type >= 2026-12-01`, "false", "false"},
		{`.day > 2026-02-30`, "false", "no date"},
		{`.day > 2026/12/01`, "false", "no date"},
		{`.day > 12/01/2026`, "false", "no date"},
		{`.day > 2026-12`, "false", "no date"},
		{`.day > 2026-12-01T9`, "error", "no date"},
		{`.day > 2026-12-01 - 7`, "false", "only numbers"},
		{`.id == 1796083200000-1`, "false", "quotes"},
		{`.id == 5-0`, "false", "quotes"},
		{`.phone == 030-1234`, "false", "quotes"},
		{`2026 - 12 - 01 == 2013 and 10-2 == 8 and 86400/60/60 == 24 and 1-0.5 == 0.5`, "true", "true"},
		{`.amount > .5`, "false", "write 0.5"},
		{`.amount * .5 > 1`, "false", "write 0.5"},
		{`.5 == "x" and .type != ."5"`, "true", "true"},
		{`.d."a.b" == 2`, "false", "true"},
		{`.d."a.b" == 1`, "true", "false"},
		{`."d.a".b == 1`, "true", "true"},
		{`.p.id == 4`, "false", "true"},
		{`.d.l.0 == 7`, "false", "true"},
		{`$.d.l[0]==7`, "error", "true"},
		{`.d.@t == 3`, "error", "true"},
	} {
		old, now := outcome(c[0], field.Original), outcome(c[0], field.Revised)
		if !strings.HasPrefix(old, c[1]) || !strings.Contains(now, c[2]) || old != now && Differs(c[0]) == field.Same {
			t.Errorf("%s is %q and %q with difference %d, want %q", c[0], old, now, Differs(c[0]), c[1:])
		}
	}
}

func TestOrdinaryFiltersNeedNoNewGrammar(t *testing.T) {
	for _, text := range append(holding, failing...) {
		if Differs(text) == field.Other || outcome(text, field.Original) != outcome(text, field.Revised) {
			t.Errorf("the grammars disagree about %s", text)
		}
	}
}

// FuzzDiffers: a filter that may be stored in the original grammar is valid there.
func FuzzDiffers(f *testing.F) {
	for _, text := range append(holding, `.d.l[0] in (1, 2026-12-01T10:00Z,)`, `$.a > -.5`) {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		old, now := outcome(text, field.Original), outcome(text, field.Revised)
		if d := Differs(text); d == field.Same && old != now || d == field.Wider && strings.HasPrefix(old, "error") {
			t.Errorf("%q is %q and %q, with difference %d", text, old, now, d)
		}
	})
}
