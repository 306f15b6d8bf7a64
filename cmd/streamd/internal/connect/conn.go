package connect

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/streamd/streamd/resp"
)

// Endpoint says how to reach a server, and the other nodes of its cluster.
type Endpoint struct {
	Address
	TLSConfig *tls.Config // nil: no TLS
	Login     Login       // the flags as they were given
	// Transport replaces the dialer of package net, if it is set.
	Transport func(ctx context.Context, network, addr string) (net.Conn, error)
}

// Conn talks RESP2 to one server. It connects at its first request, and never again by itself, so
// no state of the connection is lost unnoticed. It belongs to one goroutine.
type Conn struct {
	Addr string
	DB   int // the selected database

	endpoint Endpoint
	ctx      context.Context // cancelling it closes the connection
	watched  bool            // raw becomes a watchedConn
	raw      net.Conn        // nil: not connected yet
	failed   error           // error of the attempt to connect
	forget   func() bool     // stops ctx from closing raw
	in       *bufio.Reader
	replies  *resp.Reader // reads from in
	out      []byte       // the requests that Flush sends
}

// Conn returns a connection to database 0 of a node. Cancelling ctx aborts all its requests.
func (e Endpoint) Conn(ctx context.Context, addr string) *Conn {
	return &Conn{Addr: addr, endpoint: e, ctx: ctx}
}

// Dial returns a connection that is logged in, has answered once, and outlives ctx.
func (e Endpoint) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c := e.Conn(ctx, addr)
	if err := c.Probe(); err != nil || !c.forget() {
		return nil, cmp.Or(err, context.Cause(ctx))
	}
	return c.raw, nil
}

// To returns another connection with the same login, context and database.
func (c *Conn) To(addr string) *Conn {
	return &Conn{Addr: addr, DB: c.DB, endpoint: c.endpoint, ctx: c.ctx, watched: c.watched}
}

// TurnTo closes the connection. The next request makes a new one to addr.
func (c *Conn) TurnTo(addr string) {
	c.Close()
	*c = *c.To(addr)
}

// Context returns the context whose end closes c.
func (c *Conn) Context() context.Context { return c.ctx }

// Endpoint returns the Endpoint that c was made from.
func (c *Conn) Endpoint() Endpoint { return c.endpoint }

// Close ends the connection.
func (c *Conn) Close() {
	if c.raw != nil {
		c.forget()
		_ = c.raw.Close() // the replies show which requests have arrived
	}
}

// Connect connects and logs in, unless that was tried before.
func (c *Conn) Connect() error {
	if c.watched {
		return c.Probe()
	}
	return c.open(0, false)
}

// Probe is Connect for a server that must answer soon.
func (c *Conn) Probe() error { return c.open(dialTimeout, true) }

// open is Connect with a timeout for the login; 0: none. With ping, the server must answer even if
// there is no password.
func (c *Conn) open(timeout time.Duration, ping bool) error {
	if c.raw != nil || c.failed != nil {
		return c.failed
	}
	raw, err := c.endpoint.dial(c.ctx, c.Addr, min(cmp.Or(timeout, dialTimeout), dialTimeout))
	if err != nil {
		c.failed = UnreachableError{lostError{err}}
		return c.failed
	}
	c.raw, c.in = raw, bufio.NewReaderSize(raw, 64<<10)
	c.replies, c.forget = resp.NewReader(c.in), context.AfterFunc(c.ctx, func() { _ = raw.Close() })
	defer c.Deadline(timeout)()
	c.failed = c.logIn(ping)
	if c.failed != nil {
		c.Close()
	} else if c.watched {
		c.raw = &watchedConn{Conn: raw, alive: c.alive}
		c.in.Reset(c.raw)
	}
	return c.failed
}

