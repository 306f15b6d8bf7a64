package fleet

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/bench"
	"github.com/streamd/streamd/tests/suite"
)

const (
	loopback = "127.0.0.1"
	password = "fleet-password"
)

// servers are the processes of one run.
type servers []bench.Target

// start starts a server that ends with the test. A bench.Host can start neither NATS nor a server
// with a password.
func start(t *testing.T, path string, args ...string) bench.Target {
	port := freePort(t)
	cmd := exec.Command(path, append(args, "--port", port)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	p := suite.Start(t, cmd)
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("%s:\n%.4000s", path, p.Log)
		}
	})
	addr := net.JoinHostPort(loopback, port)
	p.Until("it listens", func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
	return bench.Target{Addr: addr, PID: cmd.Process.Pid}
}

func freePort(t *testing.T) string { return strconv.Itoa(suite.FreePort(t)) }

// dataDir is t.TempDir, but never in memory, where a sync would cost nothing.
func dataDir(t *testing.T) string {
	host, err := bench.NewHost("")
	check(t, err)
	t.Cleanup(func() { check(t, host.Close()) })
	dir, err := host.DataDir()
	check(t, err)
	return dir
}

// awaitIdleDisk waits until the servers hardly write. After a burst, streamd may go on preparing a
// spare segment of its log, which is larger than all that a run writes.
func (all servers) awaitIdleDisk(t *testing.T) {
	until(t, func() error {
		_, before := all.usage(t)
		time.Sleep(300 * time.Millisecond)
		if _, after := all.usage(t); after-before >= 64<<10 {
			return fmt.Errorf("idle servers have written %d bytes", after-before)
		}
		return nil
	})
}

// usage returns the kernel's counts for all servers together.
func (all servers) usage(t *testing.T) (cpu time.Duration, writtenBytes int64) {
	for _, target := range all {
		used, err := (&bench.Server{Target: target}).CPU()
		check(t, err)
		cpu += used

		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", target.PID))
		check(t, err)
		_, rest, _ := strings.Cut(string(text), "\nwrite_bytes:")
		var n int64
		_, err = fmt.Sscan(rest, &n)
		check(t, err)
		writtenBytes += n
	}
	return cpu, writtenBytes
}
