package policy

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/field"
)

func listOf(policies ...Policy) (l List) {
	for _, p := range policies {
		l = l.With(p)
	}
	return l
}

func explained(all []Setting) string {
	var lines []string
	for _, s := range all {
		if s.Source() != "default" {
			lines = append(lines, fmt.Sprintf("%s %s (%s)", s.Option, s.Text, s.Source()))
		}
	}
	return strings.Join(lines, "; ")
}

func TestExplain(t *testing.T) {
	l := listOf(
		Policy{Name: "20-all", Match: "*", Values: values(t, "MAXLEN", "1000", "VISIBILITY", "30s", "DLQ", "failed")},
		Policy{Name: "10-jobs", Match: "jobs:*", Values: values(t, "MAXLEN", "5", "MAXAGE", "1d")},
		Policy{Name: "15-slow", Match: "jobs:*", Group: "slow*", Values: values(t, "VISIBILITY", "1h", "DLQ", "{*}:slow")},
		Policy{Name: "30-one", Match: "one", Whole: true, Values: values(t, "DLQ", "other")},
	)
	for _, c := range []struct {
		key, group string
		own        Values
		want       string
	}{
		{"jobs:a", "", Values{}, "MAXLEN 5 (policy 10-jobs); MAXAGE 1d (policy 10-jobs)"},
		{"jobs:a", "", values(t, "MAXLEN", "0"), "MAXLEN 0 (set); MAXAGE 1d (policy 10-jobs)"},
		{"mail", "", Values{}, "MAXLEN 1000 (policy 20-all)"},
		{"jobs:a", "slow1", Values{}, "VISIBILITY 1h (policy 15-slow); DLQ {*}:slow (policy 15-slow)"},
		{
			"jobs:a",
			"fast",
			values(t, "BACKOFF", "5s"),
			"VISIBILITY 30s (policy 20-all); BACKOFF 5s (set); DLQ {*}:dead (default: " +
				"the stream that policy 20-all names may be in another shard)",
		},
		{"jobs:a", "fast", values(t, "DLQ", "failed"), "VISIBILITY 30s (policy 20-all); DLQ failed (set)"},
	} {
		scope := OfStreams
		if c.group != "" {
			scope = OfGroups
		}
		if got := explained(l.Explain(scope, c.key, c.group, c.own)); got != c.want {
			t.Errorf("%s %s: %s\nwant %s", c.key, c.group, got, c.want)
		}
	}
}

func TestRules(t *testing.T) {
	stream := Policy{
		Name:  "s",
		Match: "s*",
		Values: values(t,
			"MAXLEN", "5", "MAXAGE", "2s", "MAXBYTES", "1kb", "TRIMMODE", "ACKED", "DELETEACKED",
			"yes", "GROUPIDLE", "1m", "OVERFLOW", "REJECT", "DELAYFIELD", "in"),
	}
	group := Policy{
		Name:   "g",
		Match:  "s*",
		Group:  "g*",
		Whole:  true,
		Values: values(t, "VISIBILITY", "30s", "BACKOFF", "1s,1m", "MAXDELIVER", "3", "DLQ", "x", "CONSUMERTTL", "1h"),
	}
	l := listOf(stream, group)
	if got, want := l.StreamRules("s1", Values{}), (&StreamRules{
		MaxLen: 5, MaxAgeMS: 2000, MaxBytes: 1024, TrimMode: Acked, DeleteAcked: true, GroupIdleMS: 60000, Reject: true,
		DelayField: "in", DelayPath: field.Path{Text: "in"},
	}); !reflect.DeepEqual(got, want) {
		t.Errorf("rules of a stream: %+v, want %+v", got, want)
	}
	if got, want := l.GroupRules("s1", "g1", Values{}), (&GroupRules{
		VisibilityMS: 30000, BackoffMS: []int64{1000, 60000}, MaxDeliver: 3, DeadLetters: "x", OtherSlot: true, ConsumerTTLMS: 3600000,
	}); !reflect.DeepEqual(got, want) {
		t.Errorf("rules of a group: %+v, want %+v", got, want)
	}
	if l.StreamRules("s1", Values{}) != l.StreamRules("s2", Values{}) ||
		l.GroupRules("s1", "g1", Values{}) != l.GroupRules("s2", "g2", Values{}) {
		t.Error("streams under the same policies have rules of their own")
	}
	if l.StreamRules("t", Values{}) != nil || l.GroupRules("s1", "other", Values{}) != nil || (List{}).StreamRules("s1", Values{}) != nil {
		t.Error("rules where no policy applies")
	}
	if l.StreamRules("t", values(t, "MAXLEN", "0", "TRIMMODE", "KEEPREF")) != nil ||
		l.GroupRules("t", "g", values(t, "BACKOFF", "5s")) != nil {
		t.Error("rules that change nothing")
	}
	if r := l.GroupRules("t", "g", values(t, "CONSUMERTTL", "5s")); r.DeadLetters != "" {
		t.Errorf("a group that nobody wants dead letters of has them in %q", r.DeadLetters)
	}
	if r := l.GroupRules("t", "g", values(t, "DLQ", "{*}:dead")); r == nil {
		t.Error("a group whose DLQ is set has no dead letters")
	}
	l = l.Without("s")
	if l.StreamRules("s1", Values{}) != nil || l.Len() != 1 {
		t.Error("a policy that was deleted has rules")
	}
}

func TestListEncoding(t *testing.T) {
	l := listOf(
		Policy{Name: "b", Match: "k*", Values: values(t, "MAXLEN", "5")},
		Policy{Name: "a", Match: "*", Group: "g", Whole: true, Values: values(t, "DLQ", "x")},
	)
	l.Revision = 7
	const want = "\x07\x02" + "\x01a\x01*\x01g\x01\x01\x03DLQ\x01x" + "\x01b\x02k*\x00\x00\x01\x06MAXLEN\x015"
	if got := string(l.Append(nil)); got != want {
		t.Errorf("written as %q, want %q", got, want)
	}
	back, rest, err := ReadList([]byte(want + "rest"))
	if err != nil || string(rest) != "rest" || back.Revision != 7 || !reflect.DeepEqual(back.All(), l.All()) {
		t.Errorf("read as %+v, %q, %v", back, rest, err)
	}
	for i := range len(want) {
		if _, _, err := ReadList([]byte(want[:i])); err == nil {
			t.Errorf("%d bytes are a list", i)
		}
	}
}

func TestDeadLetterKey(t *testing.T) {
	for _, c := range []struct {
		pattern, key, want string
		keeps              bool
	}{
		{"{*}:dead", "s", "{s}:dead", true},
		{"{*}:dead", "jobs:{7}:a", "jobs:{7}:a:dead", true},
		{"{*}:dead", "a{}b", "{a{}b}:dead", true},
		{"dead:{*}", "s", "dead:{s}", true},
		{"*:dead", "s", "s:dead", false},
		{"{dead}{*}", "s", "{dead}{s}", false},
		{"failed", "s", "failed", false},
	} {
		if got := DeadLetterKey(c.pattern, c.key); got != c.want || keepsSlot(c.pattern) != c.keeps {
			t.Errorf("%s of %s: %s, keeps the slot: %t", c.pattern, c.key, got, !c.keeps)
		}
	}
}
