package connect

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/streamd/streamd/resp"
)

// Options say how a Client reaches its servers.
type Options struct {
	Addr string
	DB   int
	// Dial connects and logs in. The connection must outlive ctx.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Patience bounds how long a request is repeated after its first failure; 0: for ever.
	Patience time.Duration
	// Note tells the user that the Client waits. It may be nil.
	Note func(text string)
}

// Client talks RESP2 to one server at a time. It belongs to one goroutine.
type Client struct {
	options Options
	ctx     context.Context
	addr    string   // the server of the next request
	nodes   []string // all servers known, to be tried in turn
	turn    int      // index in nodes of the last one tried
	cluster bool     // a server has listed slots

	conn    *watchedConn // nil: not connected
	in      *bufio.Reader
	replies *resp.Reader // reads from in
	forget  func() bool  // stops ctx from closing conn

	failingSince time.Time // zero while requests succeed
}

// Open connects. It fails at once if the server is not there. The end of ctx ends all requests.
func Open(ctx context.Context, o Options) (*Client, error) {
	c := &Client{options: o, ctx: ctx, addr: o.Addr, nodes: []string{o.Addr}}
	err := c.Connect()
	if lost := (lostError{}); errors.As(err, &lost) {
		return nil, lost.error
	} else if err != nil && !Passes(err) {
		return nil, err
	}
	return c, nil
}

// Addr returns the address of the server that gets the next request.
func (c *Client) Addr() string { return c.addr }

// InCluster reports whether the server has shown itself as a node of a cluster.
func (c *Client) InCluster() bool { return c.cluster }

// TurnTo sends the next requests to another server.
func (c *Client) TurnTo(addr string) {
	if addr != c.addr {
		c.Close()
		c.addr = addr
	}
}

// Close ends the connection. A later request makes a new one.
func (c *Client) Close() {
	if c.conn != nil {
		c.forget()
		_ = c.conn.Close() // replies tell what has arrived
		c.conn = nil
	}
}

// Connect makes a connection unless there is one.
func (c *Client) Connect() error {
	if c.conn != nil {
		return nil
	}
	conn, err := c.dial(dialWithin)
	if errors.As(err, new(resp.Error)) {
		return err
	} else if err != nil {
		return lostError{err}
	}
	c.conn = &watchedConn{Conn: conn, alive: c.alive}
	c.in = bufio.NewReaderSize(c.conn, 64<<10)
	c.replies = resp.NewReader(c.in)
	c.forget = context.AfterFunc(c.ctx, func() { _ = conn.Close() })
	if c.options.DB != 0 {
		_, err = c.Once("SELECT", strconv.Itoa(c.options.DB))
	}
	if err == nil {
		_, err = c.learnNodes()
	}
	if err != nil {
		c.Close()
	}
	return err
}

func (c *Client) dial(within time.Duration) (net.Conn, error) {
	ctx, done := context.WithTimeout(c.ctx, within)
	defer done()
	return c.options.Dial(ctx, c.addr)
}

// alive reports whether the server answers on a new connection.
func (c *Client) alive() bool {
	conn, err := c.dial(probeAfter)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil || errors.As(err, new(resp.Error))
}

// Do sends a command that may safely run twice, and repeats it as Retry does. An error reply is
// returned as a resp.Error.
func (c *Client) Do(words ...string) (v resp.Value, err error) {
	err = c.Retry(func() error {
		v, err = c.Once(words...)
		return err
	})
	return v, err
}

// Once sends a command once. An error reply is returned as a resp.Error.
func (c *Client) Once(words ...string) (resp.Value, error) {
	if err := c.Send(resp.AppendRequest(nil, words...)); err != nil {
		return resp.Value{}, err
	}
	v, err := c.replies.Read()
	if err != nil {
		return v, c.lost(err)
	}
	return v, v.Err()
}

// Send writes encoded requests. The caller reads all replies with Next, or calls Close.
func (c *Client) Send(requests []byte) error {
	if err := c.Connect(); err != nil {
		return err
	}
	if _, err := c.conn.Write(requests); err != nil {
		return c.lost(err)
	}
	return nil
}

// AwaitSearch is Next for the length of an array that may take any time while the server lives.
func (c *Client) AwaitSearch() (n int, err error) {
	conn := c.conn
	conn.patient = true
	_, n, err = c.Next(nil)
	conn.patient = false
	return n, err
}

func (c *Client) lost(err error) error {
	c.Close()
	return lostError{fmt.Errorf("the connection to %s ended: %w", c.addr, err)}
}
