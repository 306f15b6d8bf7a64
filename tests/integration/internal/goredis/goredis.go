// Package goredis connects go-redis to the servers of package kit. It is a package of its own,
// because each package that sees the type of a go-redis client takes seconds longer to compile.
package goredis

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// go-redis would log each attempt to reach a server that a test has killed.
func init() { logging.Disable() }

// Client returns a client of the server's unix socket as go-redis sets it up by itself, but
// patient and without retries.
func Client(p *kit.Process, protocol int, change ...func(*redis.Options)) *redis.Client {
	o := &redis.Options{
		Network: "unix", Addr: p.Sock, Protocol: protocol, MaxRetries: -1,
		DialTimeout: kit.ReplyTimeout, ReadTimeout: kit.ReplyTimeout, WriteTimeout: kit.ReplyTimeout,
	}
	for _, f := range change {
		f(o)
	}
	c := redis.NewClient(o)
	p.T.Cleanup(func() { _ = c.Close() })
	return c
}

// IDsOf are the ids of entries, with * behind those that were deleted while they were pending.
func IDsOf(entries []redis.XMessage) string {
	var b []string
	for _, e := range entries {
		if e.Values == nil {
			e.ID += "*"
		}
		b = append(b, e.ID)
	}
	return strings.Join(b, " ")
}

// Cluster returns a cluster client as go-redis sets it up by itself, but patient, and for
// how soon it notices that a leader is dead: it asks for the new one when it is told MOVED, which
// the dead do not say, and else only now and then.
func Cluster(c *kit.Trio, change ...func(*redis.ClusterOptions)) *redis.ClusterClient {
	// Readers that block hold connections, and one node may lead all shards for a moment. On a busy
	// machine an answer takes its time.
	o := &redis.ClusterOptions{
		ClusterStateReloadInterval: 500 * time.Millisecond,
		PoolSize:                   64,
		DialTimeout:                kit.ReplyTimeout,
		ReadTimeout:                kit.ReplyTimeout,
		WriteTimeout:               kit.ReplyTimeout,
	}
	for _, p := range c.Nodes {
		o.Addrs = append(o.Addrs, p.Addr)
	}
	for _, f := range change {
		f(o)
	}
	r := redis.NewClusterClient(o)
	c.T.Cleanup(func() { _ = r.Close() })
	return r
}

// NoRetries makes each command of a client one attempt.
func NoRetries(o *redis.ClusterOptions) { o.MaxRedirects, o.DialerRetries = -1, 1 }

// Appender appends to streams of its own in all shards, and knows what was acknowledged.
type Appender struct {
	C       redis.UniversalClient
	Prefix  string
	Acked   map[string][]string // values by stream
	Refused map[string][]string // likewise; what became of others nobody knows
	Pace    <-chan time.Time    // each entry waits for a tick; nil: none does
}

// Run appends entries until ctx ends.
func (a *Appender) Run(ctx context.Context, streams int, done *atomic.Int64) {
	for i := 0; ctx.Err() == nil; i++ {
		if a.Pace != nil {
			<-a.Pace
		}
		key, value := fmt.Sprintf("%s:%d", a.Prefix, i%streams), fmt.Sprint(i)
		_, err := a.C.XAdd(context.Background(), &redis.XAddArgs{Stream: key, Values: []string{"v", value}}).Result()
		switch {
		case err == nil:
			a.Acked[key] = append(a.Acked[key], value)
			done.Add(1)
		case strings.HasPrefix(err.Error(), "CLUSTERDOWN"),
			strings.HasPrefix(err.Error(), "TRYAGAIN"), strings.HasPrefix(err.Error(), "MOVED"):
			a.Refused[key] = append(a.Refused[key], value)
		}
	}
}

// Check compares what is there with what was acknowledged.
func (a *Appender) Check(t *testing.T, c redis.UniversalClient) {
	t.Helper()
	for key, acked := range a.Acked {
		entries, err := c.XRange(context.Background(), key, "-", "+").Result()
		if err != nil {
			t.Fatal(err)
		}
		there := map[string]int{}
		for _, e := range entries {
			there[e.Values["v"].(string)]++
		}
		for _, value := range acked {
			if there[value] != 1 {
				t.Errorf("%s: %s was acknowledged and is there %d times", key, value, there[value])
			}
		}
		for _, value := range a.Refused[key] {
			if there[value] != 0 {
				t.Errorf("%s: %s was refused and is there", key, value)
			}
		}
	}
}
