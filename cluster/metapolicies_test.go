package cluster

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/internal/policy"
)

// metaOfShards returns the state of a cluster of one node with the given number of shards and
// feature level.
func metaOfShards(level, shards int) *metaState {
	s := metaOf([]string{"a"}, memberOf("a", StateMember))
	s.Level, s.Shards = level, firstPlacement(shards, "a")
	return s
}

func TestMetaPolicies(t *testing.T) {
	options := func(pairs ...string) map[string]metaText {
		m := map[string]metaText{}
		for i := 0; i < len(pairs); i += 2 {
			m[pairs[i]] = metaText(pairs[i+1])
		}
		return m
	}
	jobs := metaPolicy{Name: "jobs", Match: "jobs:*", Options: options("VISIBILITY", "30s", "MAXLEN", "5")}
	groups := metaPolicy{Name: "groups", Match: "*", Group: "w*", Options: options("VISIBILITY", "1m")}
	badScope := metaPolicy{Name: "p", Match: "*", Group: "w*", Options: options("MAXLEN", "5")}
	s := metaOfShards(policiesLevel, 2)
	for _, step := range []struct {
		name     string
		op       metaOp
		refused  string
		revision uint64 // revision of the policies after the step
		want     string // names of the policies after the step
	}{
		{"set", metaOp{Kind: metaSetPolicy, Policy: jobs}, "", 1, "jobs"},
		{"set the same", metaOp{Kind: metaSetPolicy, Policy: jobs}, "", 1, "jobs"},
		{"set another", metaOp{Kind: metaSetPolicy, Policy: groups}, "", 2, "groups jobs"},
		{"set one without a name", metaOp{Kind: metaSetPolicy, Policy: metaPolicy{Match: "*"}}, "no name", 2, "groups jobs"},
		{"an option of streams for groups", metaOp{Kind: metaSetPolicy, Policy: badScope}, "damaged", 2, "groups jobs"},
		{
			"an option that came later",
			metaOp{Kind: metaSetPolicy, Policy: metaPolicy{Name: "p", Match: "*", Options: options("FUN", "5")}},
			"FUN",
			2,
			"groups jobs",
		},
		{"delete", metaOp{Kind: metaDeletePolicy, Policy: metaPolicy{Name: "groups"}}, "", 3, "jobs"},
		{"delete what is gone", metaOp{Kind: metaDeletePolicy, Policy: metaPolicy{Name: "groups"}}, "", 3, "jobs"},
		{"delete the last", metaOp{Kind: metaDeletePolicy, Policy: metaPolicy{Name: "jobs"}}, "", 4, ""},
	} {
		next, err := s.apply(&step.op)
		if step.refused == "" && err != nil || step.refused != "" && (err == nil || !strings.Contains(err.Error(), step.refused)) {
			t.Errorf("%s: %v, want %q", step.name, err, step.refused)
		}
		var names []string
		for _, p := range next.Policies.All() {
			names = append(names, p.Name)
		}
		if got := strings.Join(names, " "); got != step.want || next.Policies.Revision != step.revision {
			t.Errorf("%s: policies %q of revision %d, want %q of %d", step.name, got, next.Policies.Revision, step.want, step.revision)
		}
		s = reread(t, next)
	}
	for name, s := range map[string]*metaState{"an old program": metaOfShards(firstLevel, 2), "one shard": metaOfShards(policiesLevel, 1)} {
		if _, err := s.apply(&metaOp{Kind: metaSetPolicy, Policy: jobs}); err == nil {
			t.Errorf("a cluster with %s has policies", name)
		}
	}
}

// reread encodes s and returns the state that is read from that.
func reread(t *testing.T, s *metaState) *metaState {
	t.Helper()
	var one, two bytes.Buffer
	if err := s.encode(&one); err != nil {
		t.Fatal(err)
	}
	again, err := readMetaState(bytes.NewReader(one.Bytes()), s.Level)
	if err != nil {
		t.Fatalf("%s: %v", one.Bytes(), err)
	}
	if err := again.encode(&two); err != nil || !bytes.Equal(one.Bytes(), two.Bytes()) {
		t.Errorf("%s\nis read as\n%s", one.Bytes(), two.Bytes())
	}
	return again
}

// TestMetaPoliciesFormat: the examples of docs/internals/format/cluster.md are what the code
// writes.
func TestMetaPoliciesFormat(t *testing.T) {
	doc, err := os.ReadFile(filepath.Join("..", "docs", "internals", "format", "cluster.md"))
	if err != nil {
		t.Fatal(err)
	}
	var lines bytes.Buffer
	s := metaOfShards(policiesLevel, 2)
	for _, o := range []metaOp{
		{
			Kind: metaSetPolicy,
			Policy: metaPolicy{
				Name:    "jobs",
				Match:   "jobs:*",
				Options: map[string]metaText{"VISIBILITY": "30s", "MAXAGE": "7d"},
			},
		},
		{
			Kind: metaSetPolicy,
			Policy: metaPolicy{
				Name:    "slow",
				Match:   "\xff*",
				Group:   "slow*",
				Options: map[string]metaText{"VISIBILITY": "1h"},
			},
		},
		{Kind: metaDeletePolicy, Policy: metaPolicy{Name: "slow"}},
	} {
		b, err := o.encode()
		if err != nil {
			t.Fatal(err)
		}
		lines.Write(b)
		if s, err = s.apply(&o); err != nil {
			t.Fatal(err)
		}
	}
	var state bytes.Buffer
	if err := s.encode(&state); err != nil {
		t.Fatal(err)
	}
	_, field, _ := strings.Cut(state.String(), `"policies":`)
	for _, text := range []string{lines.String(), `"policies":` + strings.TrimSuffix(field, "}\n") + "\n"} {
		if !strings.Contains(string(doc), "```\n"+text+"```\n") {
			t.Errorf("docs/internals/format/cluster.md does not show what the code writes:\n%s", text)
		}
	}
}

// TestMetaText: a pattern may hold any bytes, and is read as it was written.
func TestMetaText(t *testing.T) {
	for _, text := range []string{"jobs:*", "\xff*", "\x00<&>\u2028", "[\"/w==\"]", "�", "\xed\xa0\x80"} {
		s := metaOfShards(policiesLevel, 2)
		o := metaOp{Kind: metaSetPolicy, Policy: metaPolicy{Name: metaText(text), Match: metaText(text)}}
		line, err := o.encode()
		if err != nil {
			t.Fatal(err)
		}
		if err := eachMetaOp(line, func(o *metaOp) (err error) { s, err = s.apply(o); return err }); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if p, found := reread(t, s).Policies.Get(text); !found || p.Match != text {
			t.Errorf("%q is read as %+v", text, s.Policies.All())
		}
	}
}

func TestTooManyPolicies(t *testing.T) {
	s := metaOfShards(policiesLevel, 2)
	all := policy.List{}
	for i := range policy.MaxPolicies {
		all = all.With(policy.Policy{Name: fmt.Sprint(i), Match: "*"})
	}
	s.Policies.List = all
	if err := s.checkPolicies(); err != nil {
		t.Error(err)
	}
	s.Policies.List = all.With(policy.Policy{Name: "more", Match: "*"})
	if err := s.checkPolicies(); err == nil || !strings.Contains(err.Error(), "there are 1000 policies") {
		t.Errorf("one more: %v", err)
	}
}
