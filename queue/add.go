package queue

import (
	"cmp"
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
	name             string         // of Unique or Debounce
	quiet            time.Duration  // the wait of Debounce
	many             bool           // the call is AddMany
	own              *[]messageKeys // of a Job, for each message; a pointer, because the released type is comparable
	err              error          // of these keys
}

// Delay hides the message from workers for d, if d is positive.
func Delay(d time.Duration) AddOption { return func(o *addOptions) { o.delay = d } }

// IdempotencyKey makes all calls with this key add one message, and return its id. The stream
// remembers a key for its IDMP-DURATION, 100 seconds by default. An empty key has no effect.
//
// The key counts in the whole queue, as the names of [Unique] and [Debounce] do. That of
// [Job.WithIdempotencyKey] counts only among the jobs of one name.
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
	case o.err != nil:
		err = o.err
	case o.ttl < 0:
		err = fmt.Errorf("the TTL is negative: %v", o.ttl)
	case (o.unique || o.debounce) && o.name == "":
		err = errors.New("the name of Unique or Debounce is empty")
	case (o.debounce || o.quiet > 0) && (o.unique || o.delay > 0):
		err = errors.New("the option Debounce goes with neither Unique nor Delay")
	case o.debounce && o.quiet <= 0:
		err = fmt.Errorf("the wait of Debounce must be positive, not %v", o.quiet)
	}
	return o, err
}

// tokenIndex is the place of the token of IDMP in the result of command.
const tokenIndex = 4

// command returns the XADD for the i-th message of a call.
func (o *addOptions) command(stream string, p producer, i int, fields Fields) []any {
	var own messageKeys
	if o.own != nil {
		own = (*o.own)[i]
	}
	if own.idempotency != "" {
		p = producer{name: own.idempotency}
	}
	args := []any{"xadd", stream, "IDMP", p.name, p.token}
	if delay := max(o.delay, o.quiet); delay > 0 {
		args = append(args, "DELAY", formatDuration(delay))
	}
	if o.ttl > 0 {
		args = append(args, "TTL", formatDuration(o.ttl))
	}
	if name := cmp.Or(o.name, own.unique); name != "" {
		args = append(args, "UNIQUE", name)
	}
	if o.quiet > 0 {
		args = append(args, "REPLACE")
	}
	return fields.appendTo(args)
}

var errNoFields = errors.New("a message needs at least one field")

func (q *Queue) addError(err error) error { return fmt.Errorf("add to %s: %w", q.stream, err) }

// Add adds a message, and returns its id. If the server is unavailable or its reply is lost, Add
// retries until ctx ends, for 30 seconds at most, and the server adds the message only once.
//
// If Add gives up, [MayExist] reports whether the message may have been added. Use [IdempotencyKey]
// to call it again safely.
func (q *Queue) Add(ctx context.Context, fields Fields, options ...AddOption) (id string, err error) {
	if len(fields) == 0 {
		return "", q.addError(errNoFields)
	}
	o, err := newAddOptions(options)
	if err != nil {
		return "", q.addError(err)
	}
	ids, err := q.add(ctx, []Fields{fields}, o)
	if err != nil {
		return "", err
	}
	return ids[0], nil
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
	if i := slices.IndexFunc(messages, Fields.isEmpty); i >= 0 {
		return ids, q.addError(fmt.Errorf("index %d: %w", i, errNoFields))
	}
	o.many = true
	return q.add(ctx, messages, o)
}

// add returns an id for each message, also with an error. The id of an unconfirmed one is empty.
func (q *Queue) add(ctx context.Context, messages []Fields, o addOptions) ([]string, error) {
	ctx, cancel := q.limit(ctx)
	defer cancel()
	if q.addMiddleware != nil {
		return q.addThroughMiddleware(ctx, messages, o)
	}
	return q.send(ctx, messages, o)
}

// send sends XADD commands until each has a reply. Their tokens make a repeat harmless.
func (q *Queue) send(ctx context.Context, messages []Fields, o addOptions) ([]string, error) {
	p := producer{name: o.key}
	if o.key == "" {
		p = producers.take()
	}
	reuse := o.key == ""
	defer func() {
		if reuse {
			producers.put(p)
		}
	}()
	ids := make([]string, len(messages))
	x := exchange{gateIndex: tokenIndex, pipelined: o.many}
	sizeBytes := 0
	for i, fields := range messages {
		x.commands = append(x.commands, o.command(q.stream, p, i, fields))
		p.token++
		sizeBytes += fields.sizeBytes()
		end := i + 1
		if end < len(messages) && len(x.commands) < maxPipelineMessages && sizeBytes < maxPipelineBytes {
			continue
		}
		x.ids = ids[end-len(x.commands) : end]
		_, unanswered, err := q.retry(ctx, x, addVerdicts)
		// An unanswered try may still arrive, and further tokens would make the stream forget its own.
		reuse = reuse && !unanswered
		if err != nil {
			return ids, q.addError(aboutTheRest(err, ids))
		}
		x.commands = nil
		sizeBytes = 0
	}
	return ids, nil
}

// aboutTheRest limits the verdict of an error to the messages without an id, if others have one.
func aboutTheRest(err error, ids []string) error {
	if !slices.ContainsFunc(ids, func(id string) bool { return id != "" }) {
		return err
	}
	doubt, ok := errors.AsType[*doubtError](err)
	if !ok {
		doubt = &doubtError{error: err, verdict: addVerdicts.no}
	}
	doubt.verdict = "apart from the messages with an id, " + doubt.verdict
	return doubt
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

// put takes back a producer whose token is unused.
func (pool *producerPool) put(p producer) {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	pool.idle = append(pool.idle, p)
}
