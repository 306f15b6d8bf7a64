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

// change is what one middleware does with a batch.
type change func([]queue.Fields)

func (c change) middleware(next queue.AddFunc) queue.AddFunc {
	return func(ctx context.Context, a *queue.Addition) ([]string, error) {
		c(a.Messages)
		return next(ctx, a)
	}
}

var debounced = queue.NewJob[string]("j").WithDebounce(itself, time.Hour)

// addedKeys adds the jobs a, b and c through middleware, and returns their keys as they were sent.
func addedKeys(t *testing.T, job queue.Job[string], middleware ...queue.AddMiddleware) (keys string) {
	t.Helper()
	fake := queue.NewFakeClient()
	defer func() { _ = fake.Close() }()
	if _, err := job.AddMany(t.Context(), queue.New(fake, "s").WithMiddleware(middleware...), []string{"a", "b", "c"}); err != nil {
		t.Error(err)
	}
	for _, added := range fake.Added() {
		keys += strings.TrimPrefix(added.Unique, "job:1:j:")
	}
	return keys
}

func reverse(messages []queue.Fields) { slices.Reverse(messages) }

func clone(messages []queue.Fields) {
	for i := range messages {
		messages[i] = maps.Clone(messages[i])
	}
}

func seal(messages []queue.Fields) {
	for _, fields := range messages {
		fields["data"] = "sealed " + fields["data"]
	}
}

// inOne returns a middleware that makes all these changes.
func inOne(changes ...change) change {
	return func(messages []queue.Fields) {
		for _, c := range changes {
			c(messages)
		}
	}
}

// builtFrom copies each message from the one at another place, and gives it its own payload, sealed.
func builtFrom(places ...int) change {
	return func(messages []queue.Fields) {
		before := slices.Clone(messages)
		for i, from := range places {
			messages[i] = maps.Clone(before[from])
			messages[i]["data"] = "sealed " + before[i]["data"]
		}
	}
}

// recycle moves each message into the map of another, as a pool of maps can.
func recycle(messages []queue.Fields) {
	contents := slices.Clone(messages)
	clone(contents)
	reverse(messages)
	for i, fields := range contents {
		maps.Copy(messages[i], fields)
	}
}

// swapPayloads translates each payload into one that another job of the batch has.
func swapPayloads(messages []queue.Fields) {
	messages[0]["data"], messages[2]["data"] = messages[2]["data"], messages[0]["data"]
}

// A batch that 0.8.0 or other middleware has added in part must get the same keys again.
func TestKeysThatRefuseStayInTheirPlaces(t *testing.T) {
	for _, job := range []queue.Job[string]{
		queue.NewJob[string]("j").WithUnique(itself),
		debounced.WithIdempotencyKey(itself),
	} {
		if got := addedKeys(t, job, change(reverse).middleware); got != "abc" {
			t.Error(got)
		}
	}
}

func TestKeysFollowTheirMessages(t *testing.T) {
	for name, c := range map[string]struct {
		change change
		want   string
	}{
		"reordered":               {reverse, "cba"},
		"copies":                  {clone, "abc"},
		"payloads swapped":        {swapPayloads, "abc"},
		"swapped in copies":       {inOne(clone, swapPayloads), "abc"},
		"one message twice":       {func(messages []queue.Fields) { messages[1] = messages[0] }, "abc"},
		"rebuilt in order":        {inOne(clone, seal), "abc"},
		"rebuilt from one":        {builtFrom(0, 0, 0), "abc"},
		"rebuilt from the last":   {builtFrom(0, 0, 1), "abc"},
		"rebuilt from neighbours": {builtFrom(2, 0, 1), "abc"},
		"recycled":                {recycle, "abc"},
		"recycled and sealed":     {inOne(recycle, seal), "abc"},
	} {
		if got := addedKeys(t, debounced, c.change.middleware); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// A repetition finds the batch as the first attempt has left it. With other keys it would lose a job.
func TestKeysOfARepeatedBatch(t *testing.T) {
	descending := func(messages []queue.Fields) {
		slices.SortFunc(messages, func(a, b queue.Fields) int { return strings.Compare(b["data"], a["data"]) })
	}
	twice := func(next queue.AddFunc) queue.AddFunc {
		return func(ctx context.Context, a *queue.Addition) ([]string, error) {
			if ids, err := next(ctx, &queue.Addition{Stream: "first", Messages: a.Messages}); err != nil {
				return ids, err
			}
			clone(a.Messages)
			return next(ctx, a)
		}
	}
	for _, sealing := range []change{seal, inOne(clone, seal)} {
		if got := addedKeys(t, debounced, twice, change(descending).middleware, sealing.middleware); len(got) != 6 || got[:3] != got[3:] {
			t.Error(got)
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
