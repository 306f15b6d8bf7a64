package queue

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// Queue is a stream on a server. Many goroutines may use it at once.
type Queue struct {
	client redis.UniversalClient
	stream string
}

// New returns the queue in a stream. The first Add or Work creates the stream.
func New(client redis.UniversalClient, stream string) *Queue {
	return &Queue{client, stream}
}

// Fields is the content of a message. Names and values may contain any bytes.
type Fields map[string]string

// appendTo appends the last arguments of XADD. It sorts the names, because a stream stores them
// only once for entries that have them in the same order.
func (f Fields) appendTo(args []any) []any {
	args = append(args, "*")
	for _, name := range slices.Sorted(maps.Keys(f)) {
		args = append(args, name, f[name])
	}
	return args
}

// AddOption is an option of [Queue.Add].
type AddOption func(*addOptions)

type addOptions struct {
	delay time.Duration
	key   string
}

// Delay hides the message from workers for d, if d is positive.
func Delay(d time.Duration) AddOption { return func(o *addOptions) { o.delay = d } }

// IdempotencyKey makes all calls with this key add one message, and return its id. The stream
// remembers a key for its IDMP-DURATION, 100 seconds by default. An empty key has no effect.
func IdempotencyKey(key string) AddOption { return func(o *addOptions) { o.key = key } }

// addTimeout is well below the default IDMP-DURATION, after which a retry would add a duplicate.
const addTimeout = 30 * time.Second

// Add adds a message, and returns its id. If the server is unavailable or its reply is lost, Add
// retries until ctx ends, for 30 seconds at most, and the server adds the message only once.
//
// If Add gives up, the message may have been added. Use [IdempotencyKey] to call it again safely.
func (q *Queue) Add(ctx context.Context, fields Fields, options ...AddOption) (id string, err error) {
	if len(fields) == 0 {
		return "", fmt.Errorf("add to %s: a message needs at least one field", q.stream)
	}
	var o addOptions
	for _, set := range options {
		set(&o)
	}
	p := producer{name: o.key}
	if o.key == "" {
		p = producers.take()
		defer producers.put(p)
	}
	args := []any{"xadd", q.stream, "IDMP", p.name, p.token}
	if o.delay > 0 {
		args = append(args, "DELAY", formatDuration(o.delay))
	}
	args = fields.appendTo(args)

	ctx, cancel := context.WithTimeout(ctx, addTimeout)
	defer cancel()
	var last error // the last failure that the end of ctx did not cause
	for failures := 0; ; failures++ {
		id, err := q.client.Do(ctx, args...).Text()
		switch {
		case err == nil:
			return id, nil
		case !q.retryable(err):
			return "", fmt.Errorf("add to %s: %w", q.stream, err)
		case !errors.Is(err, ctx.Err()):
			last = err
		}
		if !q.awaitRetry(ctx, failures) {
			return "", fmt.Errorf("add to %s: %w", q.stream, errors.Join(ctx.Err(), last))
		}
	}
}

// producer has the arguments of IDMP. A stream remembers only the last tokens of each producer, so
// concurrent calls of Add must not share one.
type producer struct {
	name  string
	token uint64
}

// producerPool reuses producers, because each takes memory on the server.
type producerPool struct {
	mu   sync.Mutex // guards idle
	idle []producer
}

var producers producerPool

func (pool *producerPool) take() producer {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	last := len(pool.idle) - 1
	if last < 0 {
		return producer{name: rand.Text()}
	}
	p := pool.idle[last]
	pool.idle = pool.idle[:last]
	return p
}

func (pool *producerPool) put(p producer) {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	pool.idle = append(pool.idle, producer{p.name, p.token + 1})
}

// formatDuration rounds a positive duration up to milliseconds, so that no wait ends early.
func formatDuration(d time.Duration) string {
	return strconv.FormatInt((d-1).Milliseconds()+1, 10) + "ms"
}
