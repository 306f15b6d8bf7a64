package queue

import (
	"context"
	"errors"
)

// Outcome is what a worker does with a message after its handler has returned.
type Outcome string

// These are the outcomes.
const (
	Done      Outcome = "done"      // the worker acknowledges the message
	Failed    Outcome = "failed"    // the attempt counts, and the server retries
	Postponed Outcome = "postponed" // the message comes again, and the attempt does not count
	Dead      Outcome = "dead"      // the error is [Permanent], or the last attempt has failed
)

// Outcome returns what the worker does if the handler now returns err, which may be nil. An error
// postpones the message if it is [Later], or if the worker has stopped or lost the delivery.
func (m *Message) Outcome(err error) Outcome {
	if m.delivery != nil {
		return m.delivery.decide(err)
	}
	return decide(err, m.LastAttempt, false)
}

func (d *delivery) decide(err error) Outcome {
	if err == nil {
		return Done
	}
	return decide(err, d.last || d.run().isLast(d.attempt), d.givenUp())
}

// givenUp reports whether the worker has stopped or lost the delivery.
func (d *delivery) givenUp() bool {
	cause := context.Cause(d.run().ctx)
	if errors.Is(cause, context.Canceled) { // the job has returned, but its middleware may run on
		cause = context.Cause(d.untimed)
	}
	return errors.Is(cause, ErrStopped) || errors.Is(cause, ErrLost) || d.lost.Load()
}

func decide(err error, lastAttempt, givenUp bool) Outcome {
	if err == nil {
		return Done
	}
	if _, later := errors.AsType[laterError](err); later || givenUp {
		return Postponed
	}
	if isPermanent(err) || lastAttempt {
		return Dead
	}
	return Failed
}

func isPermanent(err error) bool {
	_, ok := errors.AsType[permanentError](err)
	return ok
}
