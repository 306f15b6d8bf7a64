package queue

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync/atomic"
)

// delivery is a message that the worker has read and not yet settled.
type delivery struct {
	message     Message // belongs to the handler
	id, receipt string
	attempt     int
	ctx         context.Context // the handler's context; heartbeats end with its deadline
	cancel      context.CancelCauseFunc
	done        atomic.Bool // the outcome is decided
	outcome
}

// readAll fills free slots with messages until ctx ends, or the group is empty with UntilEmpty.
func (w *worker) readAll(ctx context.Context, l *link) error {
	// A stop waits for the blocked read, because a closed connection could lose deliveries.
	blockMS := 500
	if w.untilEmpty {
		blockMS = 50
	}
	for {
		free := w.awaitSlots(ctx, 1)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		reply, err := l.do(ctx, w.readCommand(free, "BLOCK", blockMS)...)
		if err != nil {
			return explain(err)
		}
		if w.start(reply) == 0 && w.untilEmpty {
			if empty, err := w.isEmpty(ctx, l); empty || err != nil {
				return err
			}
		}
	}
}

func (w *worker) readCommand(count int, options ...any) []any {
	return slices.Concat([]any{"xreadgroup", "GROUP", w.group, w.consumer, "COUNT", count}, options,
		[]any{"WITHRECEIPTS", "STREAMS", w.stream, ">"})
}

// start runs handlers for the messages in the reply to a read, and returns their number.
func (w *worker) start(reply any) int {
	if streams := as[[]any](reply); len(streams) == 1 { // RESP2
		reply = streams[0]
	}
	entries, values := as[[]any](asMap(reply)[w.stream]), context.WithoutCancel(w.reading)
	for _, entry := range entries {
		var parts [4]any
		copy(parts[:], as[[]any](entry))
		d := &delivery{id: as[string](parts[0]), attempt: int(as[int64](parts[2])), receipt: as[string](parts[3])}
		if w.admit(values, d); w.reading.Err() != nil {
			w.finish(d, outcome{verb: giveBack})
		} else {
			go w.handle(d, as[[]any](parts[1]))
		}
	}
	return len(entries)
}

// admit gives a delivery a slot and a context.
func (w *worker) admit(values context.Context, d *delivery) {
	d.ctx, d.cancel = context.WithCancelCause(values)
	if w.timeout > 0 {
		limited, stopTimer := context.WithTimeout(d.ctx, w.timeout)
		cancel := d.cancel
		d.ctx, d.cancel = limited, func(cause error) { cancel(cause); stopTimer() }
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.inFlight[d] = struct{}{}
}

var errGoexit = errors.New("the handler called runtime.Goexit")

func (w *worker) handle(d *delivery, words []any) {
	d.message = Message{ID: d.id, Attempt: d.attempt, Fields: make(Fields, len(words)/2)}
	for ; len(words) > 1; words = words[2:] {
		d.message.Fields[as[string](words[0])] = as[string](words[1])
	}
	var o outcome
	defer func() {
		if p := recover(); p != nil {
			o = w.outcomeOf(d, fmt.Errorf("panic: %v\n%s", p, debug.Stack()))
		} else if o.verb == "" {
			o = w.outcomeOf(d, errGoexit)
		}
		w.finish(d, o)
	}()
	o = w.outcomeOf(d, w.handler(d.ctx, &d.message))
}
