package workers

import (
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestClosedConnectionReadsNothing drops all packets to the server until the workers have given up
// their reads. The kernel must not send those reads afterwards: nobody would get their messages.
func TestClosedConnectionReadsNothing(t *testing.T) {
	suite.Long(t, "connections time out")
	t.Parallel()
	kit.NeedPythonLibrary(t)
	kit.NeedNodeLibrary(t)
	enterOwnNetwork(t)
	certs := kit.NewCertificates(t)
	tlsPort := kit.FreePort(t)
	p := kit.StartTCP(t, kit.PlainBinary, append(certs.Flags(tlsPort), "--tls-auth-clients", "no")...)
	workers := map[*workerScene]*suite.Process{}
	for _, kind := range append([]string{"tls"}, workerKinds...) {
		s := newWorkerScene(t, kind, func() *kit.Process { return p }, p.Addr)
		s.allowAll()
		if kind == "tls" {
			workers[s] = s.launch(nil, kit.PlainBinary, "work", s.stream, "g",
				"--addr", "rediss://127.0.0.1:"+tlsPort, "--cacert", certs.Path("ca.crt"), "--", "true")
		} else {
			workers[s] = s.start()
		}
	}
	for s := range workers {
		s.await("worker started")
	}

	port := kit.PortIn(p.Addr)
	noSockets := func(state string) bool {
		<-time.After(200 * time.Millisecond) // each look starts a program
		return outputOf(t, "ss -Htn state "+state+" dport "+port+" or dport "+tlsPort) == ""
	}
	outputOf(t, "nft add table inet cut; add chain inet cut in { type filter hook input priority 0; };"+
		" add rule inet cut in tcp dport { "+port+", "+tlsPort+" } drop")
	kit.Until(t, "the workers close their connections", func() bool { return noSockets("established") })
	for s, w := range workers {
		w.Kill()
		s.add("a")
	}
	outputOf(t, "nft delete table inet cut")
	kit.Until(t, "the kernel has nothing to send", func() bool { return noSockets("fin-wait-1") })
	for s := range workers {
		if pending := s.do("XPENDING", s.stream, "g", "-", "+", "1"); len(pending.Elems) > 0 {
			t.Errorf("%s: a closed connection has read %v", s.kind, pending)
		}
	}
}

// enterOwnNetwork moves the goroutine, and the programs that it starts, into a new network namespace.
func enterOwnNetwork(t *testing.T) {
	t.Helper()
	runtime.LockOSThread()
	t.Cleanup(runtime.UnlockOSThread) // the end of the thread would kill programs of other tests
	home := kit.Must[*os.File](t)(os.Open("/proc/thread-self/ns/net"))
	t.Cleanup(func() { _ = home.Close() })
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		kit.Missing(t, "a network namespace needs root: "+err.Error())
	}
	t.Cleanup(func() { kit.Equal(t, "setns", unix.Setns(int(home.Fd()), unix.CLONE_NEWNET), nil) })
	outputOf(t, "ip link set lo up")
}

func outputOf(t *testing.T, command string) string {
	t.Helper()
	words := strings.Fields(command)
	return kit.RunTool(t, "", kit.Tool(t, words[0]), words[1:]...)
}
