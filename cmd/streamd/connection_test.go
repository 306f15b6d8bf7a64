package main

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/tests/suite"
)

func connectTo(t *testing.T, sock string) *connect.Conn {
	return connect.Endpoint{Address: connect.Address{Network: "unix", Addr: sock}}.Conn(t.Context(), sock)
}

// connectingLines returns a command line for each subcommand that takes a password. Each ends with
// the flag for the address.
func connectingLines(t *testing.T) (lines [][]string) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"e.jsonl": `{"a":"b"}`, "d.yaml": "streams: {s: {maxlen: 1}}"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	arguments := map[string]string{
		"add": "s e.jsonl --addr", "apply": "d.yaml --addr", "restore": "b --match * --to", "import": "--check", "work": "s g --addr",
		"cluster add": "127.0.0.1:1 --addr", "cluster split": "1 --addr",
	}
	var walk func(cmd *cobra.Command)
	walk = func(cmd *cobra.Command) {
		for _, sub := range cmd.Commands() {
			walk(sub)
		}
		if cmd.Flag("password") == nil {
			return
		}
		path := strings.TrimPrefix(cmd.CommandPath(), "streamd ")
		for flag := range strings.FieldsSeq("user tls cacert cert key sni insecure") {
			if cmd.Flag(flag) == nil && cmd.Parent().Name() != "bench" {
				t.Errorf("%s lacks --%s", path, flag)
			}
		}
		required, _, _ := strings.Cut(strings.TrimPrefix(cmd.Use, cmd.Name()), "[")
		lines = append(lines, strings.Fields(path+" "+cmp.Or(arguments[path], required+" --addr")))
	}
	walk(rootCommand())
	return lines
}

// TestEveryToolConnectsAlike uses servers that refuse the login, so each tool ends there.
func TestEveryToolConnectsAlike(t *testing.T) {
	tcp, socket := newFakeNode(t), fakeNodeAt(t, "unix", filepath.Join(suite.ShortDir(t), "s"))
	for _, n := range []*fakeNode{tcp, socket} {
		n.answer("AUTH s3cret", "-WRONGPASS no\r\n")
		n.answer("AUTH ann s3cret", "-WRONGPASS no\r\n")
	}
	t.Setenv("STREAMD_PORT", strconv.Itoa(tcp.port(t)))
	t.Setenv("STREAMD_REQUIREPASS", "s3cret")
	t.Setenv("STREAMD_CLUSTER_BOOTSTRAP", "yes") // valid only with the server's flag --cluster
	for _, line := range connectingLines(t) {
		try := func(wantCode int, at *fakeNode, want string, args ...string) {
			t.Helper()
			if line[0] == "work" {
				args = append(args, "--", "true")
			}
			code, stdout, stderr := streamd(args...)
			if heard := at.asked(); code != wantCode || !strings.HasPrefix(heard, want) || strings.Contains(stdout+stderr, "s3cret") {
				t.Errorf("%q: exit code %d, the server heard %q\n%s%s", args, code, heard, stdout, stderr)
			}
		}
		with := func(more ...string) []string { return slices.Concat(line, more) }
		t.Setenv("REDISCLI_AUTH", "")
		try(1, tcp, "AUTH s3cret", with("redis://:s3cret@"+tcp.addr)...)
		try(1, socket, "AUTH s3cret", with("unix://:other@"+socket.addr, "--password", "s3cret")...)
		try(2, tcp, "", with("ann:s3cret@"+tcp.addr)...)
		if line[0] != "bench" {
			try(1, tcp, "AUTH ann s3cret", with("redis://ann:s3cret@"+tcp.addr)...)
		}
		if last := len(line) - 1; line[last] == "--addr" {
			try(1, tcp, "AUTH s3cret", line[:last:last]...)
			t.Setenv("STREAMD_URL", "unix://:s3cret@"+socket.addr)
			try(1, tcp, "AUTH s3cret", line[:last:last]...)
			t.Setenv("STREAMD_PORT", "")
			try(1, socket, "AUTH s3cret", line[:last:last]...)
			try(1, tcp, "AUTH s3cret", with("redis://:s3cret@"+tcp.addr)...)
			t.Setenv("STREAMD_URL", "ann:s3cret@"+tcp.addr)
			try(2, tcp, "", line[:last:last]...)
			t.Setenv("STREAMD_PORT", strconv.Itoa(tcp.port(t)))
		}
		t.Setenv("REDISCLI_AUTH", "s3cret")
		try(1, socket, "AUTH s3cret", with(socket.addr)...)
	}
}

