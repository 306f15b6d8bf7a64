package queue

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// The bounds for the wait for a heartbeat's reply.
const (
	minHeartbeatTimeout = 500 * time.Millisecond
	maxHeartbeatTimeout = 5 * time.Second
)

// A connection counts as broken after a silence of the client's ReadTimeout, within these bounds.
const (
	minSilence = 5 * time.Second // longer than a blocked read
	maxSilence = 10 * time.Second
)

// link is the connection of one goroutine of a worker to the leader of the stream. It lies outside
// the pool of the caller's client, where handlers and blocked reads could starve the heartbeats.
type link struct {
	w       *worker
	private *redis.Client // nil: not connected
	node    *redis.Client // the node of a cluster whose options private has
	timeout time.Duration // for a whole round trip, with dial and login; 0: none
	server  atomic.Value  // the address of the last connection, as a string

	silent atomic.Pointer[net.Conn] // the last socket of closeSilent
}

// client returns the link's private client. It falls back to the caller's client if that does not
// expose its options.
func (l *link) client(ctx context.Context) (redis.UniversalClient, error) {
	if l.private != nil {
		return l.private, nil
	}
	var o redis.Options
	switch c := l.w.client.(type) {
	case clusterClient:
		leader, err := c.MasterForKey(ctx, l.w.stream)
		if err != nil {
			return nil, err
		}
		l.node = leader
		o = *leader.Options()
	case interface{ Options() *redis.Options }:
		o = *c.Options() // with Sentinel, its Dialer finds the leader
	default:
		return c, nil
	}
	o.PoolSize, o.MinIdleConns, o.PipelinePoolSize = 1, 0, -1
	o.MaxRetries, o.DialerRetries, o.ContextTimeoutEnabled = -1, 1, false
	o.Dialer = l.watching(o.Dialer, min(max(o.ReadTimeout, minSilence), maxSilence))
	o.ReadTimeout, o.WriteTimeout = -2, -2 // go-redis sets no deadlines
	o.Protocol = 2                         // with RESP3, go-redis looks for push messages around each command
	o.PushNotificationProcessor, o.ClientSideCache, o.ClientSideCacheConfig = nil, nil, nil
	o.MaintNotificationsConfig = &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}
	l.private = redis.NewClient(&o)
	return l.private, nil
}

func (l *link) close() {
	if l.private != nil {
		_ = l.private.Close() // no reply is awaited
		l.private = nil
	}
}

// send makes one round trip. If it returns no error, each reply may still have one.
func (l *link) send(ctx context.Context, commands [][]any) ([]*redis.Cmd, error) {
	c, err := l.client(ctx)
	if err != nil {
		return nil, err
	}
	private := l.private
	watch := l.w.watchLeader(l.node, func() { _ = private.Close() }) // this ends the wait for a reply
	replies, err := l.roundTrip(ctx, c, commands)
	if watch.stop() {
		l.close()
		for _, reply := range replies {
			if reply.Err() != nil && code(reply.Err()) == "" {
				reply.SetErr(errLeaderReplaced)
			}
		}
	}
	return replies, err
}

func (l *link) roundTrip(ctx context.Context, c redis.UniversalClient, commands [][]any) (_ []*redis.Cmd, err error) {
	if l.timeout == 0 {
		return pipeline(ctx, c, commands), nil
	}
	// A deadline in ctx would reach neither every dialer nor the caller's own client.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answered := make(chan []*redis.Cmd, 1)
	go func() { answered <- pipeline(ctx, c, commands) }()
	select {
	case replies := <-answered:
		return replies, nil
	case <-ctx.Done():
		err = ctx.Err()
	case <-time.After(l.timeout):
		err = fmt.Errorf("no reply within %v", l.timeout)
		l.timeout = min(2*l.timeout, maxHeartbeatTimeout) // the server may only be slow
	}
	l.close()
	return nil, err
}

// retry calls request until it succeeds, its error is not retryable, or ctx ends.
func (l *link) retry(ctx context.Context, request func() error) error {
	for failures := 0; ; failures++ {
		err := request()
		if err == nil || !l.w.retryable(err) {
			if failures > 0 && l.w.offline.Swap(false) {
				l.w.log.Info("the server answers again")
			}
			return err
		}
		if ctx.Err() == nil {
			l.w.failedAt.Store(int64(l.w.uptime()))
			if failures == 1 && !l.w.offline.Swap(true) {
				l.w.log.Warn("waiting for the server", "error", explainNoLeader(err))
			}
		}
		l.close()
		if !l.w.awaitRetry(ctx, failures) {
			return ctx.Err()
		}
	}
}

// once sends a command without retries. A null reply is nil.
func (l *link) once(ctx context.Context, args ...any) (any, error) {
	replies, err := l.send(ctx, [][]any{args})
	if err != nil {
		return nil, err
	}
	return replies[0].Result()
}

// do sends a command that may safely run twice. A null reply is nil.
func (l *link) do(ctx context.Context, args ...any) (reply any, err error) {
	err = l.retry(ctx, func() (err error) {
		reply, err = l.once(ctx, args...)
		return err
	})
	return reply, err
}

type dialer = func(ctx context.Context, network, addr string) (net.Conn, error)

// watching returns a dialer whose connections fail after this silence.
func (l *link) watching(dial dialer, silence time.Duration) dialer {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		l.server.Store(fmt.Sprint(conn.RemoteAddr()))
		return &watchedConn{Conn: conn, silence: silence, link: l}, nil
	}
}

// watchedConn renews its deadline whenever bytes move, so a large message passes a slow network.
type watchedConn struct {
	net.Conn
	silence  time.Duration
	link     *link
	timedOut atomic.Bool // the wait for a reply has ended in silence
}

func (c *watchedConn) Read(p []byte) (int, error) {
	_ = c.SetReadDeadline(time.Now().Add(c.silence)) // some tunnels have no deadlines
	n, err := c.Conn.Read(p)
	c.timedOut.Store(errors.Is(err, os.ErrDeadlineExceeded))
	return n, err
}

func (c *watchedConn) Write(p []byte) (written int, err error) {
	for piece := range slices.Chunk(p, 64<<10) {
		_ = c.SetWriteDeadline(time.Now().Add(c.silence))
		n, err := c.Conn.Write(piece)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// Close leaves a silent connection to the link, because it may carry a read.
func (c *watchedConn) Close() error {
	if c.timedOut.Swap(false) {
		return c.link.closeSilent(c.Conn)
	}
	return c.Conn.Close()
}
