package queue_test

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
)

func itself(key string) string { return key }

type textJob = queue.Job[string]

func (r *rig) addJob(job textJob, payload string, options ...queue.AddOption) string {
	r.Helper()
	id, err := job.Add(r.ctx, r.q, payload, options...)
	r.want("error", err, "<nil>")
	return id
}

func TestKeysCountWithinTheirJob(t *testing.T) {
	for name, keyed := range map[string]func(textJob) textJob{
		"idempotency": func(j textJob) textJob { return j.WithIdempotencyKey(itself) },
		"unique":      func(j textJob) textJob { return j.WithUnique(itself) },
		"debounce":    func(j textJob) textJob { return j.WithDebounce(itself, time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, losingReplies("xadd"))
			r.run("XGROUP CREATE s g 0 MKSTREAM")
			plain := queue.NewJob[string]("a")
			a, ab := keyed(plain), keyed(queue.NewJob[string]("a:b"))
			for range 2 {
				r.addJob(a, "c")
				r.addJob(a, "b:c")
				r.addJob(ab, "c")
				r.addJob(plain, "c")
			}
			direct := queue.New(r.admin, "s")
			_, err := a.AddMany(r.ctx, direct, []string{"c", "d", "e", "d"})
			r.want("error", err, "<nil>")
			_, err = a.AddMany(r.ctx, direct, []string{"f", ""})
			r.wantError(err, `job "a": the key of a payload is empty`)
			r.want("jobs", r.do("XLEN", "s").(int64)+int64(len(r.do("XDELAYED", "s").([]any))), "7")
		})
	}
}

func TestOptionsOfACallWinOverKeys(t *testing.T) {
	r := newRig(t, redis.Options{})
	greet := queue.NewJob[string]("grüße").WithIdempotencyKey(itself)
	id := r.addJob(greet, "7")
	r.want("the spelled key", r.addJob(greet, "", queue.IdempotencyKey("job:7:grüße:7")), id)

	index := queue.NewJob[string]("index").WithDebounce(itself, time.Hour)
	r.addJob(index, "7", queue.Unique("now"))
	r.want("jobs without a delay", r.do("XLEN", "s"), "2")
	_, err := index.Add(r.ctx, r.q, "7", queue.Delay(time.Second))
	r.wantError(err, "neither Unique nor Delay")
}

func TestBadDefinitionsPanic(t *testing.T) {
	j := queue.NewJob[string]("a")
	for i, define := range []func() textJob{
		func() textJob { return j.WithIdempotencyKey(nil) },
		func() textJob { return j.WithDebounce(itself, 0) },
		func() textJob { return j.WithUnique(itself).WithDebounce(itself, time.Second) },
		func() textJob { return j.WithAttempts(0) },
		func() textJob { return j.WithBackoff() },
		func() textJob { return j.WithTimeout(0) },
	} {
		func() {
			defer func() { _ = recover() }()
			define()
			t.Errorf("definition %d is accepted", i)
		}()
	}
}
