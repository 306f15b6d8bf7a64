package standalone

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	monitoring "github.com/streamd/streamd/server/http"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// onEachDiskCall runs a test for each system call by which the log waits for the disk. The servers
// have one processor, so a call that kept it would stop them.
func onEachDiskCall(t *testing.T, test func(t *testing.T, program, call string)) {
	suite.Long(t, "it needs strace")
	program := suite.ShortDir(t) + "/streamd"
	script := fmt.Sprintf("#!/bin/sh\nGOMAXPROCS=1 exec %q \"$@\"\n", kit.PlainBinary)
	if err := os.WriteFile(program, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Parallel() // only now: a process that starts while the script is written keeps it busy
	for _, call := range []string{"pwrite64", "fdatasync"} {
		t.Run(call, func(t *testing.T) {
			t.Parallel()
			test(t, program, call)
		})
	}
}

// stallWrite sends a write, and returns when the process is blocked in the system call. All such
// calls block until resume.
func stallWrite(p *kit.Process, call string) (writer *kit.Client, resume func()) {
	p.T.Helper()
	writer = p.Client()
	cmd := exec.Command(kit.Tool(p.T, "strace"), "-f", "-p", strconv.Itoa(p.Cmd.Process.Pid),
		"-e", "signal=none", "-e", "trace="+call, "-e", "inject="+call+":delay_enter=1000s")
	cmd.SysProcAttr = kit.EndsWithTest(syscall.SysProcAttr{})
	strace := suite.Start(p.T, cmd)
	trace, resume := strace.Log, strace.Kill
	p.T.Cleanup(resume)
	kit.Until(p.T, "strace reports", func() bool { return strings.Contains(trace.String(), "\n") })
	if !strings.Contains(trace.String(), "attached") {
		p.T.Skipf("this machine does not allow tracing: %s", trace)
	}
	writer.Send("SET", "stalled", "1")
	kit.Until(p.T, call+" blocks", func() bool { return strings.Contains(trace.String(), call+"(") })
	return writer, resume
}

// TestLivezWhileDiskStalls: /livez answers through garbage collections, and however many other
// requests wait for the disk.
func TestLivezWhileDiskStalls(t *testing.T) {
	onEachDiskCall(t, func(t *testing.T, program, call string) {
		addr := kit.FreeAddr(t)
		_, port, _ := net.SplitHostPort(addr)
		p := kit.StartTCP(t, program, "--http-port", port, "--appendfsync", "always")
		writer, resume := stallWrite(p, call)
		probe := http.Client{Timeout: kit.Patience, Transport: &http.Transport{DisableKeepAlives: true}}
		garbage := strings.Repeat("x", 15<<10) // all probes together leave more than the heap's goal
		for i := range 5 * monitoring.MostConnections {
			impatient, err := net.Dial("tcp", addr)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = fmt.Fprint(impatient, "GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n")
			_ = impatient.Close()
			reply, err := probe.Get("http://" + addr + "/livez?" + garbage)
			if err != nil {
				t.Fatalf("probe %d: %s", i, strings.ReplaceAll(err.Error(), garbage, ""))
			}
			_ = reply.Body.Close()
			if reply.StatusCode != http.StatusOK {
				t.Fatalf("probe %d: %s", i, reply.Status)
			}
		}
		resume()
		if err := writer.Read().Err(); err != nil {
			t.Errorf("the stalled write: %v", err)
		}
	})
}

// TestLeaderWhoseDiskStalls: another node takes over, and still hears from the stalled one.
func TestLeaderWhoseDiskStalls(t *testing.T) {
	onEachDiskCall(t, func(t *testing.T, program, call string) {
		c := kit.StartTrio(t, program)
		stalled, others := c.Leader(), &kit.Trio{T: t}
		for _, p := range c.Nodes {
			if p != stalled {
				others.Nodes = append(others.Nodes, p)
			}
		}
		_, resume := stallWrite(stalled, call)
		kit.Until(t, "another node takes a write", func() bool {
			return others.Leader().Client().Do("SET", "later", "1").Err() == nil
		})
		observer, later := others.Nodes[0].Client(), time.Now().Add(time.Second)
		kit.Until(t, "the stalled node is still heard", func() bool {
			for line := range strings.Lines(string(observer.Do("CLUSTER", "NODES").Text)) {
				if strings.Contains(line, stalled.Addr+"@") {
					heardMS, _ := strconv.ParseInt(strings.Fields(line)[5], 10, 64)
					return heardMS > later.UnixMilli()
				}
			}
			return false
		})
		resume()
		c.Whole()
		c.Same()
	})
}
