package executor

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/streamd/streamd/resp"
)

// ClientOptions describe a Client to the server.
type ClientOptions struct {
	// User is the user that the Client acts for. The caller has verified it. If User is "" and a
	// password is set, the Client must send AUTH.
	User  string
	DB    int
	RESP3 bool
	Local bool // the Client may run commands that are for clients on this machine only
	// Trusted means that the Client acts for the server itself, after the gate has checked the
	// command of a user. Such a Client may use every command and key.
	Trusted bool
	// From is the address, IP:PORT, of the user's machine. Failed logins are counted against it. ""
	// means this process.
	From string
	// Certificate is the common name of the verified certificate that the user's machine has
	// presented. If a user has that name, the Client is logged in as that user.
	Certificate string
}

// Client runs commands inside the process as a client does over a socket: through the same gate,
// log and rules. Its session lasts from call to call, with its database, transaction and watched
// keys, and appears in CLIENT LIST. Commands for another node are answered with MOVED, never
// forwarded.
//
// A Client has no goroutine and no buffers, so it costs little to make one. It must be closed.
type Client struct {
	mu   sync.Mutex // held while a call of Do is under way
	conn *clientConn
}

var (
	// ErrClientClosed means that the Client was closed by its owner or by the server (CLIENT KILL,
	// QUIT), or that the server is stopping. A command that was under way may have been carried
	// out.
	ErrClientClosed = errors.New("the client is closed")
	// ErrNotDone means that a command was not carried out and will not be.
	ErrNotDone = errors.New("the command was not carried out")
)

// NewClient returns a Client. It may be called from any goroutine that does not hold the lock.
func (ex *Executor) NewClient(o ClientOptions) *Client { return &Client{conn: newClientConn(ex, o)} }

// Do runs a command and returns its reply, which may be an error (resp.Value.Err). It returns when
// a client on a socket would get the reply: a blocking command has been served, and the changes
// that the reply reports are as durable as the server promises.
//
// If err is not nil there is no reply, because ctx has ended or the Client is closed. Unless err is
// ErrNotDone, the command may have been carried out. Concurrent calls run one after the other.
func (c *Client) Do(ctx context.Context, args ...string) (resp.Value, error) {
	return c.doIf(ctx, nil, args...)
}

// doIf is like Do, but carries out the command only if cond returns true just before. Otherwise the
// reply is 0. cond is called under the lock; nil means no condition.
func (c *Client) doIf(ctx context.Context, cond func() bool, args ...string) (resp.Value, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.conn.cond = cond
	if err := ctx.Err(); err != nil {
		return resp.Value{}, fmt.Errorf("%w: %w", ErrNotDone, err)
	}
	r, err := c.conn.carryOut(ctx, args)
	if err != nil {
		return resp.Value{}, err
	}
	text, err := c.conn.settle(ctx, r)
	if r.last {
		c.conn.hangUp()
	}
	if err != nil {
		return resp.Value{}, err
	}
	return resp.NewReader(bytes.NewReader(text)).Read()
}

// Close closes the Client and ends a call of Do that is under way. It may be called twice, and from
// any goroutine that does not hold the lock.
func (c *Client) Close() { c.conn.hangUp() }

// MoreSettled makes all Clients check again whether their replies may leave. Call it when the
// journal has settled more. It is safe without the lock.
func (ex *Executor) MoreSettled() { ex.settled.ring() }

// broadcaster wakes all goroutines that wait for a repeated event.
type broadcaster struct {
	mu   sync.Mutex    // guards rung
	rung chan struct{} // closed at the next event; nil: nobody waits
}

// next returns a channel that is closed at the next event.
func (b *broadcaster) next() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.rung == nil {
		b.rung = make(chan struct{})
	}
	return b.rung
}

func (b *broadcaster) ring() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.rung != nil {
		close(b.rung)
		b.rung = nil
	}
}
