package tools

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// shellRun is a run of add, tail or export.
type shellRun struct {
	t        *testing.T
	cmd      *exec.Cmd
	in       io.WriteCloser
	out, err suite.Log
}

func startShell(t *testing.T, addr string, args ...string) *shellRun {
	t.Helper()
	r := &shellRun{t: t, cmd: exec.Command(kit.Binary, append(args, "--addr", addr)...)}
	r.cmd.Stdout, r.cmd.Stderr, r.cmd.Env = &r.out, &r.err, append(os.Environ(), "GORACE=atexit_sleep_ms=0")
	var err error
	if r.in, err = r.cmd.StdinPipe(); err == nil {
		err = r.cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = r.cmd.Process.Kill(), r.cmd.Wait() })
	return r
}

// ends waits for an exit code and a part of standard error, and returns standard output.
func (r *shellRun) ends(code int, message string) string {
	r.t.Helper()
	err := r.cmd.Wait()
	text := r.err.String()
	if r.cmd.ProcessState.ExitCode() != code || !strings.Contains(text, message) || strings.Contains(text, "DATA RACE") {
		r.t.Fatalf("%v: %v, %s", r.cmd.Args, err, text)
	}
	return r.out.String()
}

func (r *shellRun) shows(text string) {
	r.t.Helper()
	kit.Until(r.t, "the output has "+text, func() bool { return strings.Contains(r.out.String()+r.err.String(), text) })
}

func shellFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "in")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// countingExport returns an export of the entries 1 to n.
func countingExport(n int) string {
	var b bytes.Buffer
	for i := 1; i <= n; i++ {
		fmt.Fprintf(&b, `{"id":"%d-0","fields":{"n":"%[1]d"}}`+"\n", i)
	}
	return b.String()
}

// countsTo checks that an export has the entries 1 to n, with any ids.
func countsTo(t *testing.T, export string, n int) {
	t.Helper()
	i := 0
	for line := range strings.Lines(export) {
		i++
		if !strings.Contains(line, fmt.Sprintf(`{"n":"%d"`, i)) {
			t.Fatalf("entry %d is %s", i, line)
		}
	}
	if i != n {
		t.Fatalf("%d entries, want %d", i, n)
	}
}

func TestShellRoundTrip(t *testing.T) {
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary)
	c := p.Client()
	c.Do("XADD", "a", "1-0", "n", "=1+1")
	c.Do("XADD", "a", "2-0", "n", "-5", "bin", "\xff", "n", "7")
	file := filepath.Join(t.TempDir(), "a.jsonl")
	startShell(t, p.Sock, "export", "a", "-o", file).ends(0, "")
	startShell(t, p.Sock, "add", "b", file, "--keep-ids").ends(0, "")
	startShell(t, p.Sock, "add", "b", file, "--keep-ids").ends(1, "has used already")
	startShell(t, p.Sock, "add", "b", shellFile(t, countingExport(2500)+"{")).ends(1, "line 2501")
	if a, b := fmt.Sprint(c.Do("XRANGE", "a", "-", "+")), fmt.Sprint(c.Do("XRANGE", "b", "-", "+")); a != b {
		t.Errorf("%s became %s", a, b)
	}
	for args, want := range map[string]string{
		"export a --format csv":                      "\ufeffstream-id,stream-time,n,bin,n\n1-0,,'=1+1,,\n2-0,,-5,\\xff,7\n",
		"export a --since 1h":                        "",
		"tail a -n 1 --format text --fields n":       "2-0  n=-5 n=7\n",
		"tail a -n 1 --format text --filter .n!='7'": "1-0  n=\"=1+1\"\n",
	} {
		if got := startShell(t, p.Sock, strings.Fields(args)...).ends(0, ""); got != want {
			t.Errorf("%s: %q", args, got)
		}
	}
	startShell(t, p.Sock, "export", "none").ends(1, "there is no stream")
}

