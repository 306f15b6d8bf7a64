package server

import (
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/suite"
)

// TestPanicEndsTheProcess: a process ends at a panic even if the caller would recover, as an HTTP
// handler does. The next start has nothing of the half-done op.
func TestPanicEndsTheProcess(t *testing.T) {
	if dir := os.Getenv("PANIC_IN_DIR"); dir != "" {
		var nowMS atomic.Int64
		nowMS.Store(1000)
		s, ask := openToAsk(t, dir, func() time.Time { return time.UnixMilli(nowMS.Load()) })
		ask("SET k v PX 10")
		ask("SET other v")
		s.executor.Look(func(n *session.Node) { n.Machine.Observer = panicky{n.Machine.Observer} })
		nowMS.Add(10)
		defer func() { _ = recover() }()
		ask(os.Getenv("PANIC_AT"))
		return
	}
	for command, keys := range map[string]string{"GET k": ":2", "DEL other": ":1"} {
		dir := suite.ShortDir(t)
		child := exec.Command(os.Args[0], "-test.run=^TestPanicEndsTheProcess$")
		child.Env = append(os.Environ(), "PANIC_IN_DIR="+dir, "PANIC_AT="+command)
		if out, err := child.CombinedOutput(); err == nil || !strings.Contains(string(out), "panic: a bug") {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		_, ask := openToAsk(t, dir, nil)
		if got := ask("EXISTS k other"); got != keys { // k is past its deadline, and stays only on hold
			t.Errorf("after a panic at %s, %s keys are left, want %s", command, got, keys)
		}
	}
}

// panicky is an observer that panics in the middle of each change.
type panicky struct{ machine.Observer }

func (panicky) Changed(int, []byte, machine.Change) { panic("a bug") }

func openToAsk(t *testing.T, dir string, clock func() time.Time) (s *Server, ask func(command string) string) {
	st, _, err := settings.Load("", nil, []settings.Pair{
		{Name: "port", Value: "0"}, {Name: "dir", Value: dir}, {Name: "unixsocket", Value: filepath.Join(dir, "s")},
	})
	if err == nil {
		s, err = OpenWith(st, slog.New(slog.DiscardHandler), Options{Clock: clock, Loops: 1})
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	client := s.executor.NewClient(executor.ClientOptions{Trusted: true})
	return s, func(command string) string {
		reply, err := client.Do(t.Context(), strings.Fields(command)...)
		if err != nil {
			t.Fatal(err)
		}
		return reply.String()
	}
}
