package main

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/inprocess"
	"github.com/streamd/streamd/tests/suite"
)

// streamd runs a command line that does not serve.
func streamd(args ...string) (code int, stdout, stderr string) {
	var out, errs bytes.Buffer
	code = run(args, &out, &errs)
	return code, out.String(), errs.String()
}

func TestExitCodes(t *testing.T) {
	dir := t.TempDir()
	bad := filepath.Join(dir, "bad.conf")
	if err := os.WriteFile(bad, []byte("port 6379\nnosuch 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"--version"}, 0, "streamd "},
		{[]string{"--help"}, 0, "--appendfsync"},
		{[]string{"check", "--help"}, 0, "--repair"},
		{[]string{"--nosuch"}, 2, "unknown flag: --nosuch"},
		{[]string{"--port", "x"}, 2, "flag --port: argument couldn't be parsed into an integer"},
		{[]string{"a.conf", "b.conf"}, 2, "unexpected argument \"b.conf\": the usage is `streamd [FILE.conf]`"},
		{[]string{"inspekt", "x"}, 2, "did you mean `streamd inspect`?"},
		{[]string{"salvage", "x"}, 2, "did you mean `streamd cluster salvage`?"},
		{[]string{"version"}, 2, "did you mean `streamd --version`?"},
		{[]string{bad}, 2, bad + `:2: unknown directive "nosuch"`},
		{[]string{filepath.Join(dir, "none.conf")}, 2, "read configuration"},
		{[]string{"--cluster"}, 2, "or set cluster-insecure-peers yes (--insecure-peers)"},
		{[]string{"--cluster", "--cluster-enabled", "no"}, 2, "--cluster and --cluster-enabled are the same: give one of them"},
		{[]string{"--join", "h:1", "--cluster-join", "h:1"}, 2, "--join and --cluster-join are the same: give one of them"},
		{[]string{"--join", "h:1"}, 2, "cluster-join is for nodes of a cluster: set cluster-enabled yes as well (--cluster)"},
		{[]string{"--cluster", "--insecure-peers", "--join", "h:1,h"}, 2, `flag --cluster-join: "h" is not an address: give HOST:PORT`},
		{[]string{"--cluster", "--insecure-peers", "--bootstrap", "--peers", "a=h:1"}, 2, "different ways to begin"},
		{[]string{"--timing", "slowest"}, 2, "one of the following: default, fast, slow"},
		{[]string{"--replicas", "0"}, 2, "between 1 and 15"},
		{[]string{"--logfile", filepath.Join(dir, "no", "file")}, 2, "open log file"},
		{[]string{"check"}, 2, "DIR is missing: `streamd check DIR`"},
		{[]string{"check", "a", "b"}, 2, "unexpected argument \"b\": the usage is `streamd check DIR`"},
		{[]string{"restore", "a"}, 2, "DIR is missing: `streamd restore BACKUP DIR`"},
		{[]string{"cluster", "nodes", "x"}, 2, "unexpected argument \"x\": the usage is `streamd cluster nodes`"},
		{[]string{"cluster", "salvage"}, 2, "DIR is missing: "},
		{[]string{"ping", "--adr", "x"}, 2, "unknown flag: --adr: did you mean --addr?"},
		{[]string{"check", filepath.Join(dir, "none")}, 2, "no such file"},
		{[]string{"inspect", filepath.Join(dir, "none.log")}, 1, "no such file"},
	} {
		code, stdout, stderr := streamd(tt.args...)
		if code != tt.code || !strings.Contains(stdout+stderr, tt.want) {
			t.Errorf("streamd %q: code %d, want %d; printed %q, want %q", tt.args, code, tt.code, stdout+stderr, tt.want)
		}
	}
}

// startServer starts a server on dir. The lines are settings.
func startServer(t *testing.T, dir string, lines ...string) (sock string, stop func()) {
	t.Helper()
	lines = append([]string{"unixsocket " + filepath.Join(dir, "s"), "dir " + filepath.Join(dir, "data")}, lines...)
	s := inprocess.Start(t, server.Options{}, lines...)
	return s.Socket, func() { _ = s.End() } // Start reports the error
}

// serveOnce starts a server on dir, carries out commands and stops.
func serveOnce(t *testing.T, dir string, commands ...[]string) {
	t.Helper()
	sock, stop := startServer(t, dir)
	defer stop()
	client := resp.NewClient(dial(t, sock))
	for _, words := range commands {
		if v, err := client.Do(words...); err != nil || v.Err() != nil {
			t.Fatalf("%q: %s, %v", words, v, err)
		}
	}
}

func dial(t *testing.T, sock string) net.Conn {
	t.Helper()
	conn, err := net.Dial("unix", sock)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func TestCheckAndInspect(t *testing.T) {
	dir := suite.ShortDir(t)
	data := filepath.Join(dir, "data")
	serveOnce(t, dir, []string{"XADD", "s", "1-1", "f", "v"}, []string{"SET", "k", "a b"}, []string{"SAVE"}, []string{"DEL", "k"})
	if code, stdout, stderr := streamd("check", data); code != 0 || !strings.Contains(stdout, "no damage") {
		t.Errorf("check: code %d, %q, %q", code, stdout, stderr)
	}
	shown := ""
	for _, pattern := range []string{"*.snap", "*.log"} {
		files, err := filepath.Glob(filepath.Join(data, pattern))
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: %v, %v", pattern, files, err)
		}
		for _, file := range files {
			code, stdout, stderr := streamd("inspect", file)
			if code != 0 {
				t.Errorf("inspect %s: code %d, %q", file, code, stderr)
			}
			shown += stdout
		}
	}
	for _, want := range []string{`db 0 string "k" "a b"`, `db 0 stream "s" %`, `"entries": *1[*2["1-1", *2["f", "v"]]]`, ` [0] DEL k`} {
		if !strings.Contains(shown, want) {
			t.Errorf("inspect lacks %s:\n%s", want, shown)
		}
	}
	damage(t, data)
	code, stdout, _ := streamd("check", data)
	if code != 1 || !strings.Contains(stdout, "damage: ") {
		t.Errorf("check of a damaged directory: code %d, %q", code, stdout)
	}
}

// damage changes a byte in the middle of the snapshot.
func damage(t *testing.T, data string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(data, "*.snap"))
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	text, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	text[len(text)/2] ^= 1
	if err := os.WriteFile(files[0], text, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestBanner(t *testing.T) {
	for _, tt := range []struct {
		flags []settings.Pair
		addrs []string
		want  []string
	}{
		{nil, []string{"127.0.0.1:6379"}, []string{"address     127.0.0.1:6379", "appendfsync everysec", "try         redis-cli XADD"}},
		{[]settings.Pair{{Name: "appendfsync", Value: "always"}}, []string{"0.0.0.0:7000"}, []string{"every reply is on disk", "redis-cli -p 7000 XADD"}},
		{[]settings.Pair{{Name: "appendonly", Value: "no"}}, []string{"10.1.2.3:6379"}, []string{"in memory only", "redis-cli -h 10.1.2.3 -p 6379 XADD"}},
		{[]settings.Pair{{Name: "unixsocket", Value: "/s"}, {Name: "requirepass", Value: "x"}}, []string{"/s"}, []string{"redis-cli -s /s --askpass XADD"}},
	} {
		st, _, err := settings.Load("", nil, tt.flags)
		if err != nil {
			t.Fatal(err)
		}
		var b bytes.Buffer
		banner(&b, st, tt.addrs, "")
		for _, want := range tt.want {
			if !strings.Contains(b.String(), want) {
				t.Errorf("%v: banner lacks %q:\n%s", tt.flags, want, b.String())
			}
		}
	}
}

func TestLogLevelFollowsTheSetting(t *testing.T) {
	st := settings.New()
	var b bytes.Buffer
	logger, _, done, err := openLogger(st, &b)
	if err != nil {
		t.Fatal(err)
	}
	defer done()
	logger.Debug("one")
	logger.Info("two")
	if _, _, err := st.Set([]settings.Pair{{Name: "loglevel", Value: "warning"}}); err != nil {
		t.Fatal(err)
	}
	logger.Info("three\nfour")
	logger.Warn("five\nsix")
	if got := b.String(); strings.Contains(got, "one") || !strings.Contains(got, "two") || strings.Contains(got, "three") ||
		!strings.Contains(got, `"five\nsix"`) {
		t.Errorf("logged %q", got)
	}
}
