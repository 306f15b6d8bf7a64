package policy

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the tables of docs/reference/options.md")

const optionsPage = "../../docs/reference/options.md"

// TestOptionsPage: the tables in docs/reference/options.md are the ones that the program makes.
func TestOptionsPage(t *testing.T) {
	page, err := os.ReadFile(optionsPage)
	if err != nil {
		t.Fatal(err)
	}
	want := string(page)
	for scope, heading := range map[Scope]string{OfStreams: "## Options of a stream\n\n", OfGroups: "## Options of a group\n\n"} {
		head, rest, found := strings.Cut(want, heading)
		_, tail, ends := strings.Cut(rest, "\n\n")
		if !found || !ends {
			t.Fatalf("the page has no table under %q", heading)
		}
		want = head + heading + optionsTable(scope) + "\n" + tail
	}
	switch {
	case want == string(page):
	case !*update:
		t.Error("docs/reference/options.md is stale: run go test ./internal/policy -run OptionsPage -update")
	default:
		if err := os.WriteFile(optionsPage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// spellings removes the examples and limits that the page gives once, under "Spellings".
var spellings = strings.NewReplacer(
	" such as 500ms, 30s, 10m, 12h or 7d, at most 36500d, or 0", "",
	" such as 500ms, 30s, 10m, 12h or 7d", "", " such as 65536, 64kb, 10mb or 1gb", "",
	" from 0 to 1000000000000000", "", " of at most 1024 bytes", "",
	"a number from 1 to 1000000000000000 and a duration, such as 100/1s or 5/10m, or 0", "a rate")

// effects rewords texts for the page that released replies have to keep.
var effects = strings.NewReplacer(
	"it holds for what commands trim", "it applies only to trimming by commands",
	"no XADD refused", "no XADD is refused",
	"the limit is for claims", "the limit applies only to claims")

// condition says when a need is not met. Replies use Need.String, which omits KEEP.
func condition(need Need) string {
	var names []string
	for _, v := range need.oneOf {
		if v.Text == "no" && len(need.oneOf) == 1 {
			return "With `" + v.Option.String() + " yes`"
		}
		names = append(names, "`"+strings.TrimSpace(v.Option.String()+" "+v.Text)+"`")
	}
	return "Without " + orList(names)
}

func optionsTable(s Scope) string {
	var b strings.Builder
	b.WriteString("| option | default | takes | meaning |\n|---|---|---|---|\n")
	for _, o := range Options(s) {
		r := o.Row()
		shown := "`" + r.Default + "`"
		if r.Default == "" {
			shown = "empty"
		}
		what := r.What
		for _, need := range r.Needs {
			what += ". " + condition(need) + ", " + effects.Replace(need.Alone)
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", r.Name, shown, spellings.Replace(r.Takes()), what)
	}
	return b.String()
}
