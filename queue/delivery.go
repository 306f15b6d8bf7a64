package queue

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"
)

// delivery is a message that the worker has read and not yet settled.
type delivery struct {
	message     Message // belongs to the handler
	source      *source
	id, receipt string
	attempt     int
	ctx         context.Context // the handler's context
	cancel      context.CancelCauseFunc

	confirmedAt atomic.Int64 // the worker's uptime at the read, or at the last confirmed heartbeat
	done        atomic.Bool  // the outcome is decided
	returned    atomic.Bool  // the handler has ended
	lost        atomic.Bool  // the log has reported the loss
	parked      bool         // see slots

	// These fields belong to settleAll once the delivery is done.
	refused   bool          // the server had no room for the result at the last try
	inDoubt   bool          // the outcome was sent, and got no answer
	refusedAt time.Duration // the worker's uptime at the first refusal; 0: none
	outcome
}

func (d *delivery) log() *slog.Logger { return d.source.log.With("id", d.id, "attempt", d.attempt) }

func (d *delivery) hasResult() bool { return d.verb == acknowledge && d.message.result != nil }

// stuckFor returns how long ago the handler had to return after its Timeout. It is not positive
// before that.
func (d *delivery) stuckFor() time.Duration {
	if deadline, ok := d.ctx.Deadline(); ok && d.ctx.Err() != nil {
		return time.Since(deadline) - lastWait
	}
	return 0
}

func (d *delivery) leaseIsOver(uptime time.Duration) bool {
	return uptime-time.Duration(d.confirmedAt.Load()) >= d.source.config.Load().lease()
}

// lose cancels the handler of a delivery that is no longer this worker's.
func (d *delivery) lose(cause string) {
	if !d.lost.Swap(true) {
		d.log().Warn("delivery lost", "cause", cause)
		d.cancel(ErrLost)
	}
}

// The verbs of XDELIVERY that end a delivery.
const (
	acknowledge = "ACK"
	giveBack    = "SILENT"
	failAttempt = "FAIL"
	deadLetter  = "FATAL"
)

// maxErrorBytes is how much of an error the server keeps.
const maxErrorBytes = 4096

// outcome says how a delivery ends.
type outcome struct {
	verb  string
	delay time.Duration // until the next delivery; 0: as the server decides
	text  string        // the handler's error
}

// outcomeOf interprets the error of a handler, and logs a failure.
func (d *delivery) outcomeOf(err error) outcome {
	if err == nil {
		return outcome{verb: acknowledge}
	}
	if cause := context.Cause(d.ctx); errors.Is(cause, ErrStopped) || errors.Is(cause, ErrLost) {
		return outcome{verb: giveBack}
	}
	if later, ok := errors.AsType[laterError](err); ok {
		return outcome{verb: giveBack, delay: time.Duration(later)}
	}
	text := err.Error()
	text = text[:min(len(text), maxErrorBytes)]
	d.log().Warn("message failed", "error", err)
	if _, ok := errors.AsType[permanentError](err); ok {
		return outcome{verb: deadLetter, text: text}
	}
	return outcome{verb: failAttempt, delay: d.source.config.Load().retryDelay(d.attempt), text: text}
}

// batchesBySource has a batch for each stream, because a command names only one.
type batchesBySource [][]*delivery

// add appends d to the batch of its stream. A new batch gets this capacity.
func (b *batchesBySource) add(d *delivery, capacity int) {
	for i, batch := range *b {
		if batch[0].source == d.source {
			(*b)[i] = append(batch, d)
			return
		}
	}
	*b = append(*b, append(make([]*delivery, 0, capacity), d))
}

// deliveryCommand returns XDELIVERY for deliveries of one stream.
func deliveryCommand(verb string, batch []*delivery) []any {
	s := batch[0].source
	args := append(make([]any, 0, 6+2*len(batch)), "xdelivery", s.stream, s.group, verb, "IDS", len(batch))
	for _, d := range batch {
		args = append(args, &d.id, &d.receipt) // a pointer needs no allocation
	}
	return args
}