func TestShellFollowsATrickle(t *testing.T) {
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary)
	tail, add := startShell(t, p.Sock, "tail", "k", "-f", "--filter", ".n > 0"), startShell(t, p.Sock, "add", "k")
	tail.shows("waiting for it")
	_, _ = io.WriteString(add.in, "n;x\n0;a\n1;b\n")
	tail.shows(`"n":"1"`)
	c := p.Client()
	c.Do("XADD", "k", "MAXLEN", "0", "*", "n", "9")
	_, _ = io.WriteString(add.in, "2;c\n")
	tail.shows(`"n":"2"`)
	tail.shows("missed 1 entry")
	_, _ = add.cmd.Process.Signal(os.Interrupt), tail.cmd.Process.Signal(os.Interrupt)
	add.ends(1, "Added 3 entries, up to line 4")
	countsTo(t, tail.ends(0, ""), 2)
}

func TestShellRefusals(t *testing.T) {
	t.Parallel()
	p := kit.StartTCP(t, kit.Binary)
	c, file := p.Client(), shellFile(t, countingExport(3000))
	for key, limit := range map[string]string{"MAXLEN": "1500", "MAXBYTES": "8kb"} {
		c.Do("XPOLICY", "SET", "p", "MATCH", key, key, limit, "OVERFLOW", "REJECT")
		add := startShell(t, p.Sock, "add", key, file)
		add.ends(1, "is full")
		if strings.Contains(add.err.String(), "maxmemory") {
			t.Errorf("add blames maxmemory: %s", add.err.String())
		}
		c.Do("XPOLICY", "DEL", "p")
		skip := regexp.MustCompile(`--skip (\d+)`).FindStringSubmatch(add.err.String())[1]
		startShell(t, p.Sock, "add", key, file, "--skip", skip).ends(0, "")
		countsTo(t, startShell(t, p.Sock, "export", key).ends(0, ""), 3000)
	}

	c.Do("XGROUP", "CREATE", "queue", "g", "$", "MKSTREAM")
	c.Do("XCFGSET", "queue", "MAXLEN", "10", "OVERFLOW", "REJECT")
	add := startShell(t, p.Sock, "add", "queue", file)
	add.shows("(MAXLEN 10); waiting for its consumers")
	c.Do("XCFGSET", "queue", "MAXLEN", "5000")
	add.ends(0, "")
	countsTo(t, startShell(t, p.Sock, "export", "queue").ends(0, ""), 3000)

	c.Do("XPOLICY", "SET", "p", "MATCH", "later", "DELAYFIELD", "in")
	startShell(t, p.Sock, "add", "later", shellFile(t, `{"a":1}`+"\n"+`{"in":"soon"}`+"\n"+countingExport(3000))).
		ends(1, "refused: 2. To resume, give the same input and --skip 1000.")
	if n, _ := c.Do("XLEN", "later").Int(); n != 999 {
		t.Errorf("%d entries were added", n)
	}

	c.Do("ACL", "SETUSER", "ann", "on", ">secret", "~own", "+xadd")
	startShell(t, "redis://ann:secret@"+p.Addr, "add", "own", file, "--skip", "2990").ends(0, "one entry at a time")
	startShell(t, "redis://ann:secret@"+p.Addr, "add", "other", file).ends(1, "Nothing was added")
}

func TestApplyAsksOnATerminal(t *testing.T) {
	t.Parallel()
	p, file := kit.StartStreamd(t, kit.Binary), shellFile(t, "streams: {q: {groups: {g: {filter: .tpye}}}}")
	p.Client().Do("XADD", "q", "*", "type", "paid")
	for _, c := range [][2]string{{"n\n", "nothing was changed"}, {"y\n", "made 1 change"}} {
		x := kit.OpenTerminal(t, kit.Binary, "apply", file, "--addr", p.Sock)
		x.Shows("Skip all waiting messages")
		x.TypeIn(c[0])
		x.Shows(c[1])
	}
}
