package queue

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// lastWait bounds each step of a stop after the StopTimeout: the return of cancelled handlers, and
// the last acknowledgements. It is also the time that a handler has to return after its Timeout.
const lastWait = 4 * time.Second

// worker is one call of Work. Besides the handlers it has three goroutines, each with a link: they
// read, send heartbeats, and settle deliveries. A fourth is the watchdog.
type worker struct {
	*Queue
	workOptions
	group, consumer string
	handler         Handler
	jobTimeouts     map[string]time.Duration // by name, if the handler is a router
	sources         []*source                // the most urgent first
	slots           *slots
	orphans         orphans
	finished        outbox
	started         time.Time

	reading      context.Context // ends when the worker must take no more messages
	fail         func(error)     // stops the worker with an error
	stopTimedOut atomic.Bool     // the StopTimeout is over
	offline      atomic.Bool     // the log has reported an outage, and not its end
	failedAt     atomic.Int64    // the uptime at which a request last failed
	answeredAt   atomic.Int64    // the uptime at the end of the join, or of the last heartbeat
	stuck        atomic.Int64    // the number of stuck handlers
}

// Work calls handler for the messages of a consumer group until ctx ends. Workers of one group
// share its messages. Heartbeats keep a message with its handler for as long as that runs.
//
// Work creates a missing group at the start of the stream. A new group, or one without VISIBILITY,
// gets the option RETRY: ten attempts within about an hour, unless a policy says otherwise.
// Finished messages stay in the stream, unless [Keep] or another retention deletes them.
//
// When ctx ends, Work waits for the running handlers (see [StopTimeout]), gives unfinished messages
// back, and returns nil. It waits for a server that is unavailable. It stops with an error if
// waiting cannot help: for a wrong password, a missing permission, a deleted group, Redis, or
// streamd up to 0.4.0.
//
// Work opens three connections with the options of the client, outside its pool and its hooks.
func (q *Queue) Work(ctx context.Context, group string, handler Handler, options ...WorkOption) error {
	o := newWorkOptions(q.stream, options)
	if err := o.probe.claim(); err != nil {
		return err
	}
	err := q.work(ctx, group, handler, o)
	o.probe.release(err)
	return err
}

func (q *Queue) work(ctx context.Context, group string, handler Handler, o workOptions) error {
	if q.err != nil {
		return q.err
	}
	if err := o.check(handler); err != nil {
		return err
	}
	timeouts := timeoutsOf(handler)
	handler, err := wrap(handler, o.middleware)
	if err != nil {
		return err
	}
	host, _ := os.Hostname() // the name is unique without it
	w := &worker{
		Queue: q, workOptions: o, group: group, handler: handler, jobTimeouts: timeouts,
		consumer: fmt.Sprintf("%s-%d-%.6s", host, os.Getpid(), rand.Text()),
		finished: outbox{filled: make(chan struct{}, 1)},
		started:  time.Now(),
	}
	for _, stream := range o.streams {
		w.sources = append(w.sources, newSource(stream, group, &o))
	}
	w.log = w.sources[0].log
	w.orphans.w = w
	w.slots = newSlots(o.concurrency, w.sources)
	if err := w.run(ctx); err != nil {
		return fmt.Errorf("stream %s, group %s: %w", q.stream, group, err)
	}
	return nil
}

func (w *worker) run(ctx context.Context) error {
	reading, stopReading := context.WithCancel(ctx)
	defer stopReading()
	failed, fail := context.WithCancelCause(context.Background()) // keeps the first error
	defer fail(nil)
	w.reading, w.fail = reading, func(err error) { fail(err); stopReading() }
	w.probe.watch(w)
	l := &link{w: w}
	defer l.close()
	if err := w.join(ctx, l); err != nil {
		return w.unlessStopped(ctx, err)
	}

	backgroundCtx, stopBackground := context.WithCancel(context.WithoutCancel(ctx))
	var background sync.WaitGroup
	background.Go(func() { w.sendHeartbeats(backgroundCtx) })
	background.Go(func() { w.settleAll(backgroundCtx) })
	background.Go(func() { (&watchdog{w: w}).run(backgroundCtx) })
	if err := w.unlessStopped(reading, w.readAll(reading, l)); err != nil {
		fail(err)
	}
	stopReading()
	err := w.drain()
	stopBackground()
	background.Wait()
	err = errors.Join(context.Cause(failed), err)
	if err == nil {
		// This lets the next consumer of SINGLE take over at once. A failure loses nothing.
		leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		for _, s := range w.sources {
			_, _ = l.do(leaving, "xgroup", "delconsumer", s.stream, w.group, w.consumer)
		}
	}
	return err
}

func (w *worker) join(ctx context.Context, l *link) error {
	if len(w.sources) > 1 {
		// Streams of other shards would answer MOVED for ever. No message is pending for a new
		// consumer, so a read of its history only checks the slots.
		probe := []any{"xreadgroup", "GROUP", w.group, w.consumer, "STREAMS"}
		for _, stream := range w.streams {
			probe = append(probe, stream)
		}
		for range w.streams {
			probe = append(probe, "0")
		}
		if _, err := l.do(ctx, probe...); code(err) == "CROSSSLOT" {
			return explain(err)
		}
	}
	for _, s := range w.sources {
		if err := s.join(ctx, l); err != nil {
			return w.errorOf(s, err)
		}
	}
	w.answeredAt.Store(int64(w.uptime()))
	w.log.Info("worker started", "server", as[string](l.server.Load()), "concurrency", w.concurrency)
	return nil
}

// errorOf names the stream of an error, unless Work does that.
func (w *worker) errorOf(s *source, err error) error {
	if s.stream == w.stream {
		return err
	}
	return fmt.Errorf("in %s: %w", s.stream, err)
}

// uptime is the worker's monotonic clock.
func (w *worker) uptime() time.Duration { return time.Since(w.started) }

// unlessStopped returns err, or nil if err only reports the normal end of the worker.
func (w *worker) unlessStopped(ctx context.Context, err error) error {
	switch {
	case err == nil || !errors.Is(err, ctx.Err()):
		return err
	case w.untilEmpty:
		return fmt.Errorf("stopped before the group was empty: %w", context.Cause(ctx))
	}
	return nil
}

// drain finishes or gives back the deliveries that are in flight.
func (w *worker) drain() (err error) {
	settledWithin := func(d time.Duration) bool {
		ctx, cancel := context.WithTimeout(context.Background(), d)
		defer cancel()
		return w.slots.awaitEmpty(ctx)
	}
	if settledWithin(w.stopTimeout) {
		return nil
	}
	w.stopTimedOut.Store(true)
	for _, d := range w.slots.running() {
		d.cancel(ErrStopped)
	}
	if settledWithin(lastWait) {
		return nil
	}
	for _, d := range w.slots.running() {
		w.finish(d, outcome{verb: giveBack})
		err = fmt.Errorf("the handler of message %s ignores its context, and still runs", d.id)
	}
	if !settledWithin(lastWait) {
		return errors.New("the server did not confirm the last messages, and may deliver them again")
	}
	return err
}