func TestSlipsWithAddresses(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("orders.csv", []byte("item,price\nmug,9\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := newFakeNode(t)
	n.answer("AUTH s3cret", "-ERR unknown command 'AUTH', with args beginning with: 's3cret'\r\n")
	t.Setenv("STREAMD_PORT", strconv.Itoa(n.port(t)))
	url := "redis://ann:s3cret@" + n.addr
	for _, tt := range []struct {
		line string
		code int
		want string
	}{
		{"export s -h HOST", 2, "did you mean --addr HOST?"},
		{"cluster status -h " + url, 2, "did you mean --addr redis://xxxxx@"},
		{"export s -h", 0, "Usage:"},
		{"backup -h list", 0, "Usage:"},
		{"ping --password -h none.conf", 2, "read configuration"},
		{"tail s -p 7001", 2, "did you mean --addr HOST:PORT?"},
		{"import orders.csv", 1, "did you mean `streamd add orders orders.csv`?"},
		{"import " + url + "/2", 2, "choose with --db"},
		{"status " + url, 2, "give --addr"},
		{"definitions " + url, 2, "unexpected argument"},
		{"cluster add " + url, 2, "is not an address"},
		{"cluster add redis://s3cret@127.0.0.1", 2, "is not an address"},
		{"backup " + url, 2, "s3://"},
		{"work --help", 0, "GROUP [flags] -- PROGRAM [ARGUMENT...]\n"},
		{"work s g --password s3cret --later 1d --timeout 1w -- true --addr HOST", 1, "--addr after -- goes to the program"},
		{"work s g --keep 6M -- true", 2, "30d for a month"},
		{"work s g --keep 7 -- true", 2, "a number with a unit"},
		{"work s g --backoff 1s,-1s -- true", 2, "negative"},
		{"work s g --attempts 0 -- true", 2, "above 0"},
		{"work s g --lower-priority s -- true", 2, "another stream"},
		{"ping --password s3cret", 1, "unknown command 'AUTH'"},
	} {
		code, stdout, stderr := streamd(strings.Fields(tt.line)...)
		all := stdout + stderr
		if code != tt.code || code != 0 && stdout != "" ||
			!strings.Contains(all, tt.want) || strings.Contains(all, "s3cret") {
			t.Errorf("%s: exit code %d\n%s", tt.line, code, all)
		}
	}
}

func TestHelpAndVersion(t *testing.T) {
	_, help, _ := streamd("--help")
	for _, cmd := range rootCommand().Commands() {
		if cmd.IsAvailableCommand() && strings.Count(help, "\n  streamd "+cmd.Name()+" ") != 1 {
			t.Errorf("%s needs one place in tasks:\n%s", cmd.Name(), help)
		}
	}
	if _, version, _ := streamd("--version"); strings.Contains(version, "00000000") || ifCommit("%s", "0a1b2c30+") != "0a1b2c30+" {
		t.Error(version)
	}
}

// TestURLInTheImage uses a malformed URL, which a tool refuses if it reads it.
func TestURLInTheImage(t *testing.T) {
	t.Setenv("STREAMD_URL", "ann:s3cret@host:1")
	t.Setenv("STREAMD_TLS_AUTH_CLIENTS", "wrong") // a tool that looks for the local server ends here
	for bind, wildcard := range map[string]bool{"* -::*": true, "0.0.0.0": true, "127.0.0.1": false, "::1 *": false} {
		t.Setenv("STREAMD_BIND", bind)
		for _, line := range []string{"add s", "queues", "cluster status", "ping", "status --check"} {
			want := "STREAMD_TLS_AUTH_CLIENTS"
			if wildcard && line != "ping" && line != "status --check" {
				want = "STREAMD_URL"
			}
			if code, _, stderr := streamd(strings.Fields(line)...); code != exitUsage || !strings.Contains(stderr, want) {
				t.Errorf("%s with bind %s: exit code %d, want an error about %s: %s", line, bind, code, want, stderr)
			}
		}
	}
}
