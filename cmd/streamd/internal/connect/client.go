package connect

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/streamd/streamd/resp"
)

// Options say how a Client reaches its servers.
type Options struct {
	Endpoint
	// RetryTimeout bounds how long a request is repeated after its first failure; 0: for ever.
	RetryTimeout time.Duration
	// Note prints a message while the Client waits. It may be nil.
	Note func(text string)
}

// Client talks to one server at a time. It belongs to one goroutine.
type Client struct {
	options Options
	conn    *Conn    // to the server of the next request
	nodes   []string // all servers known, to be tried in turn
	turn    int      // index in nodes of the last one tried
	cluster bool     // a server has listed slots

	failingSince time.Time // zero while requests succeed
}

// Open connects. It fails at once if the server is unreachable. Cancelling ctx aborts all requests.
func Open(ctx context.Context, o Options) (*Client, error) {
	c := &Client{options: o, conn: o.Conn(ctx, o.Addr), nodes: []string{o.Addr}}
	c.conn.DB, c.conn.watched = o.DB, true
	if err := c.Connect(); errors.As(err, new(lostError)) || err != nil && !Retryable(err) {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	return c, nil
}

// Options returns the options of Open.
func (c *Client) Options() Options { return c.options }

// Addr returns the address of the server that gets the next request.
func (c *Client) Addr() string { return c.conn.Addr }

// DB returns the database of the next request.
func (c *Client) DB() int { return c.conn.DB }

// InCluster reports whether the server has shown itself as a node of a cluster.
func (c *Client) InCluster() bool { return c.cluster }

// Select sends the next requests to another database.
func (c *Client) Select(db int) {
	if db != c.conn.DB {
		c.Close()
		c.conn.DB = db
	}
}

// Close ends the connection. A later request makes a new one.
func (c *Client) Close() { c.conn.TurnTo(c.conn.Addr) }

// Connect makes a connection unless there is one, and notes the nodes of a cluster.
func (c *Client) Connect() error {
	if c.conn.raw != nil {
		return nil
	}
	if err := c.conn.Probe(); err != nil {
		return c.closeAfter(err)
	}
	m, err := c.conn.Slots()
	if Unavailable(err) {
		return nil
	}
	if HasCode(err, "LOADING") { // a node that knows no leader yet can still tell of itself
		if info, _ := c.conn.Info("cluster"); info["cluster_enabled"] == "1" {
			err = nil
		}
	}
	c.cluster, c.nodes = c.cluster || err == nil, appendNew(c.nodes, m.members()...)
	return c.closeAfter(err)
}

// EachLeader calls visit for a single server, or for each leader of a cluster. It begins again
// after a retryable error, or if a leader has changed meanwhile.
func (c *Client) EachLeader(visit func(*Conn) error) error {
	return c.Retry(func() error {
		if err := c.Connect(); err != nil {
			return err
		} else if !c.cluster {
			return visit(c.conn)
		}
		return c.conn.EachLeader((*Conn).Slots, visit)
	})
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
	replies, err := c.OnceAll(words)
	if err != nil {
		return resp.Value{}, err
	}
	return replies[0], replies[0].Err()
}

// Send writes encoded requests. The caller reads all replies with Next, or calls Close.
func (c *Client) Send(requests []byte) error {
	if err := c.Connect(); err != nil {
		return err
	}
	return c.closeAfter(c.conn.Send(requests))
}

// AwaitSearch is like Next for the length of an array, but has no timeout as long as the server is
// alive.
func (c *Client) AwaitSearch() (n int, err error) {
	conn := c.conn.raw.(*watchedConn)
	conn.patient = true
	_, n, err = c.Next(nil)
	conn.patient = false
	return n, err
}

func (c *Client) lost(err error) error { return c.closeAfter(c.conn.lost(err)) }

func (c *Client) closeAfter(err error) error {
	if err != nil {
		c.Close()
	}
	return err
}
