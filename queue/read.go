package queue

import (
	"cmp"
	"context"
	"errors"
)

// maxReadBytes bounds a reply, whose messages get no heartbeats until all have arrived. A larger
// message comes alone.
const maxReadBytes = 256 << 10

// readAll fills free slots with messages until ctx ends, or the group is empty with UntilEmpty.
func (w *worker) readAll(ctx context.Context, l *link) error {
	// A stop waits for the blocked read, because a closed connection could lose deliveries.
	blockMS := 500
	if w.untilEmpty {
		blockMS = 50
	}
	refusals := 0
	for {
		sources, free := w.slots.awaitRoom(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if free == 0 {
			if err := l.retry(ctx, func() error { return w.orphans.search(ctx, l) }); err != nil {
				return err
			}
			continue
		}
		// A running handler could add its result to a stream that isEmpty has passed.
		mayEnd := w.untilEmpty && (len(w.sources) == 1 || len(w.slots.all()) == 0)
		reply, err := w.orphans.read(ctx, l, w.readCommand(sources, free, "BLOCK", blockMS))
		if code(err) == "OOM" { // the server delivers again once workers have settled enough
			if refusals == 0 {
				w.log.Warn("waiting for the server", "error", err)
			}
			refusals++
			w.awaitRetry(ctx, refusals)
			continue
		}
		if err != nil {
			return explain(err)
		}
		refusals = 0
		if w.start(reply) == 0 && mayEnd {
			if empty, err := w.isEmpty(ctx, l); empty || err != nil {
				return err
			}
		}
	}
}

func (w *worker) isEmpty(ctx context.Context, l *link) (bool, error) {
	for _, s := range w.sources {
		if empty, err := s.isEmpty(ctx, l); !empty {
			return false, err
		}
	}
	return true, nil
}

// readCommand reads up to count messages. The server takes them from the first streams first.
func (w *worker) readCommand(sources []*source, count int, options ...any) []any {
	args := make([]any, 0, 10+len(options)+2*len(sources))
	args = append(args, "xreadgroup", "GROUP", w.group, w.consumer, "MAXCOUNT", count, "MAXSIZE", maxReadBytes)
	args = append(args, options...)
	args = append(args, "WITHRECEIPTS", "STREAMS")
	for _, s := range sources {
		args = append(args, s.stream)
	}
	for range sources {
		args = append(args, ">")
	}
	return args
}

// start runs handlers for the messages in the reply to a read, and returns their number.
func (w *worker) start(reply any) (n int) {
	values := context.WithoutCancel(w.reading)
	now := w.uptime()
	for _, s := range w.sources {
		attempts := s.config.Load().attempts
		for _, entry := range entriesOf(reply, s.stream) {
			var parts [4]any
			copy(parts[:], as[[]any](entry))
			d := &delivery{source: s, id: as[string](parts[0]), attempt: int(as[int64](parts[2])), receipt: as[string](parts[3])}
			d.words = as[[]any](parts[1])
			d.last = attempts > 0 && d.attempt >= attempts
			d.confirmedAt.Store(int64(now))
			d.longAt.Store(int64(now + longRun))
			w.admit(values, d)
			if w.reading.Err() != nil {
				w.finish(d, outcome{verb: giveBack})
			} else {
				go w.handle(d)
			}
			n++
		}
	}
	return n
}

// entriesOf returns the entries of one stream in the reply to a read.
func entriesOf(reply any, stream string) []any {
	for _, row := range as[[]any](reply) { // RESP2
		if pair := as[[]any](row); len(pair) == 2 && pair[0] == stream {
			return as[[]any](pair[1])
		}
	}
	return as[[]any](as[map[any]any](reply)[stream])
}

// admit gives a delivery a slot and a context.
func (w *worker) admit(values context.Context, d *delivery) {
	d.ctx, d.cancel = context.WithCancelCause(values)
	d.untimed = d.ctx
	d.timeout = w.timeout
	if len(w.jobTimeouts) > 0 {
		d.timeout = cmp.Or(w.jobTimeouts[d.fields()[jobField]], w.timeout)
	}
	if d.timeout > 0 {
		limited, stopTimer := context.WithTimeout(d.ctx, d.timeout)
		cancel := d.cancel
		d.ctx, d.cancel = limited, func(cause error) { cancel(cause); stopTimer() }
	}
	w.slots.take(d)
}

var errGoexit = errors.New("the handler called runtime.Goexit")

func (w *worker) handle(d *delivery) {
	d.message = Message{
		ID:          d.id,
		Stream:      d.source.stream,
		Attempt:     d.attempt,
		LastAttempt: d.last,
		Fields:      d.fields(),
		delivery:    d,
	}
	if _, hasJSON := d.message.Fields[jsonField]; hasJSON {
		growStack()
	}
	var o outcome
	defer func() {
		if p := recover(); p != nil {
			o = d.outcomeOf(panicError(p))
		} else if o.verb == "" {
			o = d.outcomeOf(errGoexit)
		}
		d.returned.Store(true)
		w.finish(d, o)
	}()
	o = d.outcomeOf(w.handler(d.ctx, &d.message))
}
