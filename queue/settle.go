package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/redis/go-redis/v9"
)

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
func (w *worker) outcomeOf(d *delivery, err error) outcome {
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
	w.log.Warn("message failed", "id", d.id, "attempt", d.attempt, "error", err)
	if _, ok := errors.AsType[permanentError](err); ok {
		return outcome{verb: deadLetter, text: text}
	}
	return outcome{verb: failAttempt, delay: w.config.Load().retryDelay(d.attempt), text: text}
}

// finish passes a delivery to settleAll. Only the first outcome counts.
func (w *worker) finish(d *delivery, o outcome) {
	if !d.done.Swap(true) {
		d.cancel(nil)
		d.outcome = o
		w.finished <- d
	}
}

// settleAll sends outcomes to the server until ctx ends. No outcome waits for a timer: a batch has
// those that arrived during the last round trip.
func (w *worker) settleAll(ctx context.Context) {
	l := &link{w: w}
	defer l.close()
	for {
		var batch []*delivery
		select {
		case d := <-w.finished:
			batch = append(batch, d)
		case <-ctx.Done():
			return
		}
		// Yielding lets quick handlers of the same read join the batch.
		for runtime.Gosched(); len(w.finished) > 0; runtime.Gosched() {
			for range len(w.finished) {
				batch = append(batch, <-w.finished)
			}
		}
		if err := w.settle(ctx, l, batch); err != nil && ctx.Err() == nil {
			w.fail(err)
		}
		w.release(batch)
	}
}

// settle sends the outcomes of a batch until the server has all. A busy worker refills the slots
// of the batch in the same round trip. If that read fails, readAll gets the slots and the error.
func (w *worker) settle(ctx context.Context, l *link, batch []*delivery) (err error) {
	var refill *redis.Cmd
	if w.freeSlots() == 0 && w.reading.Err() == nil {
		refill = redis.NewCmd(ctx, w.readCommand(len(batch))...)
	}
	for len(batch) > 0 && err == nil {
		err = l.retry(ctx, func(c redis.UniversalClient) (err error) {
			if batch, err = w.send(ctx, c, batch, refill); refill != nil && refill.Err() == nil {
				w.start(refill.Val())
			}
			refill = nil
			return err
		})
	}
	return err
}

// send sends a batch, and then refill unless it is nil, in one pipeline. It returns the deliveries
// that must be sent again.
func (w *worker) send(ctx context.Context, c redis.UniversalClient, batch []*delivery, refill *redis.Cmd) (rest []*delivery, failure error) {
	var parts [][]*delivery // one for each command
	acks := make([]*delivery, 0, len(batch))
	for _, d := range batch {
		if d.verb == acknowledge && !d.hasResult() {
			acks = append(acks, d)
		} else {
			parts = append(parts, []*delivery{d})
		}
	}
	if len(acks) > 0 {
		parts = append(parts, acks)
	}
	pipe, replies := c.Pipeline(), make([]*redis.Cmd, len(parts))
	for i, part := range parts {
		replies[i] = pipe.Do(ctx, w.settleCommand(part)...)
	}
	if refill != nil {
		_ = pipe.Process(ctx, refill) // only adds it to the pipeline
	}
	if _, err := pipe.Exec(ctx); err != nil && replies[0].Err() == nil && replies[0].Val() == nil {
		return batch, err // the login failed, so nothing was sent
	}
	for i, part := range parts {
		switch reply, err := replies[i].Result(); {
		case err == nil || errors.Is(err, redis.Nil):
			for j, d := range part {
				if done := as[[]any](reply); reply == nil || j < len(done) && done[j] == int64(0) {
					w.log.Warn("the delivery had already ended", "id", d.id, "attempt", d.attempt)
				}
			}
		case !w.retryable(err) && w.fallBack(part[0], err):
			rest = append(rest, part...)
		default:
			rest, failure = append(rest, part...), err
		}
	}
	return rest, failure
}

// fallBack replaces an outcome that the server refused, and reports whether it has a simpler one.
func (w *worker) fallBack(d *delivery, err error) bool {
	switch code := code(err); {
	case d.hasResult():
		err = fmt.Errorf("add the result to %s: %w", d.message.resultStream, err)
		if code == "NOPERM" || code == "CROSSSLOT" || code == "WRONGTYPE" { // every message would fail
			w.fail(err)
			err = Later(0)
		}
		d.outcome = w.outcomeOf(d, err)
	case d.delay > 0 && code == "ERR":
		d.outcome = outcome{verb: failAttempt, text: cmp.Or(d.text, err.Error())}
	default:
		return false
	}
	return true
}

func (d *delivery) hasResult() bool { return d.verb == acknowledge && d.message.result != nil }

// settleCommand returns the command for deliveries with the same outcome.
func (w *worker) settleCommand(part []*delivery) []any {
	d := part[0]
	if d.hasResult() {
		args := []any{"xackadd", w.stream, w.group, w.consumer, d.id, d.message.resultStream, "RECEIPT", d.receipt}
		return append(args, d.message.result...)
	}
	args := w.deliveryCommand(d.verb, part)
	if d.delay > 0 {
		args = append(args, "DELAY", formatDuration(d.delay))
	}
	if d.text != "" {
		args = append(args, "ERROR", d.text)
	}
	return args
}

func (w *worker) deliveryCommand(verb string, batch []*delivery) []any {
	args := append(make([]any, 0, 6+2*len(batch)), "xdelivery", w.stream, w.group, verb, "IDS", len(batch))
	for _, d := range batch {
		args = append(args, &d.id, &d.receipt) // a pointer needs no allocation
	}
	return args
}

// release frees the slots of a batch.
func (w *worker) release(batch []*delivery) {
	w.mu.Lock()
	for _, d := range batch {
		delete(w.inFlight, d)
	}
	if len(w.inFlight) < w.concurrency && len(w.released) == 0 {
		w.released <- struct{}{}
	}
	w.mu.Unlock()
}
