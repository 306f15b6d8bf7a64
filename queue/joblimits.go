package queue

import (
	"context"
	"slices"
	"time"
)

// jobLimits has what a job sets for itself. A zero value leaves it to the group or the worker.
type jobLimits struct {
	attempts int
	backoff  []time.Duration
	timeout  time.Duration
}

// WithAttempts returns a copy of the job that becomes a dead letter if its n-th attempt fails, or a
// later one. The group's [Attempts] stay the ceiling, and a worker warns of a job that wants more.
func (j Job[T]) WithAttempts(n int) Job[T] {
	j.require(n > 0, "needs at least one attempt")
	j.limits = copyOf(j.limits)
	j.limits.attempts = n
	return j
}

// WithBackoff returns a copy of the job with these waits in place of the group's [Backoff].
func (j Job[T]) WithBackoff(waits ...time.Duration) Job[T] {
	valid := len(waits) > 0 && len(waits) <= maxBackoffs && !slices.ContainsFunc(waits, outOfRange)
	j.require(valid, "needs 1 to 64 waits of 0 to 100 years for WithBackoff")
	j.limits = copyOf(j.limits)
	j.limits.backoff = slices.Clone(waits)
	return j
}

// WithTimeout returns a copy of the job with this time limit in place of the worker's [Timeout].
func (j Job[T]) WithTimeout(d time.Duration) Job[T] {
	j.require(d > 0, "needs a positive timeout")
	j.limits = copyOf(j.limits)
	j.limits.timeout = d
	return j
}

func (l *jobLimits) isLast(attempt int) bool { return l.attempts > 0 && attempt >= l.attempts }

// limitedRun has the limits under which the handler of a delivery runs.
type limitedRun struct {
	*jobLimits
	ctx      context.Context
	deadline time.Time // zero: none
}

// around returns a handler that puts the limits in force, and then calls handler. A worker cannot
// do that itself, because another function may hide the router.
func (l *jobLimits) around(name string, handler Handler) Handler {
	if l == nil {
		return handler
	}
	return func(ctx context.Context, m *Message) error {
		m.LastAttempt = m.LastAttempt || l.isLast(m.Attempt)
		if m.faked != nil { // m may be a copy
			m.faked.LastAttempt = m.LastAttempt
		}
		d := m.delivery
		if d == nil {
			return handler(ctx, m)
		}
		d.source.warnOfJobAttempts(name, l.attempts)
		d.warnOfWrappedRouter(name, l.timeout)
		run := d.ownRun()
		run.jobLimits = l
		if l.timeout > 0 && l.timeout != d.timeout {
			deadline := time.Now().Add(l.timeout)
			if !run.deadline.IsZero() && run.deadline.Before(deadline) {
				ctx = d.withoutTimeout(ctx)
			}
			limited, stopTimer := context.WithDeadline(ctx, deadline)
			defer stopTimer()
			ctx = limited
			run.ctx = limited
			run.deadline = deadline
		}
		d.job.Store(&run)
		return handler(ctx, m)
	}
}

// warnOfWrappedRouter warns if a job has more time than the functions around its router. One that
// commits a transaction would fail after each long run.
func (d *delivery) warnOfWrappedRouter(job string, timeout time.Duration) {
	if d.timeout == 0 || timeout <= d.timeout {
		return
	}
	d.source.wrapWarning.Do(func() {
		d.source.log.Warn("a function around the router has less time than the job",
			"job", job, "timeout", timeout, "limit", d.timeout,
			"fix", "instead of tx(router), give Work the router and the option Use(tx)")
	})
}

var noLimits jobLimits

// ownRun returns the limits of a delivery without those of its job.
func (d *delivery) ownRun() limitedRun {
	deadline, _ := d.ctx.Deadline()
	return limitedRun{&noLimits, d.ctx, deadline}
}

// run returns the limits in force.
func (d *delivery) run() limitedRun {
	if job := d.job.Load(); job != nil {
		return *job
	}
	return d.ownRun()
}

// withoutTimeout returns ctx, which middleware has derived from d.ctx, without the worker's Timeout.
func (d *delivery) withoutTimeout(ctx context.Context) context.Context {
	free, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	context.AfterFunc(d.untimed, func() { cancel(context.Cause(d.untimed)) })
	forget := context.AfterFunc(ctx, func() {
		if d.ctx.Err() == nil { // the middleware has ended it
			cancel(context.Cause(ctx))
		}
	})
	context.AfterFunc(free, func() { forget() })
	return free
}
