package queue

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
)

// Queue is a stream on a server. Many goroutines may use it at once.
type Queue struct {
	client        redis.UniversalClient
	stream        string
	err           error            // why the queue cannot be used
	callTimeout   time.Duration    // 0: none
	addMiddleware *[]AddMiddleware // a pointer, because the released type is comparable
}

// New returns the queue in a stream. The first Add or Work creates the stream.
func New(client redis.UniversalClient, stream string) *Queue {
	return &Queue{client: client, stream: stream, err: checkAddresses(client)}
}

// WithTimeout returns a copy of the queue whose calls end after d, or earlier with their context,
// whatever the timeouts of the client are. [MayExist] then tells whether the call may have had its
// effect. With 0 only the context counts. The timeout does not apply to [Queue.Work].
func (q *Queue) WithTimeout(d time.Duration) *Queue {
	c := *q
	c.callTimeout = d
	if d < 0 {
		c.err = fmt.Errorf("the timeout of the queue is negative: %v", d)
	}
	return &c
}

// limit applies the queue's timeout to a call.
func (q *Queue) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	if q.callTimeout <= 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, q.callTimeout)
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

func (f Fields) isEmpty() bool { return len(f) == 0 }

func (f Fields) sizeBytes() (n int) {
	for name, value := range f {
		n += len(name) + len(value)
	}
	return n
}
