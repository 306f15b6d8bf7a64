package integration

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// process is a server the test started: streamd, or a real Redis.
type process struct {
	t        *testing.T
	path     string
	args     []string
	dir      string
	sock     string // unix socket, without a port that another test could take
	addr     string // TCP address, if asked for
	password string // to log in with, "" none
	cmd      *suite.Process
	log      *suite.Log
}

// newProcess prepares a server with its own directory and socket.
func newProcess(t *testing.T, path string) *process {
	t.Helper()
	dir := suite.ShortDir(t)
	return &process{t: t, path: path, dir: dir, sock: filepath.Join(dir, "s")}
}

// launch starts a server for the first time. It is killed when the test ends.
func (p *process) launch() *process {
	p.t.Helper()
	p.start()
	p.t.Cleanup(p.kill)
	return p
}

// startStreamd starts streamd in a directory of its own and waits until it answers.
func startStreamd(t *testing.T, path string, args ...string) *process {
	t.Helper()
	p := newProcess(t, path)
	p.args = append([]string{"--port", "0", "--unixsocket", p.sock, "--dir", filepath.Join(p.dir, "data"),
		"--enable-debug-command", "yes"}, args...)
	return p.launch()
}

// startTCP is startStreamd on a free TCP port as well.
func startTCP(t *testing.T, path string, args ...string) *process {
	t.Helper()
	addr := freeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	p := startStreamd(t, path, append([]string{"--port", port}, args...)...)
	p.addr = addr
	return p
}

// startRedis starts a real redis-server.
func startRedis(t *testing.T) *process {
	t.Helper()
	p := newProcess(t, tool(t, "redis-server"))
	p.args = []string{"--port", "0", "--unixsocket", p.sock, "--dir", p.dir, "--save", "", "--appendonly", "no",
		"--enable-debug-command", "yes"}
	return p.launch()
}

func (p *process) start() {
	p.t.Helper()
	cmd := exec.Command(p.path, p.args...)
	cmd.SysProcAttr = endsWithTest(syscall.SysProcAttr{})
	p.cmd = suite.Start(p.t, cmd)
	p.log = p.cmd.Log
	p.cmd.Until("it answers", p.serves)
}

// serves tells whether the process listens, and has loaded its data.
func (p *process) serves() bool {
	conn, err := net.Dial("unix", p.sock)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(replyTimeout))
	c := resp.NewClient(conn)
	if i := slices.Index(p.args, "--requirepass"); i >= 0 { // strangers are not told whether it is loading
		if v, err := c.Do("AUTH", p.args[i+1]); err != nil || v.Err() == resp.ErrLoading { // a node that does not know its users yet
			return false
		}
	}
	v, err := c.Do("PING")
	return err == nil && v.Err() != resp.ErrLoading
}

// kill ends the process as kill -9 does. The test fails if the race detector had something to report.
func (p *process) kill() {
	p.t.Helper()
	p.cmd.Kill()
	if out := p.log.String(); strings.Contains(out, "WARNING: DATA RACE") || strings.Contains(out, unforeseenRead) {
		p.t.Errorf("%s:\n%s", p.path, out)
	}
}

// restart is kill -9 and a new start on the same directory.
func (p *process) restart(extra ...string) {
	p.t.Helper()
	p.kill()
	_ = os.Remove(p.sock)
	old := p.args
	p.args = append(append([]string(nil), old...), extra...)
	p.start()
	p.args = old
}

// stop ends the process as an operator does and returns its exit code.
func (p *process) stop() int {
	p.t.Helper()
	return p.cmd.Stop(syscall.SIGTERM)
}

func (p *process) dial() net.Conn {
	p.t.Helper()
	conn, err := suite.DialUnix(p.sock)
	if err != nil {
		p.t.Fatalf("%v\n%s", err, p.log)
	}
	if p.password != "" {
		newClient(p.t, conn).want("+OK", "AUTH", p.password)
	}
	return conn
}

// client is a plain connection that speaks the protocol word for word.
type client struct {
	t    testing.TB
	conn net.Conn
	r    *resp.Reader
}

func newClient(t testing.TB, conn net.Conn) *client {
	return &client{t: t, conn: conn, r: resp.NewReader(bufio.NewReader(conn))}
}

// client connects to the process; the connection is closed with the test.
func (p *process) client() *client {
	p.t.Helper()
	c := newClient(p.t, p.dial())
	p.t.Cleanup(func() { c.conn.Close() })
	return c
}

func (c *client) send(words ...string) {
	c.t.Helper()
	if _, err := c.conn.Write(resp.AppendRequest(nil, words...)); err != nil {
		c.t.Fatal(err)
	}
}

const (
	// replyTimeout is how long a reply may take before the test fails.
	replyTimeout = time.Minute
	// patience is how long a test waits for what has to happen in the end, on a machine that has much else to do.
	patience = suite.Timeout
)

func (c *client) read() resp.Value {
	c.t.Helper()
	_ = c.conn.SetReadDeadline(time.Now().Add(replyTimeout))
	v, err := c.r.Read()
	if err != nil {
		c.t.Fatalf("read: %v", err)
	}
	return v
}

func (c *client) do(words ...string) resp.Value {
	c.t.Helper()
	c.send(words...)
	return c.read()
}

// want fails the test unless the reply to words is reply, in the notation of transcripts.
func (c *client) want(reply string, words ...string) {
	c.t.Helper()
	got := c.do(words...)
	want, err := resp.ParseReply(reply)
	if err != nil {
		c.t.Fatal(err)
	}
	if err := resp.Compare(want, got, false, map[string]string{}); err != nil {
		c.t.Fatalf("%s: %v", strings.Join(words, " "), err)
	}
}

// arrived waits until the server has read what was sent, and for a moment in which it can carry it out: with several event loops
// it may otherwise take what another client sends later before it.
func (c *client) arrived() error {
	raw, err := c.conn.(syscall.Conn).SyscallConn()
	if err != nil {
		return err
	}
	for start := time.Now(); ; time.Sleep(time.Millisecond) {
		var left int
		var ioctl error
		if err := raw.Control(func(fd uintptr) { left, ioctl = unread(int(fd)) }); err != nil {
			return err
		}
		switch {
		case ioctl != nil:
			return ioctl
		case left == 0:
			time.Sleep(5 * time.Millisecond)
			return nil
		case time.Since(start) > replyTimeout:
			return errors.New("the server does not read")
		}
	}
}

// silent tells whether nothing arrives for a moment.
func (c *client) silent() error {
	_ = c.conn.SetReadDeadline(time.Now().Add(30 * time.Millisecond))
	v, err := c.r.Read()
	if err == nil {
		return fmt.Errorf("got %s, want nothing", v)
	}
	if ne, ok := err.(net.Error); !ok || !ne.Timeout() {
		return err
	}
	return nil
}
