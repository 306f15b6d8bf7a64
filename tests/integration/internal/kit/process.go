package kit

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// Process is a server the test started: streamd, or a real Redis.
type Process struct {
	T        *testing.T
	Path     string
	Args     []string
	Dir      string
	Sock     string // unix socket, without a port that another test could take
	Addr     string // TCP address, if asked for
	Password string // to log in with, "" none
	Cmd      *suite.Process
	Log      *suite.Log
}

// NewProcess prepares a server with its own directory and socket.
func NewProcess(t *testing.T, path string) *Process {
	t.Helper()
	dir := suite.ShortDir(t)
	return &Process{T: t, Path: path, Dir: dir, Sock: filepath.Join(dir, "s")}
}

// Launch starts a server for the first time. It is killed when the test ends.
func (p *Process) Launch() *Process {
	p.T.Helper()
	p.Start()
	p.T.Cleanup(p.Kill)
	return p
}

// StartStreamd starts streamd in a directory of its own and waits until it answers.
func StartStreamd(t *testing.T, path string, args ...string) *Process {
	t.Helper()
	p := NewProcess(t, path)
	p.Args = append([]string{"--port", "0", "--unixsocket", p.Sock, "--dir", filepath.Join(p.Dir, "data"),
		"--enable-debug-command", "yes"}, args...)
	return p.Launch()
}

// StartTCP is StartStreamd on a free TCP port as well.
func StartTCP(t *testing.T, path string, args ...string) *Process {
	t.Helper()
	addr := FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	p := StartStreamd(t, path, append([]string{"--port", port}, args...)...)
	p.Addr = addr
	return p
}

// Start starts the server, and waits until it has loaded its data.
func (p *Process) Start() {
	p.T.Helper()
	cmd := exec.Command(p.Path, p.Args...)
	cmd.SysProcAttr = EndsWithTest(syscall.SysProcAttr{})
	p.Cmd = suite.Start(p.T, cmd)
	p.Log = p.Cmd.Log
	p.Cmd.Until("it answers", p.Serves)
}

// Serves tells whether the process listens, and has loaded its data.
func (p *Process) Serves() bool {
	conn, err := net.Dial("unix", p.Sock)
	if err != nil {
		return false
	}
	defer NewClient(p.T, conn).HangUp() // tests count the server's clients
	_ = conn.SetDeadline(time.Now().Add(ReplyTimeout))
	c := resp.NewClient(conn)
	if i := slices.Index(p.Args, "--requirepass"); i >= 0 { // strangers are not told whether it is loading
		if v, err := c.Do("AUTH", p.Args[i+1]); err != nil || v.Err() == resp.ErrLoading { // a node that does not know its users yet
			return false
		}
	}
	v, err := c.Do("PING")
	return err == nil && v.Err() != resp.ErrLoading
}

// Kill ends the process as kill -9 does. The test fails if the race detector had something to
// report.
func (p *Process) Kill() {
	p.T.Helper()
	p.Cmd.Kill()
	if out := p.Log.String(); strings.Contains(out, "WARNING: DATA RACE") || strings.Contains(out, UnforeseenRead) {
		p.T.Errorf("%s:\n%s", p.Path, out)
	}
}

// Restart is kill -9 and a new start on the same directory.
func (p *Process) Restart(extra ...string) {
	p.T.Helper()
	p.Kill()
	_ = os.Remove(p.Sock)
	old := p.Args
	p.Args = append(append([]string(nil), old...), extra...)
	p.Start()
	p.Args = old
}

// Stop ends the process as an operator does and returns its exit code.
func (p *Process) Stop() int {
	p.T.Helper()
	return p.Cmd.Stop(syscall.SIGTERM)
}

// Dial connects to the unix socket and logs in.
func (p *Process) Dial() net.Conn {
	p.T.Helper()
	conn, err := suite.DialUnix(p.Sock)
	if err != nil {
		p.T.Fatalf("%v\n%s", err, p.Log)
	}
	if p.Password != "" {
		NewClient(p.T, conn).Want("+OK", "AUTH", p.Password)
	}
	return conn
}

// GivenDir returns the data directory.
func (p *Process) GivenDir() string { return p.Args[slices.Index(p.Args, "--dir")+1] }

// Segments returns the log files of a directory in order.
func Segments(t *testing.T, dir string) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "*.log"))
	if err != nil || len(names) == 0 {
		t.Fatal(names, err)
	}
	slices.Sort(names)
	return names
}

// Status returns a figure of /proc/PID/status: VmRSS in KiB, Threads.
func (p *Process) Status(name string) int {
	p.T.Helper()
	suite.NeedProc(p.T)
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Cmd.Process.Pid))
	if err != nil {
		p.T.Fatal(err)
	}
	m := regexp.MustCompile(`(?m)^` + name + `:\s*(\d+)`).FindSubmatch(b)
	if m == nil {
		p.T.Fatalf("no %s in\n%s", name, b)
	}
	n, _ := strconv.Atoi(string(m[1]))
	return n
}

// CPU is the processor time that the process has used.
func (p *Process) CPU() time.Duration {
	p.T.Helper()
	suite.NeedProc(p.T)
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Cmd.Process.Pid))
	if err != nil {
		p.T.Fatal(err)
	}
	fields := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
	user, _ := strconv.Atoi(fields[11])
	system, _ := strconv.Atoi(fields[12])
	return time.Duration(user+system) * 10 * time.Millisecond // USER_HZ is 100
}

// InLog waits until the log of the process has a line that matches.
func (p *Process) InLog(pattern string) {
	p.T.Helper()
	re := regexp.MustCompile(pattern)
	for deadline := time.Now().Add(ReplyTimeout); !re.MatchString(p.Log.String()); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			p.T.Fatalf("the log has no %q:\n%.4000s", pattern, p.Log)
		}
	}
}

// StartFromFile starts a Redis, a Sentinel or a streamd with a configuration file.
func StartFromFile(t *testing.T, path, text string, args ...string) *Process {
	t.Helper()
	p := NewProcess(t, path)
	p.Addr = FreeAddr(t)
	_, port, _ := net.SplitHostPort(p.Addr)
	file := filepath.Join(suite.ShortDir(t), "conf")
	err := os.WriteFile(file,
		fmt.Appendf(nil, "bind 127.0.0.1\nport %s\nunixsocket %s\ndir %s\n%s\n", port, p.Sock, p.Dir, text), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	p.Args = append([]string{file}, args...)
	return p.Launch()
}

// UnforeseenRead is the log line about a read of the disk that no attempt has covered.
const UnforeseenRead = "an unforeseen read of a bundle"

// StopCleanly stops the process, whose exit code must be 0.
func (p *Process) StopCleanly() {
	p.T.Helper()
	if code := p.Stop(); code != 0 {
		p.T.Errorf("exit code %d\n%s", code, p.Log)
	}
}

// StartWith starts the stopped server again, with another program.
func (p *Process) StartWith(program string) {
	p.T.Helper()
	_ = os.Remove(p.Sock)
	p.Path = program
	p.Start()
}
