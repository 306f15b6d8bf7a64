package queue

import (
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net"
	"time"

	"github.com/redis/go-redis/v9"
)

// clusterClient is a *redis.ClusterClient, or a type that embeds one.
type clusterClient interface {
	MasterForKey(ctx context.Context, key string) (*redis.Client, error)
	ReloadState(ctx context.Context)
}

// retryable reports whether a failed request may succeed after a restart, failover or split.
func (q *Queue) retryable(err error) bool {
	switch code(err) {
	case "":
		_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
		op, _ := errors.AsType[*net.OpError](err)
		alert := op != nil && op.Op == "remote error" // crypto/tls: the server refuses the handshake
		return err != nil && !isNull(err) && !untrusted && !alert && !errors.Is(err, redis.ErrClosed)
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

// retryTimeout is well below the default IDMP-DURATION, after which a retry would add a duplicate.
const retryTimeout = 30 * time.Second

// retry repeats the request of a producer until it succeeds or its error is not retryable, for
// retryTimeout at most.
func (q *Queue) retry(ctx context.Context, request func(context.Context) error) error {
	if q.err != nil {
		return q.err
	}
	ctx, cancel := context.WithTimeout(ctx, retryTimeout)
	defer cancel()
	var last error // the last failure that the end of ctx did not cause
	for failures := 0; ; failures++ {
		err := request(ctx)
		if !q.retryable(err) {
			return err
		}
		if !errors.Is(err, ctx.Err()) {
			last = explainNoLeader(err)
		}
		if !q.awaitRetry(ctx, failures) {
			return errors.Join(ctx.Err(), last)
		}
	}
}

// do sends a command that may safely run twice through the caller's client. A cluster client needs
// the index of the key in args.
func (q *Queue) do(ctx context.Context, keyIndex int8, args ...any) (reply any, err error) {
	err = q.retry(ctx, func(ctx context.Context) error {
		cmd := redis.NewCmd(ctx, args...)
		cmd.SetFirstKeyPos(keyIndex)
		err := q.client.Process(ctx, cmd)
		reply = cmd.Val()
		return err
	})
	return reply, err
}

// explainNoLeader replaces an error of go-redis that calls the Sentinels unreachable although one
// has answered.
func explainNoLeader(err error) error {
	if errors.Is(err, redis.Nil) {
		return errors.New("no Sentinel knows a leader for the client's MasterName")
	}
	return err
}