func (e Endpoint) dial(ctx context.Context, addr string, timeout time.Duration) (net.Conn, error) {
	ctx, done := context.WithTimeout(ctx, timeout)
	defer done()
	if addr != e.Addr { // only the user can name a socket
		e.Network = "tcp"
	}
	if e.Transport == nil {
		e.Transport = new(net.Dialer).DialContext
	}
	conn, err := e.Transport(ctx, cmp.Or(e.Network, "tcp"), addr)
	if err != nil || e.TLSConfig == nil {
		return conn, err
	}
	config := e.TLSConfig.Clone()
	host, _, _ := net.SplitHostPort(addr) // "" for a socket
	config.ServerName = cmp.Or(config.ServerName, host)
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("TLS with %s: %w", addr, err)
	}
	return secure, nil
}

func (c *Conn) logIn(ping bool) (err error) {
	e := &c.endpoint
	switch {
	case e.Password != "" && e.User != "":
		_, err = c.Do("AUTH", e.User, e.Password)
	case e.Password != "":
		_, err = c.Do("AUTH", e.Password)
	case ping: // after other refusals, the server is loading or the user may not run PING
		if _, err := c.Do("PING"); err != nil && HasCode(err, "", "DENIED", "ERR", "NOAUTH") && !UnknownCommand.In(err) {
			return err
		}
	}
	switch {
	case aboutPassword.In(err):
		return fmt.Errorf("%w (its login comes from a URL, --%suser and --%[2]spassword, or %s)",
			err, e.Login.FlagPrefix, e.Login.Variable())
	case err == nil && c.DB != 0:
		_, err = c.Do("SELECT", strconv.Itoa(c.DB))
	}
	return err
}

// Deadline makes requests fail after a timeout, until lift is called. A timeout of 0 means no
// timeout.
func (c *Conn) Deadline(timeout time.Duration) (lift func()) {
	if timeout == 0 || c.open(2*timeout, false) != nil { // the next request reports a failure of open
		return func() {}
	}
	_ = c.raw.SetDeadline(time.Now().Add(timeout)) // fails only if closed
	return func() { _ = c.raw.SetDeadline(time.Time{}) }
}

// RemoteAddr returns the address of the server, nil if there has been no connection.
func (c *Conn) RemoteAddr() net.Addr {
	if c.raw == nil {
		return nil
	}
	return c.raw.RemoteAddr()
}

// Queue adds a request to those that Flush sends.
func (c *Conn) Queue(words ...string) { c.out = resp.AppendRequest(c.out, words...) }

// Flush sends the queued requests.
func (c *Conn) Flush() error {
	out := c.out
	c.out = nil // a login may come first
	defer func() { c.out = out[:0] }()
	return c.Send(out)
}

// Send writes encoded requests.
func (c *Conn) Send(requests []byte) error {
	if err := c.Connect(); err != nil || len(requests) == 0 {
		return err
	}
	_, err := c.raw.Write(requests)
	return c.lost(err)
}

// Read returns the reply to a request that was sent. An error reply is a Value too.
func (c *Conn) Read() (resp.Value, error) {
	head, err := c.in.Peek(1)
	if err == nil && strings.IndexByte("+-:$*", head[0]) < 0 {
		head, _ = c.in.Peek(min(c.in.Buffered(), 64))
		return resp.Value{}, lostError{otherProtocol(c.Addr, string(head))}
	} else if err != nil {
		return resp.Value{}, c.lost(err)
	}
	v, err := c.replies.Read()
	return v, c.lost(err)
}

// Do sends a command once. It returns an error reply both as the Value and as ReplyError does.
func (c *Conn) Do(words ...string) (resp.Value, error) {
	c.Queue(words...)
	if err := c.Flush(); err != nil {
		return resp.Value{}, err
	}
	v, err := c.Read()
	return v, cmp.Or(err, c.ReplyError(v))
}

// Ask is Do for a command that a working server answers at once.
func (c *Conn) Ask(words ...string) (resp.Value, error) {
	defer c.Deadline(answerTimeout)()
	return c.Do(words...)
}

// Sleep waits, and reports whether c's context is still alive.
func (c *Conn) Sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-c.ctx.Done():
	}
	return c.ctx.Err() == nil
}
