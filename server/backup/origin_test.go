package backup

import (
	"strings"
	"testing"
)

func TestLineages(t *testing.T) {
	of := func(lineage, owner string) Author { return Author{Origin: Origin{Lineage: lineage}, Owner: owner} }
	for _, c := range []struct {
		name, want string
		authors    []Author
	}{
		{"an empty replacement", "a b", []Author{of("a", "a"), of("b", "b")}},
		{"a restore after it", "a b a", []Author{of("a", "a"), of("b", "b"), of("a", "c")}},
		{"one node knows the origin", "a a a", []Author{of("a", "a"), of("c", "c"), of("a", "c")}},
		{"a takeover in 0.4.0, and an upgrade", "a a a", []Author{of("", "a"), of("", "b"), of("b", "b")}},
		{"an empty replacement of 0.4.0", "a b", []Author{of("", "a"), of("b", "b")}},
		{"single backups of 0.4.0 come first", "a a a b", []Author{{}, {}, of("a", ""), of("b", "")}},
		{"one of them connects nothing", "a a b", []Author{of("a", ""), {}, of("b", "")}},
		{"nor does one of a cluster", "a b a", []Author{of("a", ""), of("b", ""), {Cluster: "a"}}},
	} {
		if got := strings.Join(Lineages(c.authors), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
