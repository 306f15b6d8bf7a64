package queue

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"time"
)

// resultRetryInterval is the wait before a refused result is sent again.
const resultRetryInterval = 250 * time.Millisecond

// finish passes a delivery to settleAll. Only the first outcome counts.
func (w *worker) finish(d *delivery, o outcome) {
	if !d.done.Swap(true) {
		d.cancel(nil)
		d.setOutcome(o)
		w.finished.put(d)
	}
}

// settleAll sends outcomes to the server until ctx ends. No outcome waits for a timer: a batch has
// those that arrived during the last round trip.
func (w *worker) settleAll(ctx context.Context) {
	l := &link{w: w}
	defer l.close()
	var parked []*delivery
	var retryParked <-chan time.Time // nil while none is parked
	for {
		var batch []*delivery
		select {
		case <-w.finished.filled:
			if !w.finished.moveTo(&batch) {
				continue
			}
		case <-retryParked:
			batch = parked
			parked = nil
			retryParked = nil
		case <-ctx.Done():
			return
		}
		// Yielding lets quick handlers of the same read join the batch.
		runtime.Gosched()
		for w.finished.moveTo(&batch) {
			runtime.Gosched()
		}
		if err := w.settle(ctx, l, batch); err != nil && ctx.Err() == nil {
			w.fail(err)
		}
		parked = append(parked, w.slots.release(batch)...)
		if len(parked) > 0 && retryParked == nil {
			retryParked = time.After(resultRetryInterval)
		}
	}
}

// settle sends the outcomes of a batch until the server has all. A busy worker refills the slots
// of the batch in the same round trip. If that read fails, readAll gets the slots and the error.
func (w *worker) settle(ctx context.Context, l *link, batch []*delivery) (err error) {
	var refill []any
	if n := w.slots.refillable(batch); n > 0 && w.reading.Err() == nil {
		refill = w.readCommand(w.sources, n)
	}
	for len(batch) > 0 && err == nil {
		err = l.retry(ctx, func() (err error) {
			batch, err = w.send(ctx, l, batch, refill)
			refill = nil
			return err
		})
	}
	return err
}

// send sends a batch, and then refill unless it is nil, in one pipeline. It returns the deliveries
// that must be sent again at once.
func (w *worker) send(ctx context.Context, l *link, batch []*delivery, refill []any) (rest []*delivery, failure error) {
	var parts [][]*delivery // one for each command
	var acks batchesBySource
	for _, d := range batch {
		d.refused = false
		if d.verb == acknowledge && !d.hasResult() {
			acks.add(d, len(batch))
		} else {
			parts = append(parts, []*delivery{d})
		}
	}
	parts = append(parts, acks...)
	commands := make([][]any, 0, len(parts)+1)
	for _, part := range parts {
		commands = append(commands, w.settleCommand(part))
	}
	refills := refill != nil && w.orphans.beginRefill()
	if refills {
		defer w.orphans.endRefill()
		commands = append(commands, refill)
	}
	replies, err := l.send(ctx, commands)
	if err != nil {
		return batch, err
	}
	for i, part := range parts {
		switch reply, err := replies[i].Result(); {
		case err == nil:
			w.reportLost(part, reply)
		case part[0].hasResult() && (code(err) == "OOM" || code(err) == "MISCONF"):
			if !w.awaitsRoom(part[0], err) {
				rest = append(rest, part...)
			}
		case !w.retryable(err) && w.fallBack(part[0], err):
			rest = append(rest, part...)
		default:
			for _, d := range part {
				d.inDoubt = true
			}
			rest = append(rest, part...)
			failure = err
		}
	}
	if refills {
		w.orphans.noteRead(replies[len(parts)].Err())
		w.start(replies[len(parts)].Val())
	}
	return rest, failure
}

// reportLost logs the deliveries whose outcomes came too late.
func (w *worker) reportLost(part []*delivery, reply any) {
	settled := as[[]any](reply)
	for i, d := range part {
		switch ended := reply == nil || i < len(settled) && settled[i] == int64(0); {
		case ended && d.inDoubt:
			d.lose("the server was unreachable; it may have recorded the outcome at an earlier try")
		case ended:
			d.lose(w.likelyCause(d))
		}
	}
}

// awaitsRoom reports whether a result for which the server has no room gets another try. If not,
// the new outcome gives the message back.
func (w *worker) awaitsRoom(d *delivery, err error) bool {
	if d.refusedAt == 0 {
		d.refusedAt = w.uptime()
		d.log().Warn("result refused", "to", d.message.resultStream, "error", err)
	}
	switch {
	case w.stopTimedOut.Load():
		d.outcome = outcome{verb: giveBack}
	case w.uptime()-d.refusedAt >= w.resultTimeout:
		d.outcome = outcome{verb: giveBack, delay: w.resultTimeout}
	default:
		d.refused = true
		return true
	}
	d.log().Warn("result still refused", "to", d.message.resultStream, "error", err, "again_in", d.delay)
	return false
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
		d.setOutcome(d.outcomeOf(err))
	case d.delay > 0 && d.refusedAt > 0: // the ResultTimeout exceeds the server's longest delay
		d.delay = 0
	case d.delay > 0 && code == "ERR":
		o := outcome{verb: failAttempt, text: cmp.Or(d.text, err.Error())}
		if d.last && d.death == nil {
			o.death = err
		}
		d.setOutcome(o)
	default:
		return false
	}
	return true
}

// settleCommand returns the command for deliveries with the same outcome.
func (w *worker) settleCommand(part []*delivery) []any {
	d := part[0]
	if d.hasResult() {
		args := []any{"xackadd", d.source.stream, w.group, w.consumer, d.id, d.message.resultStream, "RECEIPT", d.receipt}
		return append(args, d.message.result...)
	}
	args := deliveryCommand(d.verb, part)
	if d.delay > 0 {
		args = append(args, "DELAY", formatDuration(d.delay))
	}
	if d.text != "" {
		args = append(args, "ERROR", d.text)
	}
	return args
}
