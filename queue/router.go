package queue

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"
)

// Route is a job with its handler, for a [Router]. [Job.Handle] makes one.
type Route struct {
	name    string
	handler Handler
	timeout time.Duration
}

var errNoName = errors.New("the message has no field job")

// Router returns a handler that passes each message to the route with its name. An unknown or
// missing name fails the attempt, so that a newer worker can take the retry.
//
// Router panics without routes, and for two routes of one name.
func Router(routes ...Route) Handler {
	if len(routes) == 0 {
		panic("queue: a router needs at least one route")
	}
	r := &router{handlers: map[string]Handler{}, timeouts: map[string]time.Duration{}}
	for _, route := range routes {
		if route.name == "" {
			panic("queue: a route has no name: define its job with NewJob, and call Handle")
		}
		if r.handlers[route.name] != nil {
			panic(fmt.Sprintf("queue: the job %q has two routes", route.name))
		}
		r.handlers[route.name] = route.handler
		if route.timeout > 0 {
			r.timeouts[route.name] = route.timeout
		}
	}
	return r.handle
}

type router struct {
	handlers map[string]Handler
	timeouts map[string]time.Duration // of the jobs that have one
}

// routerQuery is the context of a call that only asks a router for its timeouts.
type routerQuery struct {
	context.Context
	timeouts map[string]time.Duration
}

func (r *router) handle(ctx context.Context, m *Message) error {
	if query, ok := ctx.(*routerQuery); ok {
		query.timeouts = r.timeouts
		return nil
	}
	name := m.Name()
	if handler := r.handlers[name]; handler != nil {
		return handler(ctx, m)
	}
	if name == "" {
		return errNoName
	}
	return fmt.Errorf("no handler for the job %q", name)
}

// timeoutsOf returns the timeouts of a router's jobs, which must hold for middleware too. It returns
// nil for any other handler. A Handler is a function, so only its code tells a router.
func timeoutsOf(handler Handler) map[string]time.Duration {
	if reflect.ValueOf(handler).Pointer() != reflect.ValueOf(new(router).handle).Pointer() {
		return nil
	}
	query := &routerQuery{Context: context.Background()}
	_ = handler(query, nil)
	return query.timeouts
}
