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
	last        bool            // attempt has reached MAXDELIVER
	words       []any           // the names and values of the fields
	ctx         context.Context // the handler's context
	untimed     context.Context // its parent, without the Timeout
	timeout     time.Duration   // of ctx; 0: none
	cancel      context.CancelCauseFunc
	job         atomic.Pointer[limitedRun] // nil unless a job with limits runs

	confirmedAt atomic.Int64 // the worker's uptime at the read, or at the last confirmed heartbeat
	longAt      atomic.Int64 // the uptime at which the log reports a long run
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

func (d *delivery) log() *slog.Logger {
	log := d.source.log.With("id", d.id, "attempt", d.attempt)
	if name := d.fields()[jobField]; name != "" { // the handler may be changing its own fields
		return log.With("job", name)
	}
	return log
}

func (d *delivery) fields() Fields {
	fields := make(Fields, len(d.words)/2)
	for words := d.words; len(words) > 1; words = words[2:] {
		fields[as[string](words[0])] = as[string](words[1])
	}
	return fields
}

func (d *delivery) hasResult() bool { return d.verb == acknowledge && d.message.result != nil }

// stuckFor returns how long ago the handler had to return after its Timeout. It is not positive
// before that.
func (d *delivery) stuckFor() time.Duration {
	if run := d.run(); !run.deadline.IsZero() && run.ctx.Err() != nil {
		return time.Since(run.deadline) - lastWait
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
	death error         // the error that makes a dead letter; nil: none
}

// outcomeOf interprets the error of a handler, and logs a failure.
func (d *delivery) outcomeOf(err error) outcome {
	decision := d.decide(err)
	switch {
	case decision == Done:
		return outcome{verb: acknowledge}
	case decision == Postponed && d.givenUp():
		return outcome{verb: giveBack}
	case decision == Postponed:
		later, _ := errors.AsType[laterError](err)
		return outcome{verb: giveBack, delay: time.Duration(later)}
	}
	o := outcome{verb: deadLetter, text: errorText(err)}
	d.log().WarnContext(d.ctx, "message failed", "error", err)
	if decision == Dead {
		o.death = err
	}
	// The server counts the attempts of the group, because MAXDELIVER may have changed.
	if !isPermanent(err) && (d.last || decision != Dead) {
		o.verb = failAttempt
		o.delay = d.retryDelay()
	}
	return o
}

func (d *delivery) retryDelay() time.Duration {
	if waits := d.run().backoff; waits != nil {
		return max(waitAfter(d.attempt, waits), time.Millisecond) // 0 would leave it to the group
	}
	return waitAfter(d.attempt, d.source.config.Load().backoff)
}

func errorText(err error) string {
	text := err.Error()
	return text[:min(len(text), maxErrorBytes)]
}

// setOutcome sets the outcome that counts, and logs a death.
func (d *delivery) setOutcome(o outcome) {
	if o.death != nil {
		d.log().ErrorContext(context.WithoutCancel(d.ctx), "message is dead", "error", o.death)
	}
	d.outcome = o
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
