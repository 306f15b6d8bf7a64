package workers

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestWorkAfterExit127 has one message that calls a missing command, and then many.
func TestWorkAfterExit127(t *testing.T) {
	suite.Long(t, "the message waits for five seconds")
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary)
	c := p.Client()
	c.Do("XADD", "s", "*", "name", "bad")
	for range 11 {
		c.Do("XADD", "s", "*", "name", "good")
	}
	p.ToolSays(1, "messages stay in the queue", "work", "s", "all", "--attempts", "1", "--", "sh", "-c", "no-such-command")
	c.Want(":0", "XLEN", "{s}:dead")
	p.ToolSays(0, "the message waits", "work", "s", "one", "--attempts", "1", "--until-empty", "--",
		"sh", "-c", "grep -q good || no-such-command")
	c.Want(":1", "XLEN", "{s}:dead")
}

// TestWorkSignalledWithItsPrograms signals as systemd does by default: the worker, then the rest.
func TestWorkSignalledWithItsPrograms(t *testing.T) {
	t.Parallel()
	p := kit.StartStreamd(t, kit.Binary)
	c := p.Client()
	for range 4 {
		c.Do("XADD", "s", "*", "a", "b")
	}
	var out suite.Log
	cmd := kit.Command(t, kit.Binary, "work", "s", "g", "--addr", p.Sock, "-c", "4", "--stop-timeout", "1d", "--",
		"sh", "-c", "trap 'exit 0' TERM; sleep 900 & echo $$; wait")
	cmd.Stdout = &out
	w := suite.Start(t, cmd)
	kit.Until(t, "four programs", func() bool { return strings.Count(out.String(), "\n") == 4 })
	_ = w.Process.Signal(syscall.SIGTERM)
	for pid := range strings.FieldsSeq(out.String()) {
		group := kit.Must[int](t)(syscall.Getpgid(kit.Must[int](t)(strconv.Atoi(pid))))
		_ = syscall.Kill(-group, syscall.SIGTERM)
	}
	kit.Equal(t, "the end", w.Wait(), nil)
	_, left := kit.RunStreamd(t, "work", "s", "g", "--addr", p.Sock, "--until-empty", "--", "cat")
	kit.Equal(t, "given back", strings.Count(left, `"attempt":1}`), 4)
}

// TestWorkUnit runs the command line of the unit for systemd.
func TestWorkUnit(t *testing.T) {
	t.Parallel()
	users := filepath.Join(t.TempDir(), "users.conf")
	if err := os.WriteFile(users, []byte("user w on >s3cret ~* +@all\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := kit.StartStreamd(t, kit.Binary, "--include", users)
	p.Client().Do("XADD", "low", "*", "a", "b")
	unit := string(kit.Must[[]byte](t)(os.ReadFile("../../../packaging/streamd-work@.service")))
	_, line, _ := strings.Cut(unit, "ExecStart=/usr/local/bin/streamd")
	line, _, _ = strings.Cut(line, "\n")
	line = strings.Replace(line, "$WORK", "s g --keep 1d --lower-priority low --until-empty -- sh -c cat;env", 1)
	cmd := kit.Command(t, kit.Binary, strings.Fields(line)...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "REDISCLI_AUTH=s3cret", "STREAMD_URL=unix://w:s3cret@" + p.Sock}
	out := string(kit.Must[[]byte](t)(cmd.CombinedOutput()))
	for _, want := range []string{"server=" + p.Sock, `"attempt":1,"stream":"low"}`, "STREAMD_URL=unix://" + p.Sock} {
		if !strings.Contains(out, want) || strings.Contains(out, "s3cret") {
			t.Errorf("want %s and no password:\n%s", want, out)
		}
	}
	kit.Equal(t, "KillMode=mixed", strings.Contains(unit, "\nKillMode=mixed\n"), true)
}
