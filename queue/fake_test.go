package queue_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/streamd/streamd/queue"
)

func TestFakeClient(t *testing.T) {
	r := &rig{T: t, ctx: t.Context()}
	fake := queue.NewFakeClient()
	r.q = queue.New(fake, "s").WithTimeout(time.Minute)
	status := func(id string) string { return describe(r.q.Status(r.ctx, id, "any")) }
	first := r.addNamed("*", queue.Unique("*"), queue.TTL(time.Minute), queue.IdempotencyKey("*"))
	second := r.addNamed("b", queue.Debounce("d", time.Hour))
	r.want("AddMany", fmt.Sprint(Bill.AddMany(r.ctx, queue.New(fake, "other"), []Order{{1}, {2}})), "[3-0 4-0] <nil>")
	r.want("added", fake.Added("s"), "[{s 1-0 map[name:*] 0s 1m0s *} {s 2-0 map[name:b] 1h0m0s 0s d}]")
	r.want("states", []string{status(first), status(second), status("9-0")}, "[waiting 0 delayed 0 unknown 0]")
	r.want("Cancel", fmt.Sprint(r.q.Cancel(r.ctx, second)), "true <nil>")
	r.want("left", []any{len(fake.Added()), status(second)}, "[3 deleted 0]")

	for cents := range 2 {
		r.want("Schedule", errorOf(Bill.Schedule(r.ctx, r.q, "n", queue.Cron("@daily", "UTC"), Order{cents}, queue.NoOverlap())), "<nil>")
	}
	r.want("schedules", []any{fake.Schedules(), fake.Schedules("other")}, `[[{s n map[data:{"cents":1} job:bill]}] []]`)
	r.want("Unschedule", fmt.Sprint(r.q.Unschedule(r.ctx, "n"))+fmt.Sprint(fake.Schedules()), "true <nil>[]")

	var seen []string
	run := func(o queue.RunOptions, err error) string {
		o.Middleware = []queue.Middleware{watching(&seen)}
		got := fake.Run(r.ctx, func(_ context.Context, m *queue.Message) error {
			m.SetResult("out", m.Fields)
			return err
		}, fake.Added()[0], o)
		r.want("the error of Run", got, fmt.Sprint(err))
		return fmt.Sprint(status(first), " ", len(fake.Added("out")))
	}
	no := errors.New("no")
	r.want("failed", run(queue.RunOptions{}, no), "retrying 1 no 0")
	r.want("dead", run(queue.RunOptions{Attempt: 3, LastAttempt: true}, no), "dead 3 no 0")
	r.want("done", run(queue.RunOptions{}, nil), "done 1 no 1")
	r.want("runs", seen, "[1 false failed 3 true dead 1 false done]")
	r.want("Cancel after the run", fmt.Sprint(r.q.Cancel(r.ctx, first)), "false <nil>")

	r.wantError(fake.Run(r.ctx, func(context.Context, *queue.Message) error { panic("oh") }, queue.Added{}, queue.RunOptions{}), "panic: oh")
	r.wantError(r.q.Work(r.ctx, "g", succeed), "FakeClient.Run")
	r.wantError(r.q.Work(r.ctx, "g", succeed, queue.LowerPriority("low")), "FakeClient.Run")
	r.wantError(fake.Get(r.ctx, "k").Err(), "only the calls of package queue")
}
