package kit

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/tests/suite"
)

// Client is a plain connection that speaks the protocol word for word.
type Client struct {
	T      testing.TB
	Conn   net.Conn
	Reader *resp.Reader
}

// NewClient returns a client on conn.
func NewClient(t testing.TB, conn net.Conn) *Client {
	return &Client{T: t, Conn: conn, Reader: resp.NewReader(bufio.NewReader(conn))}
}

// Client connects to the process; the connection is closed with the test.
func (p *Process) Client() *Client {
	p.T.Helper()
	c := NewClient(p.T, p.Dial())
	p.T.Cleanup(func() { _ = c.Conn.Close() })
	return c
}

// Send sends a command without waiting for its reply.
func (c *Client) Send(words ...string) {
	c.T.Helper()
	_ = c.Conn.SetWriteDeadline(time.Now().Add(ReplyTimeout))
	if _, err := c.Conn.Write(resp.AppendRequest(nil, words...)); err != nil {
		c.T.Fatal(err)
	}
}

const (
	// ReplyTimeout is how long a reply may take before the test fails.
	ReplyTimeout = time.Minute
	// Patience is how long a test waits for what has to happen in the end, on a machine that has
	// much else to do.
	Patience = suite.Timeout
)

// Read returns the next reply.
func (c *Client) Read() resp.Value {
	c.T.Helper()
	_ = c.Conn.SetReadDeadline(time.Now().Add(ReplyTimeout))
	v, err := c.Reader.Read()
	if err != nil {
		c.T.Fatalf("read: %v", err)
	}
	return v
}

// Do sends a command and returns its reply.
func (c *Client) Do(words ...string) resp.Value {
	c.T.Helper()
	c.Send(words...)
	return c.Read()
}

// Want fails the test unless the reply to words is reply, in the notation of transcripts.
func (c *Client) Want(reply string, words ...string) {
	c.T.Helper()
	got := c.Do(words...)
	want, err := resp.ParseReply(reply)
	if err != nil {
		c.T.Fatal(err)
	}
	if err := resp.Compare(want, got, false, map[string]string{}); err != nil {
		c.T.Fatalf("%s: %v", strings.Join(words, " "), err)
	}
}

// Executed waits until streamd has executed or blocked the one command that was sent over a unix
// socket. With several event loops, a later command of another client could overtake a command that
// was only read. A loop executes its input before it reads again, so Executed has it read an empty
// line, which has no reply.
func (c *Client) Executed() error {
	if err := c.awaitRead(); err != nil {
		return err
	}
	if _, err := io.WriteString(c.Conn, "\r\n"); err != nil {
		return err
	}
	return c.Arrived()
}

// Arrived waits until the server has read what was sent, which orders the commands of a server with
// one event loop. Only the unix sockets of Linux report that, so it waits a moment longer.
func (c *Client) Arrived() error {
	err := c.awaitRead()
	time.Sleep(5 * time.Millisecond)
	return err
}

// awaitRead waits until the socket's send queue is empty.
func (c *Client) awaitRead() error {
	raw, err := c.Conn.(syscall.Conn).SyscallConn()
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
			return nil
		case time.Since(start) > ReplyTimeout:
			return errors.New("the server does not read")
		}
	}
}

// HangUp closes the connection. On a unix socket it waits until the server has dropped the client,
// so that no later command on another event loop still finds it.
func (c *Client) HangUp() {
	c.T.Helper()
	defer func() { _ = c.Conn.Close() }()
	conn, ok := c.Conn.(*net.UnixConn)
	if !ok || conn.CloseWrite() != nil {
		return
	}
	_ = conn.SetReadDeadline(time.Now().Add(ReplyTimeout))
	if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
		c.T.Error("the server keeps a client that has hung up")
	}
}

// Silent tells whether nothing arrives for a moment.
func (c *Client) Silent() error {
	_ = c.Conn.SetReadDeadline(time.Now().Add(30 * time.Millisecond))
	v, err := c.Reader.Read()
	if err == nil {
		return fmt.Errorf("got %s, want nothing", v)
	}
	if ne, ok := err.(net.Error); !ok || !ne.Timeout() {
		return err
	}
	return nil
}

// ClientAt connects to a TCP address.
func ClientAt(t *testing.T, addr string) *Client {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return NewClient(t, conn)
}
