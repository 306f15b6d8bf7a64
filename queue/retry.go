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
	q.searchLeader()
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

// explainNoLeader replaces an error of go-redis that calls the Sentinels unreachable although one
// has answered.
func explainNoLeader(err error) error {
	if errors.Is(err, redis.Nil) {
		return errors.New("no Sentinel knows a leader for the client's MasterName")
	}
	return err
}
