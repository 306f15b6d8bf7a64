package work

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
)

// leaderClient has the two methods by which package queue knows a cluster client. It finds the
// leader as the other tools do, so sockets, load balancers and --timeout work as they do there.
type leaderClient struct {
	*redis.Client
	group  string
	leader atomic.Pointer[string] // the address for new connections

	mu     sync.Mutex // guards finder
	finder *connect.Client
}

func newLeaderClient(finder *connect.Client, group string) *leaderClient {
	logging.Disable() // the finder reports outages
	c, o := &leaderClient{group: group, finder: finder}, finder.Options()
	c.Client = redis.NewClient(&redis.Options{
		Addr:     o.Addr,
		DB:       o.DB,
		Protocol: 2,
		Dialer:   func(ctx context.Context, _, _ string) (net.Conn, error) { return o.Dial(ctx, *c.leader.Load()) },
	})
	return c
}

// ReloadState has nothing to do, because MasterForKey always asks.
func (*leaderClient) ReloadState(context.Context) {}

// MasterForKey waits until a node serves key.
func (c *leaderClient) MasterForKey(ctx context.Context, key string) (*redis.Client, error) {
	found := make(chan error, 1)
	go func() { found <- c.find(key) }()
	select {
	case err := <-found:
		return c.Client, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (c *leaderClient) find(key string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.finder.Close() // the next search logs in again, and so notices a changed password
	err := c.finder.Retry(func() error {
		if err := c.finder.Connect(); err != nil {
			return err
		}
		if _, err := c.finder.Once("XGROUP", "CFGGET", key, c.group); connect.Retryable(err) {
			return err
		}
		return nil // the worker deals with all other replies
	})
	if err != nil {
		return finalError{err}
	}
	c.leader.Store(new(c.finder.Addr()))
	return nil
}

// finalError looks like an error reply of the server, so the worker does not retry.
type finalError struct{ error }

func (finalError) RedisError() {}
