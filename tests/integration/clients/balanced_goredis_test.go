package clients

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// goApp is the application of balanced_failover_test.go, with go-redis.
type goApp struct {
	client     *redis.Client
	subscriber *redis.PubSub
	key        string
	out        io.Writer

	added  atomic.Int64
	pushed int
	lastID string
}

func startGoApp(t *testing.T, addr, key string, out io.Writer) {
	ctx := t.Context()
	client := redis.NewClient(&redis.Options{Addr: addr})
	a := &goApp{client: client, subscriber: client.Subscribe(ctx, key), key: key, out: out, lastID: "0"}
	var running sync.WaitGroup
	running.Go(func() { a.repeat(ctx, "add", a.add) })
	running.Go(func() { a.repeat(ctx, "push", a.push) })
	running.Go(func() { a.repeat(ctx, "count", a.count) })
	running.Go(func() { a.repeat(ctx, "read", a.read) })
	running.Go(func() { a.repeat(ctx, "publish", a.publish) })
	running.Go(a.receive)
	t.Cleanup(func() {
		_ = a.subscriber.Close()
		_ = client.Close()
		running.Wait()
	})
}

func (a *goApp) repeat(ctx context.Context, task string, step func(context.Context) (any, error)) {
	for ctx.Err() == nil {
		result, err := step(ctx)
		_, refused := errors.AsType[redis.Error](err)
		switch {
		case refused:
			_, _ = fmt.Fprintln(a.out, "refused", task, err)
		case err != nil:
			_, _ = fmt.Fprintln(a.out, "failed", task, err)
		default:
			_, _ = fmt.Fprintln(a.out, task, result)
		}
		if err != nil || task != "read" {
			kit.Pause(ctx, 20*time.Millisecond)
		}
	}
}

func (a *goApp) add(ctx context.Context) (any, error) {
	n := a.added.Load()
	err := a.client.Do(ctx, "XADD", a.key, "IDMP", "app", n, "*", "n", n).Err()
	if err == nil {
		a.added.Add(1)
	}
	return n, err
}

func (a *goApp) push(ctx context.Context) (any, error) {
	a.pushed++
	return a.pushed, a.client.RPush(ctx, a.key+":list", a.pushed).Err()
}

func (a *goApp) count(ctx context.Context) (any, error) {
	before := a.added.Load()
	length, err := a.client.XLen(ctx, a.key).Result()
	return before - length, err
}

func (a *goApp) read(ctx context.Context) (any, error) {
	args := &redis.XReadArgs{Streams: []string{a.key, a.lastID}, Count: 1, Block: 0}
	streams, err := a.client.XRead(ctx, args).Result()
	if err != nil {
		return nil, err
	}
	entry := streams[0].Messages[0]
	a.lastID = entry.ID
	return entry.Values["n"], nil
}

func (a *goApp) publish(ctx context.Context) (any, error) {
	return a.client.Publish(ctx, a.key, 0).Result()
}

func (a *goApp) receive() {
	for message := range a.subscriber.Channel() {
		_, _ = fmt.Fprintln(a.out, "receive", message.Payload)
	}
}
