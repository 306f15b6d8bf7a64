package queue

import (
	"maps"
	"slices"

	"github.com/redis/go-redis/v9"
)

// Queue is a stream on a server. Many goroutines may use it at once.
type Queue struct {
	client redis.UniversalClient
	stream string
	err    error // why the client cannot be used
}

// New returns the queue in a stream. The first Add or Work creates the stream.
func New(client redis.UniversalClient, stream string) *Queue {
	return &Queue{client, stream, checkAddresses(client)}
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

func (f Fields) sizeBytes() (n int) {
	for name, value := range f {
		n += len(name) + len(value)
	}
	return n
}
