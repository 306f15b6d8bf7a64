package queue

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"
)

// WorkOption is an option of [Queue.Work].
type WorkOption func(*workOptions)

// workOptions has nil for options that are not given.
type workOptions struct {
	*workLists                          // a pointer, because the released type is comparable
	concurrency                         int
	timeout, stopTimeout, resultTimeout time.Duration
	untilEmpty, cancelWhenCutOff        bool
	keep                                *time.Duration
	attempts, maxStuck                  *int
	log                                 *slog.Logger
	probe                               *Probe
}

type workLists struct {
	streams    []string // the most urgent first
	backoff    []time.Duration
	middleware []Middleware
}

// Concurrency lets n handlers run at once. The default is 1. A worker never has more than n
// messages at a time, apart from those whose results wait for room (see [ResultTimeout]) and those
// of stuck handlers (see [MaxStuck]).
func Concurrency(n int) WorkOption { return func(o *workOptions) { o.concurrency = n } }

// LowerPriority lets the worker serve further streams, with the same group name, handler, slots and
// options. A stream gets a slot only while the queue's own stream, and those named before it, have
// no message ready. In a cluster all must share a hash tag, as "{mail}:high" and "{mail}:low" do.
func LowerPriority(streams ...string) WorkOption {
	return func(o *workOptions) { o.streams = append(o.streams, streams...) }
}

// Forever is the value of [Keep] that deletes nothing.
const Forever time.Duration = math.MaxInt64

// Keep sets the stream's option KEEP, which wins over a policy. The server then deletes messages
// that all groups have finished, once they are d old, or sooner if its memory runs short. With 0 it
// deletes them at once. If the server refuses the option, the worker warns and goes on.
//
// If the stream has other groups, the worker leaves a longer KEEP in force, and warns.
func Keep(d time.Duration) WorkOption { return func(o *workOptions) { o.keep = &d } }

// Attempts sets the group's option MAXDELIVER, which wins over a policy: a message becomes a dead
// letter after n failed attempts.
func Attempts(n int) WorkOption { return func(o *workOptions) { o.attempts = &n } }

// Backoff sets the group's option BACKOFF, which wins over a policy: the waits before the first
// retry, the second, and so on. The last one repeats.
func Backoff(waits ...time.Duration) WorkOption {
	return func(o *workOptions) { o.backoff = append([]time.Duration{}, waits...) }
}

// Timeout ends the context of a handler after d. A handler that runs on keeps its message for 4
// seconds plus the group's VISIBILITY. In that time no retry starts, and its outcome counts. Then
// the attempt fails (see also [MaxStuck]). The default is 0, no limit.
func Timeout(d time.Duration) WorkOption { return func(o *workOptions) { o.timeout = d } }

// MaxStuck stops the worker with an error when more than n handlers are stuck. A handler is stuck
// if it still runs 4 seconds after its [Timeout]. The worker then gives its slot to the next
// message. The default is the [Concurrency], but at least 10. With 0, no handler ever takes the
// slot of a stuck one.
func MaxStuck(n int) WorkOption { return func(o *workOptions) { o.maxStuck = &n } }

// ResultTimeout is how long the worker retries a result (see [Message.SetResult]) for which the
// server or the stream has no room. Then it gives the message back for the same time, and the
// attempt does not count. The default is 30 seconds.
func ResultTimeout(d time.Duration) WorkOption { return func(o *workOptions) { o.resultTimeout = d } }

// CancelWhenCutOff ends the context of a handler with [ErrLost] when the server has confirmed no
// heartbeat for the group's VISIBILITY. By default the handler runs on, because the worker cannot
// tell a broken network from a server that is down, and the latter keeps the delivery.
func CancelWhenCutOff() WorkOption { return func(o *workOptions) { o.cancelWhenCutOff = true } }

// StopTimeout is how long running handlers may go on when the worker stops. Then their contexts
// end. The default is 5 seconds.
func StopTimeout(d time.Duration) WorkOption { return func(o *workOptions) { o.stopTimeout = d } }

// UntilEmpty stops the worker once every message of the group is acknowledged or a dead letter. It
// waits for retries, but not for messages added with a [Delay]. Work returns an error if its
// context ends first.
func UntilEmpty() WorkOption { return func(o *workOptions) { o.untilEmpty = true } }

// Logger receives failed attempts, dead messages, lost deliveries, outages and changes of options.
// The default is [slog.Default].
func Logger(log *slog.Logger) WorkOption { return func(o *workOptions) { o.log = log } }

// The server's limits for options.
const (
	maxDuration = 36500 * 24 * time.Hour
	maxBackoffs = 64
	maxAttempts = 1e15
)

func outOfRange(d time.Duration) bool { return d < 0 || d > maxDuration }

func newWorkOptions(stream string, options []WorkOption) workOptions {
	o := workOptions{
		workLists:     &workLists{streams: []string{stream}},
		concurrency:   1,
		stopTimeout:   5 * time.Second,
		resultTimeout: 30 * time.Second,
	}
	for _, set := range options {
		set(&o)
	}
	o.log = cmp.Or(o.log, slog.Default())
	o.probe = cmp.Or(o.probe, &Probe{})
	o.maxStuck = cmp.Or(o.maxStuck, new(max(o.concurrency, 10)))
	return o
}

func (o *workOptions) check(handler Handler) error {
	switch {
	case handler == nil || o.concurrency < 1 || o.timeout < 0 || o.stopTimeout < 0:
		return errors.New("a worker needs a handler, a concurrency of at least 1, and no negative timeout")
	case o.resultTimeout <= 0:
		return fmt.Errorf("the option ResultTimeout must be positive, not %v", o.resultTimeout)
	case *o.maxStuck < 0:
		return fmt.Errorf("the option MaxStuck cannot be negative: %d", *o.maxStuck)
	case o.keep != nil && *o.keep != Forever && outOfRange(*o.keep):
		return fmt.Errorf("the option Keep takes 0 to 100 years, or Forever, not %v", *o.keep)
	case o.attempts != nil && (*o.attempts < 1 || int64(*o.attempts) > maxAttempts):
		return fmt.Errorf("the option Attempts takes 1 to 10^15, not %d", *o.attempts)
	case o.backoff != nil && len(o.backoff) == 0, len(o.backoff) > maxBackoffs, slices.ContainsFunc(o.backoff, outOfRange):
		return fmt.Errorf("the option Backoff takes 1 to %d waits of 0 to 100 years, not %v", maxBackoffs, o.backoff)
	}
	for i, stream := range o.streams {
		if slices.Contains(o.streams[:i], stream) {
			return fmt.Errorf("the stream %s has two priorities", stream)
		}
	}
	return nil
}
