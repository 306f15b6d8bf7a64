package settings

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestTwoValuesInOneFile(t *testing.T) {
	for text, want := range map[string]string{
		"appendfsync always\n\nAPPENDFSYNC everysec": "a.conf:3: appendfsync everysec overrides " +
			"appendfsync always of line 1: remove one of the two lines",
		"bind 127.0.0.1\nbind ::1":              "bind ::1 overrides bind 127.0.0.1",
		"slaveof a 1\nreplicaof b 1":            "replicaof b 1 overrides replicaof a 1",
		"requirepass hush1\nrequirepass hush2":  "requirepass overrides requirepass of line 1",
		"timeout 1\ninclude b.conf\ntimeout 5":  "timeout 5 overrides timeout 1",
		"timeout 1\ninclude b.conf\ntimeout 1":  "timeout 1 overrides timeout 5 of b.conf:1",
		"include b.conf\ntimeout 1":             "a.conf:2: timeout 1 overrides timeout 5 of b.conf:1",
		"include b.conf\ntimeout 5":             "",
		"timeout 1\ninclude b.conf":             "",
		"include [bc].conf":                     "",
		"include d.conf\ntimeout 1":             "timeout 1 overrides timeout 6 of c.conf:1",
		"include c.conf\nrequirepass hush2":     "requirepass overrides requirepass of c.conf:2",
		"include c*.conf\ndir /var/lib/a":       "dir /var/lib/a overrides dir /srv/a of c.conf:3",
		"maxmemory 1kb\nmaxmemory 1024":         "",
		"appendonly no\nsave 60 1\nsave 30 100": "",

		"client-output-buffer-limit normal 1 1 1\nclient-output-buffer-limit pubsub 2 2 2": "",
		"cluster-announce-port 1\ncluster-announce-client-port 2":                          "",
	} {
		files(t, map[string]string{
			"a.conf": text,
			"b.conf": "timeout 5",
			"c.conf": "timeout 6\nrequirepass hush1\ndir /srv/a",
			"d.conf": "include c.conf",
		})
		got := overridesOf(t, "a.conf")
		if (got == "") != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "hush") {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

// overridesOf returns a file's warnings about lines that override others.
func overridesOf(t *testing.T, path string) string {
	t.Helper()
	_, warnings, err := Load(path, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(slices.DeleteFunc(warnings, func(w string) bool { return !strings.Contains(w, " overrides ") }), "\n")
}

func TestPackagedIncludeWins(t *testing.T) {
	text, err := os.ReadFile("../../streamd.conf.example")
	if err != nil {
		t.Fatal(err)
	}
	files(t, map[string]string{"conf.d/disk.conf": "dir /srv/streamd"})
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	s, warnings, err := read(strings.Replace(string(text), "# include /etc/streamd", "include "+dir, 1))
	if err != nil || len(warnings) > 0 {
		t.Fatal(warnings, err)
	}
	if s.Dir() != "/srv/streamd" {
		t.Errorf("dir is %s", s.Dir())
	}
}

// TestPackagedFileSetsLittle: each active line would override one that an operator puts above it.
func TestPackagedFileSetsLittle(t *testing.T) {
	text, err := os.ReadFile("../../streamd.conf.example")
	if err != nil {
		t.Fatal(err)
	}
	s, warnings, err := read(string(text))
	if err != nil || len(warnings) > 0 {
		t.Fatal(warnings, err)
	}
	for _, r := range s.rows {
		// For appendonly, it matters whether the default value is given.
		if want := slices.Contains([]string{"dir", "appendonly"}, r.Name); s.given(r.Name) != want {
			t.Errorf("%s is given: %t, want %t", r.Name, !want, want)
		}
	}
}
