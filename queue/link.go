package queue

import (
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// clusterClient is a *redis.ClusterClient, or a type that embeds one.
type clusterClient interface {
	MasterForKey(ctx context.Context, key string) (*redis.Client, error)
	ReloadState(ctx context.Context)
}

// code returns the first word of an error reply, and "" for other errors.
func code(err error) string {
	reply, ok := errors.AsType[redis.Error](err)
	if !ok {
		return ""
	}
	word, _, _ := strings.Cut(reply.Error(), " ")
	return word
}

// retryable reports whether a failed request may succeed after a restart, failover or split.
func (q *Queue) retryable(err error) bool {
	switch code(err) {
	case "":
		_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
		op, _ := errors.AsType[*net.OpError](err)
		alert := op != nil && op.Op == "remote error" // crypto/tls: the server refuses the handshake
		return err != nil && !untrusted && !alert && !errors.Is(err, redis.ErrClosed)
	case "LOADING", "TRYAGAIN", "CLUSTERDOWN", "INDOUBT", "UNBLOCKED", "READONLY", "BUSY", "MISCONF":
		return true
	case "MOVED":
		_, follows := q.client.(clusterClient)
		return follows
	}
	// These two replies have no code of their own.
	return redis.IsMaxClientsError(err) || redis.HasErrorPrefix(err, "this was not done")
}

// awaitRetry pauses after a failure, and reports whether ctx is still alive.
func (q *Queue) awaitRetry(ctx context.Context, failures int) bool {
	if cluster, ok := q.client.(clusterClient); ok {
		cluster.ReloadState(ctx) // by itself go-redis looks for a new leader once a minute
	}
	pause := 10 * time.Millisecond << min(failures, 4)
	if failures > 25 { // longer than a failover
		pause = 500 * time.Millisecond
	}
	return sleep(ctx, pause+rand.N(pause))
}

// sleep waits for d, and reports whether ctx is still alive.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// link is the connection of one goroutine of a worker to the leader of the stream. It lies outside
// the pool of the caller's client, where handlers and blocked reads could starve the heartbeats.
type link struct {
	w       *worker
	private *redis.Client // nil: not connected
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
		o = *leader.Options()
	case interface{ Options() *redis.Options }:
		o = *c.Options() // with Sentinel, its Dialer finds the leader
	default:
		return c, nil
	}
	o.PoolSize, o.MinIdleConns, o.PipelinePoolSize = 1, 0, -1
	o.MaxRetries, o.DialerRetries, o.ContextTimeoutEnabled = -1, 1, false
	o.ReadTimeout = max(o.ReadTimeout, 5*time.Second) // longer than a blocked read
	o.Protocol = 2                                    // with RESP3, go-redis looks for push messages around each command
	o.PushNotificationProcessor, o.ClientSideCache, o.ClientSideCacheConfig = nil, nil, nil
	o.MaintNotificationsConfig = &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}
	l.private = redis.NewClient(&o)
	return l.private, nil
}

func (l *link) close() {
	if l.private != nil {
		_ = l.private.Close() // no request is under way
		l.private = nil
	}
}

// retry calls request until it succeeds, its error is not retryable, or ctx ends.
func (l *link) retry(ctx context.Context, request func(redis.UniversalClient) error) error {
	for failures := 0; ; failures++ {
		c, err := l.client(ctx)
		if err == nil {
			err = request(c)
		}
		if err == nil || !l.w.retryable(err) {
			if failures > 0 && l.w.offline.Swap(false) {
				l.w.log.Info("the server answers again")
			}
			return err
		}
		if failures == 1 && ctx.Err() == nil && !l.w.offline.Swap(true) {
			l.w.log.Warn("waiting for the server", "error", err)
		}
		l.close()
		if !l.w.awaitRetry(ctx, failures) {
			return ctx.Err()
		}
	}
}

// do sends a command that may safely run twice. A null reply is nil.
func (l *link) do(ctx context.Context, args ...any) (reply any, err error) {
	err = l.retry(ctx, func(c redis.UniversalClient) (err error) {
		if reply, err = c.Do(ctx, args...).Result(); errors.Is(err, redis.Nil) {
			return nil
		}
		return err
	})
	return reply, err
}

// as returns a part of a reply, or the zero value if the part has another type.
func as[T any](reply any) T {
	v, _ := reply.(T)
	return v
}

// asMap reads a map of RESP3, or the list that stands for it in RESP2.
func asMap(reply any) map[any]any {
	if m, ok := reply.(map[any]any); ok {
		return m
	}
	m := map[any]any{}
	for list := as[[]any](reply); len(list) > 1; list = list[2:] {
		m[as[string](list[0])] = list[1]
	}
	return m
}
