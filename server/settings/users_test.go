package settings

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestUserLines(t *testing.T) {
	show := func(s *Settings) string {
		var b strings.Builder
		for _, u := range s.UserLines() {
			b.WriteString(u.Where + " " + u.Name + " " + strings.Join(u.Rules, ",") + "\n")
		}
		return b.String()
	}
	s, _, err := read("user alice on \">a b\" ~jobs:*\nuser\tbob on #abc\n", Pair{"user", "alice off"}, Pair{"user", "carol on"})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := show(s), "flag --user alice off\nstandard input:2 bob on,#abc\nflag --user carol on\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	for text, want := range map[string]string{
		"user a on\nuser a off": "standard input:2: user: Duplicate user 'a', see standard input:1",
		"aclfile users.acl\nuser a on": "standard input:2: user: " +
			"the users are in users.acl already (aclfile, standard input:1): name all of them there, or all here",
		"user a on # c\naclfile u.acl": "standard input:1: user: " +
			"the users are in u.acl already (aclfile, standard input:2): name all of them there, or all here",
		"user \"a":                       "standard input:1: unbalanced quotes",
		"user":                           "standard input:1: user: wrong number of arguments",
		"aclfile \"\"\nuser a on nopass": "",
	} {
		if _, _, err := read(text); err == nil && want != "" || err != nil && err.Error() != want {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
	if _, _, err := read("", Pair{"user", "a"}, Pair{"user", "a"}); err == nil || !strings.Contains(err.Error(), "Duplicate user") {
		t.Errorf("the same user twice on the command line: %v", err)
	}
	s, _, err = read("dir /var/lib/x\naclfile users.acl")
	if err != nil || s.ACLFile() != "/var/lib/x/users.acl" || New().ACLFile() != "" {
		t.Errorf("%q, %v", s.ACLFile(), err)
	}
}

// TestRewriteUsers: CONFIG REWRITE keeps the lines of unchanged users as they are, and updates the
// others at their places.
func TestRewriteUsers(t *testing.T) {
	dir := t.TempDir()
	path, other := filepath.Join(dir, "s.conf"), filepath.Join(dir, "more.conf")
	write := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(other, "user dave on\n")
	write(path, "port 7000\n# people\nuser alice  on\nuser bob on\nuser carol on\ninclude "+other+"\ntimeout 5\n")
	s, _, err := Load(path, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	users := &Users{
		Lines: []string{"alice on", "bob off ~a\"b", "dave on", "default on nopass", "eve on"}, Plain: "default on nopass",
		Line: func(name string, rules []string) string { return strings.Join(append([]string{name}, rules...), " ") },
	}
	for range 2 {
		if err := s.Rewrite(users); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(path)
		want := "port 7000\n# people\nuser alice  on\nuser bob off \"~a\\\"b\"\ninclude " + other + "\ntimeout 5\nuser eve on\n"
		if err != nil || string(got) != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
	}
	if s, _, err = Load(path, nil, nil); err != nil || len(s.UserLines()) != 4 {
		t.Errorf("what was written: %v, %v", s.UserLines(), err)
	}
	users.Lines[2] = "dave off"
	if err := s.Rewrite(users); err == nil || !strings.Contains(err.Error(), "user dave is not what "+other+":1 says any more") {
		t.Errorf("a user of an included file that has changed: %v", err)
	}
	if got, _ := os.ReadFile(path); !strings.Contains(string(got), "user eve on\n") {
		t.Error("a rewrite that fails changes the file")
	}
}
