package kit

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// WantRun runs a command of streamd, whose output must match a pattern, and returns the submatches.
func WantRun(t *testing.T, code int, pattern string, args ...string) []string {
	t.Helper()
	got, out := RunStreamd(t, args...)
	match := regexp.MustCompile("(?s)" + pattern).FindStringSubmatch(out)
	if got != code || match == nil {
		t.Fatalf("streamd %q: code %d, want %d and %q:\n%s", args, got, code, pattern, out)
	}
	return match
}

// RunStreamd runs a command of streamd to its end.
func RunStreamd(t *testing.T, args ...string) (code int, printed string) {
	t.Helper()
	cmd := exec.Command(Binary, args...)
	out, err := cmd.CombinedOutput()
	if _, exited := err.(*exec.ExitError); err != nil && !exited {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

var refusedForNow = regexp.MustCompile("is down or behind|is under way|try again when it has")

// Operate runs `streamd cluster LINE` at a node, and checks its exit code and a part of its output.
// It repeats a command that is refused because a node is late, or a leadership is on its way.
func (p *Process) Operate(line string, code int, want string) {
	p.T.Helper()
	got, out := 0, ""
	Until(p.T, "no node is behind", func() bool {
		got, out = RunStreamd(p.T, append([]string{"cluster", "--addr", p.Addr}, strings.Fields(line)...)...)
		return !refusedForNow.MatchString(out)
	})
	p.T.Logf("$ streamd cluster %s\n%s", line, out)
	if got != code || !strings.Contains(out, want) {
		p.T.Fatalf("exit code %d, want %d and %q\n%s", got, code, want, p.Log)
	}
}

// toolTimeout is how long a program may run before the test fails. It only ends programs that hang:
// a browser beside other tests takes minutes on two cores.
const toolTimeout = 8 * time.Minute

// Command prepares a program that ends with the test at the latest and leaves no file behind.
func Command(t *testing.T, name string, args ...string) *exec.Cmd {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), toolTimeout)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), "HOME="+t.TempDir(), "TERM=xterm")
	cmd.SysProcAttr = EndsWithTest(syscall.SysProcAttr{})
	return cmd
}

// RunTool runs a program to its end and returns what it wrote.
func RunTool(t *testing.T, stdin, name string, args ...string) string {
	t.Helper()
	cmd := Command(t, name, args...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(cmd.Args, " "), err, out)
	}
	return string(out)
}

// ToolSays runs a subcommand against p, and checks its exit code and a part of its output.
func (p *Process) ToolSays(code int, text, subcommand string, args ...string) {
	p.T.Helper()
	got, out := RunStreamd(p.T, append([]string{subcommand, "--addr", p.Sock}, args...)...)
	if got != code || !strings.Contains(out, text) {
		p.T.Errorf("%s %v: want exit code %d and %q, got %d:\n%s", subcommand, args, code, text, got, out)
	}
}
