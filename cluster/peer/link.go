package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// A link is the way to a node for one class of connections. It connects when somebody needs it, and again after a pause when the connection breaks.
type link struct {
	net  *Net
	key  linkKey
	open atomic.Pointer[outConn] // nil: not connected
	made atomic.Int64            // connections so far

	mu       sync.Mutex // guards what follows
	dialing  chan struct{}
	fallback string // the address that Raft has for the node
	retryAt  time.Time
	backoff  time.Duration
	failure  error // of the last attempt
	hangUps  int   // in a row, of attempts
	// Of attempts that are made because the node hung up: when the last was, and whether a timer makes another.
	againAt   time.Time
	againSoon bool
}

const (
	firstBackoff = 20 * time.Millisecond
	lastBackoff  = 500 * time.Millisecond
)

// current returns the connection, nil if there is none.
func (l *link) current() *outConn {
	c := l.open.Load()
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed != nil {
		return nil
	}
	return c
}

// connect returns the connection or waits for one, until ctx or quit ends or the attempt fails.
func (l *link) connect(ctx context.Context, fallback string, quit <-chan struct{}) (*outConn, error) {
	for {
		if c := l.current(); c != nil {
			return c, nil
		}
		attempt, err := l.attempt(fallback)
		if err != nil {
			return nil, err
		}
		select {
		case <-attempt:
		case <-ctx.Done():
			return nil, fmt.Errorf("%s: %w: %w", l.key, errNotConnected, ctx.Err())
		case <-quit:
			return nil, fmt.Errorf("%s: %w: %w", l.key, errNotConnected, errNetClosed)
		}
		if c := l.current(); c != nil {
			return c, nil
		}
		l.mu.Lock()
		err = l.failure
		l.mu.Unlock()
		if err != nil {
			return nil, fmt.Errorf("%s: %w: %w", l.key, errNotConnected, err)
		}
	}
}

// attempt returns what is closed when the attempt under way ends. It starts one unless it is too
// early, or there is a connection.
func (l *link) attempt(fallback string) (<-chan struct{}, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.dialing != nil {
		return l.dialing, nil
	}
	if l.current() != nil { // a dial has ended since the caller looked
		done := make(chan struct{})
		close(done)
		return done, nil
	}
	if wait := time.Until(l.retryAt); wait > 0 {
		return nil, fmt.Errorf("%s: %w: %w (next attempt in %v)", l.key, errNotConnected, l.failure, wait.Round(time.Millisecond))
	}
	done := make(chan struct{})
	if fallback != "" {
		l.fallback = fallback
	}
	if !l.net.start(func() { l.dial(done) }) {
		return nil, errNetClosed
	}
	l.dialing = done
	return done, nil
}

// dial makes one attempt.
func (l *link) dial(done chan struct{}) {
	c, r, err := l.handshake()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dialing = nil
	defer close(done)
	if err == nil && !l.net.start(func() { c.read(r) }) {
		c.end(errNetClosed)
		err = errNetClosed
	}
	if err == nil {
		l.made.Add(1)
		l.open.Store(c)
		if l.net.ctx.Err() != nil {
			c.end(errNetClosed) // Close may have looked before it was there
		}
		if l.failure != nil {
			l.net.logger.Info("connected to node", "node", l.key.String(), "class", l.key.class.String())
		}
		l.failure, l.backoff, l.retryAt, l.hangUps = nil, 0, time.Time{}, 0
		l.net.dialed(l.key.node, nil)
		return
	}
	if l.failure == nil || l.failure.Error() != err.Error() {
		l.net.logger.Warn("cannot connect to node", "node", l.key.String(), "class", l.key.class.String(), "error", err)
	}
	l.failed(err)
}

// wait sets the pause before the next attempt. The caller holds mu.
func (l *link) wait() {
	l.backoff = min(max(2*l.backoff, firstBackoff), lastBackoff)
	l.retryAt = time.Now().Add(l.backoff/2 + rand.N(l.backoff/2))
}

func (l *link) handshake() (*outConn, *wireReader, error) {
	ctx, cancel := context.WithTimeout(l.net.ctx, l.net.limits.DialTimeout)
	defer cancel()
	conn, w, err := l.net.dial(ctx, l.key, l.fallback)
	if err != nil {
		return nil, nil, err
	}
	limit := l.net.frameLimit(l.key.class)
	c := &outConn{net: l.net, calls: map[uint32]*pendingCall{}}
	c.wireConn = wireConn{conn: conn, self: l.net.options.NodeID, peer: []byte(w.node), name: w.name, limit: limit, queue: l.net.limits.QueueBytes}
	c.since, c.count = time.Now(), &l.net.traffic
	return c, newWireReader(hearing{conn, &c.wireConn}, limit), nil
}

// end ends the connection, if there is one.
func (l *link) end(why error) {
	if c := l.open.Load(); c != nil {
		c.end(why)
	}
}

// frameLimit is the largest payload on a connection of a class, either way.
func (n *Net) frameLimit(class connClass) int {
	switch class {
	case classBulk:
		return n.limits.FrameBytes
	case classCall:
		return n.limits.CallBytes + callHeadBytes
	case classSnapshot, classFiles:
		return snapshotFrameBytes
	}
	return controlFrameBytes
}

// dial connects to a node and shakes hands. The deadlines of the connection are taken away again.
func (n *Net) dial(ctx context.Context, k linkKey, fallback string) (net.Conn, welcome, error) {
	address := k.address
	if k.node != "" {
		var ok bool
		if address, ok = n.options.Resolve(raft.ServerID(k.node)); !ok {
			if address = fallback; address == "" || address == k.node {
				return nil, welcome{}, fmt.Errorf("no address known for node %s", k.node)
			}
		}
	}
	conn, err := n.options.Dial(ctx, address)
	if err != nil {
		return nil, welcome{}, err
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	h := &hello{class: k.class, cluster: *n.cluster.Load(), from: n.options.NodeID, to: k.node}
	if k.guest {
		h.cluster = ""
	}
	secured, w, err := n.introduce(ctx, conn, h)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if errors.As(err, new(tls.RecordHeaderError)) {
		err = errNoNode
	} else if err != nil && k.guest && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("%w: %w. %s", ErrHandshake, ErrTimeout, portHint) // a client port awaits a whole line
	}
	if err != nil {
		_ = conn.Close()
		return nil, welcome{}, fmt.Errorf("%s: %w", address, err)
	}
	return secured, w, nil
}

func (n *Net) introduce(ctx context.Context, conn net.Conn, h *hello) (net.Conn, welcome, error) {
	if n.options.TLS == nil {
		w, err := greet(conn, h, nil)
		return conn, w, err
	}
	config, err := n.options.TLS.config(x509.ExtKeyUsageServerAuth)
	if err != nil {
		return nil, welcome{}, err
	}
	secured := tls.Client(conn, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		return nil, welcome{}, fmt.Errorf("%w: %w", ErrHandshake, err)
	}
	name, vouch, err := n.certified(secured)
	if err != nil {
		return nil, welcome{}, err
	}
	w, err := greet(secured, h, vouch)
	w.name = name
	return secured, w, err
}
