package queue

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	electionWait    = 1500 * time.Millisecond // before a search asks a Sentinel
	sentinelTimeout = 500 * time.Millisecond  // then a search asks the other Sentinels
)

// sentinelOptions returns the options of a client of redis.NewFailoverClient, and nil for others.
func sentinelOptions(client redis.UniversalClient) *redis.Options {
	if c, ok := client.(interface{ Options() *redis.Options }); ok && c.Options().Addr == "FailoverClient" {
		return c.Options()
	}
	return nil
}

// askSentinels dials the leader. The dialer asks a Sentinel for it, and closes the client's
// connections to a former leader.
//
// After a null reply, as during an election, go-redis asks all Sentinels, and blocks every dial
// until the frozen one has timed out. So the search lets the election pass first.
func askSentinels(o *redis.Options) {
	time.Sleep(electionWait)
	dial := func(ctx context.Context) {
		if conn, err := o.Dialer(ctx, "tcp", o.Addr); err == nil {
			_ = conn.Close() // nothing was sent
		}
	}
	first, giveUp := context.WithTimeout(context.Background(), maxSilence)
	defer giveUp()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		dial(first)
	}()
	cancelled := cancelledContext()
	for silent := false; !silent; {
		select {
		case <-ended:
			return
		case <-time.After(sentinelTimeout):
		}
		// This dial fails at once, unless go-redis is choosing a Sentinel. That one must stay.
		began := time.Now()
		dial(cancelled)
		silent = time.Since(began) < sentinelTimeout/5
	}
	giveUp()
	dial(silentSentinel{cancelled})
	second, cancel := context.WithTimeout(context.Background(), maxSilence)
	defer cancel()
	dial(second)
}

func cancelledContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// silentSentinel is an ended context with which the dialer drops its Sentinel, which freezes with
// its node. go-redis keeps a Sentinel after the errors of package context.
type silentSentinel struct{ context.Context }

var errSilentSentinel = errors.New("the Sentinel does not answer")

// Err returns an error that go-redis blames on the Sentinel.
func (silentSentinel) Err() error { return errSilentSentinel }
