package queue

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

// AddOption is an option of [Queue.Add].
type AddOption func(*addOptions)

type addOptions struct {
	delay, ttl       time.Duration
	key              string
	unique, debounce bool
	name             string        // of Unique or Debounce
	quiet            time.Duration // the wait of Debounce
}

// Delay hides the message from workers for d, if d is positive.
func Delay(d time.Duration) AddOption { return func(o *addOptions) { o.delay = d } }

// IdempotencyKey makes all calls with this key add one message, and return its id. The stream
// remembers a key for its IDMP-DURATION, 100 seconds by default. An empty key has no effect.
func IdempotencyKey(key string) AddOption { return func(o *addOptions) { o.key = key } }

// TTL lets the message expire d after it is due. A handler that has it by then may finish. With 0
// the TTL of the stream applies.
func TTL(d time.Duration) AddOption { return func(o *addOptions) { o.ttl = d } }

// Unique adds nothing while a message with this name waits; Add then returns the id of that one.
// The name is free once a worker has received the message. Until the stream has a group, only
// delayed messages count as waiting.
func Unique(name string) AddOption {
	return func(o *addOptions) {
		o.unique = true
		o.name = name
	}
}

// Debounce delays the message by d, and replaces a waiting message with this name. So only the last
// of a burst runs. The stream's UNIQUEWITHIN, an hour by default, bounds a burst.
func Debounce(name string, d time.Duration) AddOption {
	return func(o *addOptions) {
		o.debounce = true
		o.name = name
		o.quiet = d
	}
}

func newAddOptions(options []AddOption) (o addOptions, err error) {
	for _, set := range options {
		set(&o)
	}
	switch {
	case o.ttl < 0:
		err = fmt.Errorf("the TTL is negative: %v", o.ttl)
	case (o.unique || o.debounce) && o.name == "":
		err = errors.New("the name of Unique or Debounce is empty")
	case o.debounce && (o.unique || o.delay > 0):
		err = errors.New("the option Debounce goes with neither Unique nor Delay")
	case o.debounce && o.quiet <= 0:
		err = fmt.Errorf("the wait of Debounce must be positive, not %v", o.quiet)
	}
	return o, err
}

func (o *addOptions) command(stream string, p producer, fields Fields) []any {
	args := []any{"xadd", stream, "IDMP", p.name, p.token}
	if delay := max(o.delay, o.quiet); delay > 0 {
		args = append(args, "DELAY", formatDuration(delay))
	}
	if o.ttl > 0 {
		args = append(args, "TTL", formatDuration(o.ttl))
	}
	if o.name != "" {
		args = append(args, "UNIQUE", o.name)
	}
	if o.debounce {
		args = append(args, "REPLACE")
	}
	return fields.appendTo(args)
}

var errNoFields = errors.New("a message needs at least one field")

func (q *Queue) addError(err error) error { return fmt.Errorf("add to %s: %w", q.stream, err) }

// Add adds a message, and returns its id. If the server is unavailable or its reply is lost, Add
// retries until ctx ends, for 30 seconds at most, and the server adds the message only once.
//
// If Add gives up, the message may have been added. Use [IdempotencyKey] to call it again safely.
func (q *Queue) Add(ctx context.Context, fields Fields, options ...AddOption) (id string, err error) {
	if len(fields) == 0 {
		return "", q.addError(errNoFields)
	}
	o, err := newAddOptions(options)
	if err != nil {
		return "", q.addError(err)
	}
	p := producer{name: o.key}
	if o.key == "" {
		p = producers.take()
		defer producers.put(p, 1)
	}
	args := o.command(q.stream, p, fields)
	err = q.retry(ctx, func(ctx context.Context) (err error) {
		id, err = q.client.Do(ctx, args...).Text()
		return err
	})
	if err != nil {
		return "", q.addError(err)
	}
	return id, nil
}

// A pipeline of AddMany ends at the first of these limits.
const (
	maxPipelineMessages = 100 // the default IDMP-MAXSIZE
	maxPipelineBytes    = 1 << 20
)

// AddMany adds messages, up to 100 in a round trip, and returns their ids. It takes the options
// [Delay] and [TTL]. It retries as [Queue.Add] does, and adds each message once unless the stream's
// IDMP-MAXSIZE is below its default.
//
// AddMany is no transaction. After an error, the ids of the unconfirmed messages are empty.
func (q *Queue) AddMany(ctx context.Context, messages []Fields, options ...AddOption) (ids []string, err error) {
	ids = make([]string, len(messages))
	o, err := newAddOptions(options)
	if err != nil {
		return ids, q.addError(err)
	}
	if o.key != "" || o.name != "" {
		return ids, q.addError(errors.New("many messages cannot share an IdempotencyKey, Unique or Debounce"))
	}
	if i := slices.IndexFunc(messages, func(f Fields) bool { return len(f) == 0 }); i >= 0 {
		return ids, q.addError(fmt.Errorf("index %d: %w", i, errNoFields))
	}
	p := producers.take()
	defer producers.put(p, len(messages))
	var commands [][]any
	sizeBytes := 0
	for i, fields := range messages {
		commands = append(commands, o.command(q.stream, p, fields))
		p.token++
		sizeBytes += fields.sizeBytes()
		end := i + 1
		if end < len(messages) && len(commands) < maxPipelineMessages && sizeBytes < maxPipelineBytes {
			continue
		}
		if err := q.addAll(ctx, commands, ids[end-len(commands):end]); err != nil {
			return ids, q.addError(err)
		}
		commands = nil
		sizeBytes = 0
	}
	return ids, nil
}

// addAll sends XADD commands until ids has the reply to each. Their tokens make a repeat harmless.
func (q *Queue) addAll(ctx context.Context, commands [][]any, ids []string) error {
	return q.retry(ctx, func(ctx context.Context) error {
		replies := pipeline(ctx, q.client, commands)
		for i, reply := range replies {
			if reply.Err() == nil {
				ids[i] = as[string](reply.Val())
			}
		}
		return firstError(replies)
	})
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

// put takes back a producer as take returned it, after the caller has used so many tokens.
func (pool *producerPool) put(p producer, used int) {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	pool.idle = append(pool.idle, producer{p.name, p.token + uint64(used)})
}
