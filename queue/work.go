package queue

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// WorkOption is an option of [Queue.Work].
type WorkOption func(*workOptions)

type workOptions struct {
	concurrency          int
	timeout, stopTimeout time.Duration
	untilEmpty           bool
	log                  *slog.Logger
}

// Concurrency lets n handlers run at once. The default is 1. A worker never has more than n
// messages at a time.
func Concurrency(n int) WorkOption { return func(o *workOptions) { o.concurrency = n } }

// Timeout ends the context of a handler after d. Its heartbeats end too, so the attempt fails even
// if the handler never returns. The default is 0, no limit.
func Timeout(d time.Duration) WorkOption { return func(o *workOptions) { o.timeout = d } }

// StopTimeout is how long running handlers may go on when the worker stops. Then their contexts
// end. The default is 5 seconds.
func StopTimeout(d time.Duration) WorkOption { return func(o *workOptions) { o.stopTimeout = d } }

// UntilEmpty stops the worker once every message of the group is acknowledged or a dead letter. It
// waits for retries, but not for messages added with a [Delay]. Work returns an error if its
// context ends first.
func UntilEmpty() WorkOption { return func(o *workOptions) { o.untilEmpty = true } }

// Logger receives failed attempts, lost deliveries and outages. The default is [slog.Default].
func Logger(log *slog.Logger) WorkOption { return func(o *workOptions) { o.log = log } }

// lastWait bounds each step of a stop after the StopTimeout: the return of cancelled handlers, and
// the last acknowledgements.
const lastWait = 4 * time.Second

// worker is one call of Work. Besides the handlers it has three goroutines, each with a link: they
// read, send heartbeats, and settle deliveries.
type worker struct {
	*Queue
	workOptions
	group, consumer string
	handler         Handler

	reading context.Context // ends when the worker must take no more messages
	config  atomic.Pointer[groupConfig]
	offline atomic.Bool // the log has reported an outage, and not its end
	fail    func(error) // stops the worker with an error

	finished chan *delivery // deliveries with an outcome; has room for all that are in flight
	released chan struct{}  // signals that inFlight has shrunk

	mu       sync.Mutex             // guards inFlight
	inFlight map[*delivery]struct{} // read and not yet settled; each takes a slot
}

// Work calls handler for the messages of a consumer group until ctx ends. Workers of one group
// share its messages. Heartbeats keep a message with its handler for as long as that runs.
//
// Work creates a missing group at the start of the stream. A new group, or one without VISIBILITY,
// gets the option RETRY: ten attempts within about an hour, unless a policy says otherwise.
//
// When ctx ends, Work waits for the running handlers (see [StopTimeout]), gives unfinished messages
// back, and returns nil. It waits for a server that is unavailable. It stops with an error if
// waiting cannot help: for a wrong password, a missing permission, a deleted group, Redis, or
// streamd up to 0.4.0.
//
// Work opens three connections with the options of the client, outside its pool and its hooks.
func (q *Queue) Work(ctx context.Context, group string, handler Handler, options ...WorkOption) error {
	o := workOptions{concurrency: 1, stopTimeout: 5 * time.Second}
	for _, set := range options {
		set(&o)
	}
	if handler == nil || o.concurrency < 1 || o.timeout < 0 || o.stopTimeout < 0 {
		return errors.New("a worker needs a handler, a concurrency of at least 1, and no negative timeout")
	}
	o.log = cmp.Or(o.log, slog.Default()).With("stream", q.stream, "group", group)
	host, _ := os.Hostname() // the name is unique without it
	w := &worker{
		Queue: q, workOptions: o, group: group, handler: handler,
		consumer: fmt.Sprintf("%s-%d-%.6s", host, os.Getpid(), rand.Text()),
		finished: make(chan *delivery, o.concurrency),
		released: make(chan struct{}, 1),
		inFlight: map[*delivery]struct{}{},
	}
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
	l := &link{w: w}
	defer l.close()
	if err := w.join(ctx, l); err != nil {
		return w.unlessStopped(ctx, err)
	}

	backgroundCtx, stopBackground := context.WithCancel(context.WithoutCancel(ctx))
	var background sync.WaitGroup
	background.Go(func() { w.sendHeartbeats(backgroundCtx) })
	background.Go(func() { w.settleAll(backgroundCtx) })
	if err := w.unlessStopped(reading, w.readAll(reading, l)); err != nil {
		fail(err)
	}
	stopReading()
	err := w.drain()
	stopBackground()
	background.Wait()
	if err = errors.Join(context.Cause(failed), err); err == nil {
		// This lets the next consumer of SINGLE take over at once. A failure loses nothing.
		leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_, _ = l.do(leaving, "xgroup", "delconsumer", w.stream, w.group, w.consumer)
	}
	return err
}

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
		return w.awaitSlots(ctx, w.concurrency) > 0
	}
	if settledWithin(w.stopTimeout) {
		return nil
	}
	for _, d := range w.running() {
		d.cancel(ErrStopped)
	}
	if settledWithin(lastWait) {
		return nil
	}
	for _, d := range w.running() {
		w.finish(d, outcome{verb: giveBack})
		err = fmt.Errorf("the handler of message %s ignores its context, and still runs", d.id)
	}
	if !settledWithin(lastWait) {
		return errors.New("the server did not confirm the last messages, and may deliver them again")
	}
	return err
}

// awaitSlots waits for at least n free slots, and returns their number. It returns 0 if ctx ends.
func (w *worker) awaitSlots(ctx context.Context, n int) int {
	for {
		if free := w.freeSlots(); free >= n {
			return free
		}
		select {
		case <-w.released:
		case <-ctx.Done():
			return 0
		}
	}
}

// freeSlots returns the number of free slots. It is negative while settleAll replaces a batch by
// the next.
func (w *worker) freeSlots() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.concurrency - len(w.inFlight)
}

// running returns the deliveries whose handlers have not returned.
func (w *worker) running() (list []*delivery) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for d := range w.inFlight {
		if !d.done.Load() {
			list = append(list, d)
		}
	}
	return list
}
