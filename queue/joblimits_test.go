package queue_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
	"github.com/streamd/streamd/tests/suite"
)

var errBounced = errors.New("bounced")

func TestJobsHaveTheirOwnAttempts(t *testing.T) {
	r := newRig(t, redis.Options{})
	seen := map[string][]string{}
	var routes []queue.Route
	for name, attempts := range map[string]int{"few": 2, "many": 9} {
		job := queue.NewJob[string](name).WithAttempts(attempts).WithBackoff(0)
		r.addJob(job, "")
		routes = append(routes, job.Handle(func(_ context.Context, m *queue.Message, _ string) error {
			seen[name] = append(seen[name], fmt.Sprint(m.Outcome(errBounced), "/", m.LastAttempt))
			return errBounced
		}))
	}
	r.workOff(queue.Router(routes...), queue.Attempts(3), queue.Backoff(time.Hour))
	r.want("runs", seen, "map[few:[failed/false dead/true] many:[failed/false failed/false dead/true]]")
	r.want("letters, deaths", []any{r.do("XLEN", "{s}:dead"), r.logged("message is dead")}, "[2 2]")
	r.want("warnings", r.logged("XGROUP CFGSET s g MAXDELIVER 9"), "1")
}

// A worker that does not know a name must not spend the job's only attempt.
func TestJobRunsBeyondItsAttempts(t *testing.T) {
	r := newRig(t, redis.Options{})
	job := queue.NewJob[string]("new").WithAttempts(1)
	id := r.addJob(job, "")
	r.run("XGROUP CREATE s g 0 RETRY yes BACKOFF 0; XREADGROUP GROUP g old STREAMS s >; XNACK s g FAIL IDS 1 " + id)
	var attempts []int
	r.workOff(queue.Router(job.Handle(func(_ context.Context, m *queue.Message, _ string) error {
		attempts = append(attempts, m.Attempt)
		return errBounced
	})))
	r.want("attempts", attempts, "[2]")
}

func TestJobHasAShorterTimeout(t *testing.T) {
	r := newRig(t, redis.Options{})
	mail := queue.NewJob[string]("mail").WithTimeout(time.Millisecond).WithAttempts(1)
	r.addJob(mail, "")
	r.workOff(queue.Router(mail.Handle(func(ctx context.Context, _ *queue.Message, _ string) error {
		<-ctx.Done()
		return context.Cause(ctx)
	})), queue.Timeout(time.Hour))
	r.want("failure and death", r.logged("deadline exceeded"), "2")
}

func TestMiddlewareHasTheJobsTimeout(t *testing.T) {
	r := newRig(t, redis.Options{})
	export := queue.NewJob[string]("export").WithTimeout(24 * time.Hour)
	r.addJob(export, "")
	var deadline time.Time
	note := func(next queue.Handler) queue.Handler {
		return func(ctx context.Context, m *queue.Message) error {
			deadline, _ = ctx.Deadline()
			return next(ctx, m)
		}
	}
	route := export.Handle(func(context.Context, *queue.Message, string) error { return nil })
	r.workOff(queue.Router(route), queue.Timeout(time.Minute), queue.Use(note))
	r.want("time left", time.Until(deadline).Round(time.Hour), "24h0m0s")
}

func TestJobOfAHiddenRouterOutlastsTheWorkersTimeout(t *testing.T) {
	r := newRig(t, redis.Options{})
	export := queue.NewJob[string]("export").WithTimeout(time.Hour).WithAttempts(1)
	r.addJob(export, "")
	type outerKey struct{}
	attach := func(next queue.Handler) queue.Handler {
		return func(ctx context.Context, m *queue.Message) error {
			return next(context.WithValue(ctx, outerKey{}, ctx), m)
		}
	}
	causes := make(chan error, 2)
	stop, ended := r.start(attach(queue.Router(export.Handle(func(ctx context.Context, _ *queue.Message, _ string) error {
		<-ctx.Value(outerKey{}).(context.Context).Done()
		causes <- context.Cause(ctx)
		<-ctx.Done()
		causes <- context.Cause(ctx)
		return ctx.Err()
	}))), queue.Timeout(time.Millisecond), queue.StopTimeout(0))
	r.want("after the worker's timeout", <-causes, "<nil>")
	stop()
	r.want("after the stop", <-causes, queue.ErrStopped.Error())
	r.want("Work", <-ended, "<nil>")
	r.want("next attempt", r.rest(), "[1]")
}

func TestJobIgnoresItsTimeout(t *testing.T) {
	suite.Long(t, "the worker waits for the handler")
	r := newRig(t, redis.Options{})
	job := queue.NewJob[string]("hangs").WithTimeout(time.Millisecond).WithAttempts(1)
	r.addJob(job, "")
	stop, ended := r.start(queue.Router(job.Handle(func(context.Context, *queue.Message, string) error {
		<-r.ctx.Done()
		return nil
	})), queue.MaxStuck(0))
	defer stop()
	r.wantError(<-ended, "too many stuck handlers")
	r.want("letters", r.do("XLEN", "{s}:dead"), "1")
}
