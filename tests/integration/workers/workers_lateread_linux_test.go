package workers

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// TestLateReadCostsNoAttempt silences the connections that idle workers have. The kernel sends their
// reads when the workers have new connections, and no free slot.
func TestLateReadCostsNoAttempt(t *testing.T) {
	t.Parallel()
	o := newOutage(t)
	o.startWorkers("SLOTS=1")
	old := o.connections()
	o.drop(o.toServer())
	o.awaitClosed()
	o.drop(old)
	o.wantLateReadsUndone()
}

// TestOutageLeavesNoConnection drops all but TCP's bare acknowledgements, so the server has nothing
// to send again. The old connections stay cut until the workers have new ones. The server must still
// learn of each closed connection, which counts against maxclients.
func TestOutageLeavesNoConnection(t *testing.T) {
	t.Parallel()
	o := newOutage(t)
	o.startWorkers("SLOTS=1")
	old := o.connections()
	o.drop(o.toServer() + " tcp flags != ack")
	o.awaitClosed()
	o.drop(old + " tcp flags != ack")
	o.startThirdJobs()
	o.end()
	kit.Until(t, "the server closes them too", func() bool {
		accepted := outputOf(t, "ss -Htn state established sport "+o.port+" or sport "+o.tlsPort)
		return strings.Count(accepted, "127.0.0.1") == strings.Count(o.sockets("established"), "127.0.0.1")
	})
}

// TestAcknowledgementOutlivesItsWorker ends workers during an outage. The kernel still delivers
// their acknowledgements, so no finished job runs again. With one slot, Go sends a read along.
func TestAcknowledgementOutlivesItsWorker(t *testing.T) {
	t.Parallel()
	for _, slots := range []string{"SLOTS=1", "SLOTS=2"} {
		t.Run(slots, func(t *testing.T) {
			t.Parallel()
			o := newOutage(t)
			o.startWorkers(slots)
			o.startSecondJobs()
			o.drop(o.toServer())
			for s := range o.workers {
				s.open("b")
			}
			for s := range o.workers {
				if s.kind == "work" {
					s.await("trying again")
				} else {
					s.await("waiting for the server")
				}
			}
			for _, w := range o.workers {
				w.Kill()
			}
			o.end()
			o.wantPending(0)
		})
	}
}

// TestLateRefillCostsNoAttempt silences only the connections that busy workers have. Go sends a read
// along with an acknowledgement.
func TestLateRefillCostsNoAttempt(t *testing.T) {
	t.Parallel()
	o := newOutage(t)
	o.startWorkers("SLOTS=1")
	o.startSecondJobs()
	o.drop(o.connections())
	for s := range o.workers {
		s.open("b")
	}
	for s := range o.workers {
		s.awaitPending(0)
	}
	o.wantLateReadsUndone()
}

// TestSilentReadsKeepOneSocket pauses writes, so that one read after the other falls silent.
func TestSilentReadsKeepOneSocket(t *testing.T) {
	t.Parallel()
	o := newOutage(t)
	o.startWorkers("SLOTS=1")
	descriptors := func(w *suite.Process) int {
		return len(kit.Must[[]os.DirEntry](t)(os.ReadDir(fmt.Sprintf("/proc/%d/fd", w.Process.Pid))))
	}
	c := o.server.Client()
	accepted := func() int { return c.Number("stats", "total_connections_received") }
	awaitRounds := func(n int) {
		enough := accepted() + n*len(o.workers)
		kit.Until(t, "reads time out", func() bool { return accepted() >= enough })
	}
	c.Want("+OK", "CLIENT", "PAUSE", "3600000", "WRITE")
	awaitRounds(2)
	before := map[*workerScene]int{}
	for s, w := range o.workers {
		before[s] = descriptors(w)
	}
	awaitRounds(5)
	for s, w := range o.workers {
		if now := descriptors(w); now > before[s]+2 {
			t.Errorf("%s went from %d to %d descriptors", s.stream, before[s], now)
		}
	}
}

