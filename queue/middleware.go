package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"sync/atomic"
)

// Middleware wraps the handler of a worker. It sees a panic of next as an error, and may replace the
// error. [Message.Outcome] tells it what the worker will do.
type Middleware func(next Handler) Handler

// Use wraps the handler in middleware. The first is the outermost, also over several calls of Use.
func Use(middleware ...Middleware) WorkOption {
	return func(o *workOptions) { o.middleware = append(o.middleware, middleware...) }
}

// wrap returns handler inside its middleware.
func wrap(handler Handler, middleware []Middleware) (Handler, error) {
	for i, around := range slices.Backward(middleware) {
		if around == nil {
			return nil, fmt.Errorf("the middleware at index %d is nil", i)
		}
		handler = around(recovering(handler))
		if handler == nil {
			return nil, fmt.Errorf("the middleware at index %d returned no handler", i)
		}
	}
	return handler, nil
}

// recovering turns the panics of a handler into errors.
func recovering(handler Handler) Handler {
	return func(ctx context.Context, m *Message) (err error) {
		defer func() {
			if p := recover(); p != nil {
				err = panicError(p)
			}
		}()
		return handler(ctx, m)
	}
}

func panicError(p any) error { return fmt.Errorf("panic: %v\n%s", p, debug.Stack()) }

// Addition is what one call adds to a stream.
type Addition struct {
	Stream   string
	Messages []Fields // copies, whose fields middleware may change; their number must stay
}

// AddFunc adds messages, and returns an id for each. After an error, the ids of the unconfirmed
// messages are empty.
type AddFunc func(ctx context.Context, a *Addition) (ids []string, err error)

// AddMiddleware wraps each call that adds messages. Schedules and results do not pass through it.
type AddMiddleware func(next AddFunc) AddFunc

// WithMiddleware returns a copy of the queue that adds through this middleware, in the goroutine of
// the caller. The first is the outermost, also over several calls of WithMiddleware.
func (q *Queue) WithMiddleware(middleware ...AddMiddleware) *Queue {
	c := *q
	if q.addMiddleware != nil {
		middleware = slices.Concat(*q.addMiddleware, middleware)
	}
	c.addMiddleware = new(slices.Clone(middleware))
	return &c
}

// addThroughMiddleware is send inside the queue's middleware.
func (q *Queue) addThroughMiddleware(ctx context.Context, messages []Fields, o addOptions) ([]string, error) {
	none := make([]string, len(messages))
	handed := make([]Fields, len(messages))
	for i, fields := range messages {
		handed[i] = maps.Clone(fields)
	}
	var reached atomic.Int64 // calls of the innermost function that may have added something
	add := AddFunc(func(ctx context.Context, a *Addition) ([]string, error) {
		if a == nil || len(a.Messages) != len(messages) || slices.ContainsFunc(a.Messages, Fields.isEmpty) {
			return none, q.addError(errors.New("middleware must keep the number of messages, and a field in each"))
		}
		options := o
		if o.own != nil && o.quiet > 0 {
			options.own = new(followKeys(*o.own, messages, handed, a.Messages))
		}
		target := *q
		target.stream = a.Stream
		reached.Add(1)
		ids, err := target.send(ctx, a.Messages, options)
		if !MayExist(err) && slices.Equal(ids, none) {
			reached.Add(-1)
		}
		return ids, err
	})
	for i, around := range slices.Backward(*q.addMiddleware) {
		if around == nil {
			return none, q.addError(fmt.Errorf("the middleware at index %d is nil", i))
		}
		add = around(add)
		if add == nil {
			return none, q.addError(fmt.Errorf("the middleware at index %d returned no function", i))
		}
	}
	ids, err := add(ctx, &Addition{Stream: q.stream, Messages: slices.Clone(handed)})
	if len(ids) != len(messages) {
		err = cmp.Or(err, q.addError(fmt.Errorf("middleware returned %d ids instead of %d", len(ids), len(messages))))
		ids = none
	}
	// Middleware may have dropped ids, or replaced the error that had the verdict.
	_, hasVerdict := errors.AsType[*doubtError](err)
	if err != nil && reached.Load() > 0 && !MayExist(err) && (!hasVerdict || slices.Equal(ids, none)) {
		err = addVerdicts.explain(err, true)
	}
	return ids, err
}
