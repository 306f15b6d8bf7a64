package cluster

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/cluster/facts"
)

func TestMetaUsers(t *testing.T) {
	users := func(revision uint64, lines ...string) metaOp {
		return metaOp{Kind: metaSetUsers, Users: metaUsers{facts.Users{Revision: revision, Lines: lines}}}
	}
	s := metaOfShards(UsersLevel, 1)
	for _, step := range []struct {
		name     string
		op       metaOp
		refused  string
		revision uint64 // revision of the users after the step
		want     string
	}{
		{"the first", users(0, "default on", "a off"), "", 1, "default on|a off"},
		{"the first again", users(0, "default off"), "made from revision 0, there is 1", 1, "default on|a off"},
		{"the same", users(1, "default on", "a off"), "", 1, "default on|a off"},
		{"any bytes", users(1, "default on", "\xff\x00 <&>"), "", 2, "default on|\xff\x00 <&>"},
		{"none", users(2), "", 3, ""},
	} {
		next, err := s.apply(&step.op)
		if step.refused == "" && err != nil || step.refused != "" && (err == nil || !strings.Contains(err.Error(), step.refused)) {
			t.Errorf("%s: %v, want %q", step.name, err, step.refused)
		}
		if got := strings.Join(next.Users.Lines, "|"); got != step.want || next.Users.Revision != step.revision {
			t.Errorf("%s: %q of revision %d, want %q of %d", step.name, got, next.Users.Revision, step.want, step.revision)
		}
		s = reread(t, next)
	}
	o := users(0, "default on")
	if _, err := metaOfShards(firstLevel, 1).apply(&o); err == nil || !strings.Contains(err.Error(), "feature level 1") {
		t.Errorf("a cluster with an old program has users: %v", err)
	}
}

// TestMetaSecret: the secret is made once, and is never printed.
func TestMetaSecret(t *testing.T) {
	key := secret(bytes.Repeat([]byte("k"), secretBytes))
	o := metaOp{Kind: metaSetSecret, Secret: key}
	s, err := metaOfShards(UsersLevel, 1).apply(&o)
	if err != nil || !bytes.Equal(reread(t, s).Secret, key) {
		t.Fatalf("the secret is %q, %v", []byte(s.Secret), err)
	}
	line, err := o.encode()
	if err != nil {
		t.Fatal(err)
	}
	var state, shown bytes.Buffer
	if err := s.encode(&state); err != nil {
		t.Fatal(err)
	}
	stored, err := json.Marshal([]byte(key))
	if err != nil || !bytes.Contains(state.Bytes(), stored) || !bytes.Contains(line, stored) {
		t.Fatalf("this test does not know what the secret looks like: %s", line)
	}
	if err := CopyMetaState(&shown, &state); err != nil {
		t.Fatal(err)
	}
	if err := EachMetaOp(line, func(line string) error { shown.WriteString(line); return nil }); err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(&shown, "%v %+v %#v %s", o, o, o, key)
	text := shown.String()
	if strings.Contains(text, string(stored[1:20])) || strings.Contains(text, "kkkk") || strings.Contains(text, "107 107") {
		t.Errorf("the secret is shown: %s", text)
	}
	other := metaOp{Kind: metaSetSecret, Secret: bytes.Repeat([]byte("o"), secretBytes)}
	if again, err := s.apply(&other); err != nil || again != s {
		t.Errorf("another secret: %v, %v", again.Secret, err)
	}
}

// TestMetaUsersFormat: the example of docs/internals/format/cluster.md is what the code writes.
func TestMetaUsersFormat(t *testing.T) {
	doc, err := os.ReadFile(filepath.Join("..", "docs", "internals", "format", "cluster.md"))
	if err != nil {
		t.Fatal(err)
	}
	o := metaOp{Kind: metaSetUsers, Users: metaUsers{facts.Users{Revision: 0, Lines: []string{"default off", "ann on ~jobs:* +xadd"}}}}
	line, err := o.encode()
	if err != nil {
		t.Fatal(err)
	}
	s, err := metaOfShards(UsersLevel, 1).apply(&o)
	if err != nil {
		t.Fatal(err)
	}
	field, err := json.Marshal(s.Users)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{string(line), `"users":` + string(field) + "\n"} {
		if !strings.Contains(string(doc), "```\n"+text+"```\n") {
			t.Errorf("docs/internals/format/cluster.md does not show what the code writes:\n%s", text)
		}
	}
}

// TestTooManyUsers: the largest users that are allowed fit into a call between nodes, whatever
// bytes they hold.
func TestTooManyUsers(t *testing.T) {
	for _, c := range []struct {
		name, line string
		lines      int
		want       string
	}{
		{"many", "u on", maxUsers, ""},
		{"too many", "u on", maxUsers + 1, "there would be 10001 users, and a cluster can have 10000"},
		{"large", strings.Repeat("\x01", maxUserBytes/maxUsers), maxUsers, ""},
		{
			"too large",
			strings.Repeat("x", maxUserBytes),
			2,
			"the users would take 2097152 bytes, and those of a cluster can have 1048576 together",
		},
	} {
		u := facts.Users{Lines: slices.Repeat([]string{c.line}, c.lines)}
		if err := checkUsers(&u); c.want == "" && err != nil || c.want != "" && (err == nil || err.Error() != c.want) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
		if b, err := json.Marshal(petition{Users: metaUsers{u}}); c.want == "" && (err != nil || len(b) > 2<<20) {
			t.Errorf("%s: a request of %d bytes, %v", c.name, len(b), err)
		}
	}
}