// outage is a server and a worker of each kind, in a network that can drop their packets.
type outage struct {
	t             *testing.T
	server        *kit.Process
	port, tlsPort string
	authority     string // the path of its certificate
	workers       map[*workerScene]*suite.Process
}

func newOutage(t *testing.T) *outage {
	suite.Long(t, "connections time out")
	kit.NeedPythonLibrary(t)
	kit.NeedNodeLibrary(t)
	enterOwnNetwork(t)
	certs := kit.NewCertificates(t)
	o := &outage{t: t, tlsPort: kit.FreePort(t), authority: certs.Path("ca.crt")}
	o.server = kit.StartTCP(t, kit.PlainBinary, append(certs.Flags(o.tlsPort), "--tls-auth-clients", "no")...)
	o.port = kit.PortIn(o.server.Addr)
	return o
}

func (o *outage) startWorkers(slots string) {
	o.workers = map[*workerScene]*suite.Process{}
	for _, kind := range append([]string{"tls"}, workerKinds...) {
		s := newWorkerScene(o.t, kind, func() *kit.Process { return o.server }, o.server.Addr)
		s.allowAll()
		if kind == "tls" {
			s.kind = "work"
			s.flags = []string{"--addr", "rediss://127.0.0.1:" + o.tlsPort, "--cacert", o.authority}
		}
		o.workers[s] = s.start(slots)
	}
	for s := range o.workers {
		s.await("worker started")
	}
}

// startSecondJobs leaves each worker with the job b, and with a connection for acknowledgements.
func (o *outage) startSecondJobs() {
	for s := range o.workers {
		s.open("a")
		s.add("a")
	}
	for s := range o.workers {
		s.await("start a")
		s.awaitPending(0)
		s.add("b")
	}
	for s := range o.workers {
		s.await("start b")
	}
}

// startThirdJobs leaves each worker with the job c.
func (o *outage) startThirdJobs() {
	for s := range o.workers {
		s.add("c")
	}
	for s := range o.workers {
		s.await("start c")
	}
}

// sockets lists the clients' sockets in a state.
func (o *outage) sockets(state string) string {
	<-time.After(200 * time.Millisecond) // each look starts a program
	return outputOf(o.t, "ss -Htn state "+state+" dport "+o.port+" or dport "+o.tlsPort)
}

// drop replaces the rule for the packets that are dropped.
func (o *outage) drop(match string) {
	outputOf(o.t, "nft add table inet cut; add chain inet cut in { type filter hook input priority 0; };"+
		" flush chain inet cut in; add rule inet cut in tcp "+match+" drop")
}

func (o *outage) toServer() string { return "dport { " + o.port + ", " + o.tlsPort + " }" }

// connections matches the workers' packets on the connections that exist.
func (o *outage) connections() string {
	var ports []string
	for line := range strings.Lines(o.sockets("established")) {
		ports = append(ports, kit.PortIn(strings.Fields(line)[2]))
	}
	return "sport { " + strings.Join(ports, ", ") + " }"
}

func (o *outage) awaitClosed() {
	kit.Until(o.t, "the workers close their connections", func() bool { return o.sockets("established") == "" })
}

// wantLateReadsUndone fills each worker's slot over a new connection, and ends the outage. The job
// that an old read then takes must come back while the slot is busy, and run as a first attempt.
func (o *outage) wantLateReadsUndone() {
	o.startThirdJobs()
	for s := range o.workers {
		s.add("d")
	}
	o.end()
	for s := range o.workers {
		s.await("gave back")
		s.open("c")
		s.await("start d 1")
	}
}

func (o *outage) end() {
	outputOf(o.t, "nft delete table inet cut")
	kit.Until(o.t, "the kernel has nothing to send", func() bool { return o.sockets("fin-wait-1") == "" })
}

func (o *outage) wantPending(n int) {
	o.t.Helper()
	for s := range o.workers {
		if pending := s.do("XPENDING", s.stream, "g", "-", "+", "9"); len(pending.Elems) != n {
			o.t.Errorf("%s has pending %v, want %d messages", s.stream, pending, n)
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
