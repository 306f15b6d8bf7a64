package queue

import (
	"context"
	"errors"
	"time"
)

// Handler does the work for one message. If it returns nil, the worker acknowledges the message.
// An error or a panic fails this attempt, and the server keeps its text. The server retries after
// the group's BACKOFF plus up to a quarter, and makes a dead letter after MAXDELIVER attempts. See
// also [Permanent] and [Later].
//
// ctx has the values of the context of [Queue.Work]. When it ends, [context.Cause] is [ErrLost],
// [ErrStopped], or [context.DeadlineExceeded] for the [Timeout].
//
// A [Router] is a handler for named jobs, and [Use] wraps a handler in [Middleware].
type Handler func(ctx context.Context, m *Message) error

// These errors are the causes with which the context of a [Handler] ends.
var (
	// ErrLost means that another worker may have the message now. The server ignores the outcome.
	ErrLost = errors.New("the delivery is lost")
	// ErrStopped means that the [StopTimeout] is over. If the handler now returns an error, the
	// message goes back to the group, and the attempt does not count.
	ErrStopped = errors.New("the worker stops")
)

// Message is one delivery of an entry of the stream.
type Message struct {
	ID      string
	Fields  Fields // if several fields have one name, the last one counts
	Attempt int    // 1 for the first delivery
	Stream  string // the queue's stream, or one of [LowerPriority]

	// LastAttempt is true if a failure makes a dead letter, because Attempt has reached MAXDELIVER
	// or [Job.WithAttempts].
	LastAttempt bool

	delivery     *delivery // nil outside a worker
	faked        *Message  // the original in a run of a FakeClient; otherwise nil
	resultStream string
	result       []any // the last arguments of XADD; nil: no result
}

// SetResult names a message that the server adds to a stream if the handler returns nil. The server
// adds it and acknowledges m in one step, so m gets exactly one result however often it is
// delivered. A result waits for room (see [ResultTimeout]); if the server refuses it for another
// reason, the attempt fails. A later call replaces the result.
//
// In a cluster both streams must share a slot, as "orders" and "{orders}:invoices" do.
func (m *Message) SetResult(stream string, fields Fields) {
	m.resultStream, m.result = stream, fields.appendTo(nil)
}

// Permanent wraps an error that no retry can fix. If a [Handler] returns it, the message becomes a
// dead letter at once. Permanent(nil) is nil.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return permanentError{err}
}

type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// Later returns an error with which a [Handler] gives its message back. The server delivers the
// message again after d, and the attempt does not count.
func Later(d time.Duration) error { return laterError(d) }

type laterError time.Duration

func (e laterError) Error() string { return "try again in " + time.Duration(e).String() }
