package policy

import (
	"fmt"
	"strings"
	"testing"
)

// TestLacking: an option that needs another one is reported, unless a policy provides that.
func TestLacking(t *testing.T) {
	l := listOf(
		Policy{Name: "jobs", Match: "jobs:*", Values: values(t, "VISIBILITY", "30s", "MAXLEN", "5")},
		Policy{Name: "failed", Match: "lists:*", Values: values(t, "DLQ", "{*}:failed")},
	)
	for _, c := range []struct {
		scope Scope
		key   string
		own   []string
		want  string
	}{
		{OfGroups, "s", nil, ""},
		{OfGroups, "s", []string{"MAXDELIVER", "3"}, "MAXDELIVER needs VISIBILITY"},
		{OfGroups, "s", []string{"MAXDELIVER", "0"}, ""},
		{OfGroups, "s", []string{"MAXDELIVER", "3", "VISIBILITY", "1s"}, ""},
		{OfGroups, "s", []string{"MAXDELIVER", "3", "VISIBILITY", "0"}, "MAXDELIVER needs VISIBILITY"},
		{OfGroups, "jobs:a", []string{"MAXDELIVER", "3", "BACKOFF", "5s"}, ""},
		{OfGroups, "s", []string{"BACKOFF", "1s"}, "BACKOFF needs VISIBILITY"},
		{OfGroups, "s", []string{"BACKOFF", "5s", "DLQ", "x"}, "BACKOFF needs VISIBILITY; DLQ needs MAXDELIVER or EXPIRED DLQ"},
		{OfGroups, "s", []string{"KEYORDER", "yes"}, "KEYORDER needs VISIBILITY; KEYORDER needs MAXDELIVER"},
		{OfGroups, "jobs:a", []string{"KEYPENDING", "2"}, "KEYPENDING needs KEYFIELD or KEYORDER yes"},
		{OfGroups, "lists:a", nil, "DLQ needs MAXDELIVER or EXPIRED DLQ"},
		{OfStreams, "s", []string{"OVERFLOW", "REJECT"}, "OVERFLOW needs MAXLEN or MAXBYTES"},
		{OfStreams, "jobs:a", []string{"OVERFLOW", "REJECT"}, ""},
		{OfStreams, "s", []string{"OVERFLOW", "TRIM", "TRIMMODE", "KEEPREF", "DELETEACKED", "no", "GROUPIDLE", "0"}, ""},
		{
			OfStreams,
			"s",
			[]string{"GROUPIDLE", "1d", "TRIMMODE", "DELREF", "MAXAGE", "1d"},
			"GROUPIDLE needs DELETEACKED yes or TRIMMODE ACKED",
		},
		{OfStreams, "s", []string{"GROUPIDLE", "1d", "DELETEACKED", "yes"}, ""},
		{OfStreams, "s", []string{"TRIMMODE", "ACKED"}, "TRIMMODE needs MAXLEN, MAXAGE or MAXBYTES"},
	} {
		var got []string
		for _, lack := range Lacking(l.Explain(c.scope, c.key, "", values(t, c.own...))) {
			got = append(got, fmt.Sprintf("%s needs %s", lack.Option, lack.Need))
		}
		if text := strings.Join(got, "; "); text != c.want {
			t.Errorf("%s %v: %q, want %q", c.key, c.own, text, c.want)
		}
	}
}

// TestPolicyLacking: a policy is checked for its own options only, and other policies for the same
// keys may provide the missing ones.
func TestPolicyLacking(t *testing.T) {
	l := listOf(
		Policy{Name: "all", Match: "*", Values: values(t, "BACKOFF", "5s")},
		Policy{Name: "jobs", Match: "jobs:*", Values: values(t, "VISIBILITY", "30s")},
	)
	for match, want := range map[string]int{"jobs:*": 0, "jobs:mail:*": 0, "other:*": 1, "*": 1} {
		if got := l.Lacking(&Policy{Name: "p", Match: match, Values: values(t, "MAXDELIVER", "5")}); len(got) != want {
			t.Errorf("%s: %v", match, got)
		}
	}
}
