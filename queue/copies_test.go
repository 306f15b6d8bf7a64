package queue_test

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
)

// addChanged adds the jobs a, b and c through middleware, and returns their keys as they were sent.
func addChanged(ctx context.Context, changes ...func([]queue.Fields)) (keys string, err error) {
	fake := queue.NewFakeClient()
	defer func() { _ = fake.Close() }()
	q := queue.New(fake, "s").WithMiddleware(func(next queue.AddFunc) queue.AddFunc {
		return func(ctx context.Context, a *queue.Addition) ([]string, error) {
			messages := slices.Clone(a.Messages)
			for _, change := range changes {
				change(messages)
			}
			return next(ctx, &queue.Addition{Stream: a.Stream, Messages: messages})
		}
	})
	_, err = queue.NewJob[string]("j").WithDebounce(itself, time.Hour).AddMany(ctx, q, []string{"a", "b", "c"})
	for _, added := range fake.Added() {
		keys += strings.TrimPrefix(added.Unique, "job:1:j:")
	}
	return keys, err
}

func TestKeysFollowTheirMessages(t *testing.T) {
	type changes = []func([]queue.Fields)
	reverse := slices.Reverse[[]queue.Fields]
	clone := func(messages []queue.Fields) {
		for i := range messages {
			messages[i] = maps.Clone(messages[i])
		}
	}
	seal := func(name string) func([]queue.Fields) {
		return func(messages []queue.Fields) {
			for _, fields := range messages {
				fields[name] = "sealed"
			}
		}
	}
	fromFirst := func(messages []queue.Fields) {
		for i := range messages {
			messages[i] = queue.Fields{"job": messages[0]["job"], "data": "sealed"}
		}
	}
	replaceFirst := func(messages []queue.Fields) { messages[0] = queue.Fields{"new": "yes"} }
	for name, c := range map[string]struct {
		changes changes
		want    string
	}{
		"changed in place":      {changes{seal("job"), seal("data"), reverse}, "cba"},
		"copies with new data":  {changes{clone, seal("data"), reverse}, "cba"},
		"copies with new names": {changes{clone, seal("job"), reverse}, "cba"},
		"rebuilt in order":      {changes{clone, seal("job"), seal("data")}, "abc"},
		"rebuilt from one":      {changes{fromFirst}, "abc"},
		"rebuilt and moved":     {changes{reverse, replaceFirst}, ""},
	} {
		got, err := addChanged(t.Context(), c.changes...)
		if got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, c.want)
		}
	}
}

func copying(next queue.Handler) queue.Handler {
	return func(ctx context.Context, m *queue.Message) error { return next(ctx, new(*m)) }
}

func TestCopyOfAMessageHasItsLimits(t *testing.T) {
	r := newRig(t, redis.Options{})
	job := queue.NewJob[string]("j").WithAttempts(1)
	handler := copying(queue.Router(job.Handle(func(context.Context, *queue.Message, string) error { return errBounced })))
	r.addJob(job, "bad")
	r.workOff(handler, queue.Backoff(0))
	r.want("failures", r.logged("message failed"), "1")

	fake := queue.NewFakeClient()
	r.q = queue.New(fake, "s")
	id := r.addJob(job, "bad")
	_ = fake.Run(r.ctx, handler, fake.Added()[0], queue.RunOptions{})
	status, err := r.q.Status(r.ctx, id, "g")
	r.want("the fake", []any{status.State, err}, "[dead <nil>]")
}

// Middleware may copy a message back to keep its result, or drop the copy of a dry run.
func TestCopyOfAMessageHasItsOwnResult(t *testing.T) {
	r := newRig(t, redis.Options{})
	r.addJob(queue.NewJob[string]("j"), "")
	r.workOff(func(_ context.Context, m *queue.Message) error {
		kept := *m
		kept.SetResult("results", m.Fields)
		*m = kept
		dry := *m
		dry.SetResult("dry", m.Fields)
		return nil
	})
	r.want("results", []any{r.do("XLEN", "results"), r.do("XLEN", "dry")}, "[1 0]")
}

func TestWarningOfAWrappedRouter(t *testing.T) {
	r := newRig(t, redis.Options{})
	export := queue.NewJob[string]("export").WithTimeout(2 * time.Hour)
	router := queue.Router(export.Handle(func(context.Context, *queue.Message, string) error { return nil }))
	warnings := func(handler queue.Handler, options ...queue.WorkOption) int {
		r.addJob(export, "")
		r.addJob(export, "")
		r.workOff(handler, options...)
		return r.logged("Use(tx)")
	}
	r.want("with Use", warnings(router, queue.Timeout(time.Hour), queue.Use(copying)), "0")
	r.want("without a timeout", warnings(copying(router)), "0")
	r.want("with enough time", warnings(copying(router), queue.Timeout(3*time.Hour)), "0")
	r.want("with too little", warnings(copying(router), queue.Timeout(time.Hour)), "1")
}
