package queue_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
)

func (r *rig) wantPanic(text string, f func()) {
	r.Helper()
	defer func() { r.wantError(fmt.Errorf("%v", recover()), text) }()
	f()
}

func (r *rig) deadErrors() (texts []any) {
	for _, letter := range r.admin.XRange(r.ctx, "{s}:dead", "-", "+").Val() {
		texts = append(texts, letter.Values["dlq-error"])
	}
	return texts
}

func TestJobs(t *testing.T) {
	r := newRig(t, redis.Options{})
	ping := queue.NewJob[string]("ping")
	_, one := Bill.Add(r.ctx, r.q, Order{1})
	_, many := Bill.AddMany(r.ctx, r.q, []Order{{2}, {3}})
	_, other := ping.Add(r.ctx, r.q, "<ü>")
	_, scheduled := Bill.Schedule(r.ctx, r.q, "n", queue.Every(10*time.Millisecond), Order{4})
	r.want("errors", errors.Join(one, many, other, scheduled), "<nil>")
	r.until("a run of the schedule", func() bool { return r.do("XLEN", "s").(int64) > 4 })
	r.run("XSCHEDULE DEL s n")
	r.want("fields", r.admin.XRange(r.ctx, "s", "-", "+").Val()[0].Values, `map[data:{"cents":1} job:bill]`)
	r.run(`XADD s * job bill data "; XADD s * job new data 1; XADD s * data 1`)
	var seen []any
	r.workOff(queue.Router(
		Bill.Handle(func(_ context.Context, _ *queue.Message, o Order) error { seen = append(seen, o.Cents); return nil }),
		ping.Handle(func(_ context.Context, m *queue.Message, s string) error { seen = append(seen, m.Name()+s); return nil }),
	), queue.Attempts(2), queue.Backoff(0))
	r.want("seen", seen[:5], "[1 2 3 ping<ü> 4]")
	letters := fmt.Sprint(r.deadErrors())
	for _, text := range []string{"not the expected JSON", `no handler for the job "new"`, "the message has no field job"} {
		r.want(text, strings.Count(letters, text), "1")
	}
	r.want("failures, deaths", []int{r.logged("WARN msg=\"message failed"), r.logged("ERROR msg=\"message is dead")}, "[5 3]")
	r.want("records with a name", []int{r.logged("job=bill"), r.logged("job=new")}, "[2 3]")
}

func TestWrongJobs(t *testing.T) {
	r := newRig(t, redis.Options{})
	route := Bill.Handle(func(context.Context, *queue.Message, Order) error { return nil })
	r.wantPanic("is empty", func() { queue.NewJob[int]("") })
	r.wantPanic("is nil", func() { Bill.Handle(nil) })
	r.wantPanic("at least one route", func() { queue.Router() })
	r.wantPanic("has no name", func() { queue.Router(queue.Route{}) })
	r.wantPanic(`"bill" has two routes`, func() { queue.Router(route, route) })

	type hidden struct{ cents int }
	_, err := queue.NewJob[*hidden]("j").Add(r.ctx, r.q, &hidden{cents: 1})
	r.wantError(err, "no exported field")
	_, err = queue.NewJob[struct{ Body io.Reader }]("j").Add(r.ctx, r.q, struct{ Body io.Reader }{strings.NewReader("a")})
	r.wantError(err, "could not read the payload")
	_, err = queue.NewJob[float64]("j").AddMany(r.ctx, r.q, []float64{1, math.NaN()})
	r.wantError(err, "index 1")
	_, err = queue.Job[int]{}.Schedule(r.ctx, r.q, "n", queue.Every(time.Hour), 1)
	r.wantError(err, "NewJob")
	r.want("keys", r.do("DBSIZE"), "0")
	r.want("no payload", fmt.Sprint(queue.NewJob[struct{}]("j").Encode(struct{}{})), "map[data:{} job:j] <nil>")
}

// watching returns middleware that records each run and its outcome.
func watching(seen *[]string) queue.Middleware {
	return func(next queue.Handler) queue.Handler {
		return func(ctx context.Context, m *queue.Message) error {
			err := next(ctx, m)
			*seen = append(*seen, fmt.Sprint(m.Attempt, " ", m.LastAttempt, " ", m.Outcome(err)))
			return err
		}
	}
}

func TestMiddlewareSeesOutcomes(t *testing.T) {
	no := errors.New("no")
	for name, c := range map[string]struct {
		runs []error // io.EOF: a panic
		want string
		dead int
	}{
		"success":   {[]error{nil}, "[1 false done]", 0},
		"retry":     {[]error{io.EOF, nil}, "[1 false failed 2 true done]", 0},
		"exhausted": {[]error{no, io.EOF}, "[1 false failed 2 true dead]", 1},
		"permanent": {[]error{errors.Join(no, queue.Permanent(no))}, "[1 false dead]", 1},
		"later":     {[]error{no, queue.Later(0), nil}, "[1 false failed 2 true postponed 2 true done]", 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, redis.Options{})
			r.add("a")
			var seen []string
			r.workOff(func(context.Context, *queue.Message) error {
				if errors.Is(c.runs[len(seen)], io.EOF) {
					panic("oh")
				}
				return c.runs[len(seen)]
			}, queue.Use(watching(&seen)), queue.Attempts(2), queue.Backoff(0))
			r.want("runs", seen, c.want)
			r.want("letters, records", []int{len(r.deadErrors()), r.logged("message is dead")}, fmt.Sprint([]int{c.dead, c.dead}))
		})
	}
}

func TestOutcomeAtAStop(t *testing.T) {
	r := newRig(t, redis.Options{})
	r.add("a")
	var seen []string
	running := make(chan bool)
	stop, ended := r.start(func(ctx context.Context, _ *queue.Message) error {
		close(running)
		<-ctx.Done()
		return queue.Permanent(ctx.Err())
	}, queue.Use(watching(&seen)), queue.Attempts(1), queue.StopTimeout(0))
	<-running
	stop()
	r.want("Work", <-ended, "<nil>")
	r.want("runs, records, left", []any{seen, r.logged("message is dead"), r.rest()}, "[[1 true postponed] 0 [a1]]")
}

func TestMiddlewareOfAWorker(t *testing.T) {
	r := newRig(t, redis.Options{})
	r.add("a")
	naming := func(name string) queue.Middleware {
		return func(next queue.Handler) queue.Handler {
			return func(ctx context.Context, m *queue.Message) error {
				return queue.Permanent(fmt.Errorf("%s: %w", name, next(ctx, m)))
			}
		}
	}
	panicking := func(queue.Handler) queue.Handler {
		return func(context.Context, *queue.Message) error { panic("oh") }
	}
	r.workOff(succeed, queue.Use(naming("a"), naming("b")), queue.Use(naming("c"), panicking))
	r.wantError(fmt.Errorf("%v", r.deadErrors()), "[a: b: c: panic: oh\n")
	r.wantError(r.q.Work(r.ctx, "g", succeed, queue.Use(nil)), "index 0 is nil")
	r.wantError(r.q.Work(r.ctx, "g", succeed, queue.Use(func(queue.Handler) queue.Handler { return nil })), "no handler")
}

func TestMiddlewareOfAQueue(t *testing.T) {
	r := newRig(t, redis.Options{})
	var seen []string
	appending := func(name string) queue.AddMiddleware {
		return func(next queue.AddFunc) queue.AddFunc {
			return func(ctx context.Context, a *queue.Addition) ([]string, error) {
				for _, fields := range a.Messages {
					fields["via"] += name
				}
				ids, err := next(ctx, a)
				seen = append(seen, fmt.Sprint(name, a.Stream, len(ids)))
				return ids, err
			}
		}
	}
	q := r.q.WithMiddleware(appending("a")).WithTimeout(time.Minute).WithMiddleware(appending("b"))
	fields := queue.Fields{"x": "y"}
	_, one := q.Add(r.ctx, fields)
	_, many := Bill.AddMany(r.ctx, q, []Order{{1}, {2}})
	_, scheduled := q.Schedule(r.ctx, "n", queue.Cron("@yearly", ""), fields)
	_, plain := r.q.Add(r.ctx, fields)
	r.want("errors, calls, fields", []any{errors.Join(one, many, scheduled, plain), seen, fields}, "[<nil> [bs1 as1 bs2 as2] map[x:y]]")
	var via []any
	for _, m := range r.admin.XRange(r.ctx, "s", "-", "+").Val() {
		via = append(via, m.Values["via"])
	}
	r.want("attached", via, "[ab ab ab <nil>]")
}

func TestWrongMiddlewareOfAQueue(t *testing.T) {
	r := newRig(t, redis.Options{})
	for want, f := range map[string]func(queue.AddFunc, *queue.Addition) ([]string, error){
		"false refused": func(queue.AddFunc, *queue.Addition) ([]string, error) { return nil, errors.New("refused") },
		"false add to s: middleware returned 0 ids instead of 1": func(queue.AddFunc, *queue.Addition) ([]string, error) {
			return nil, nil
		},
		"false add to s: middleware must keep the number of messages, and a field in each": func(
			next queue.AddFunc, a *queue.Addition,
		) ([]string, error) {
			clear(a.Messages[0])
			return next(r.ctx, a)
		},
		"true late; the job may have been added": func(next queue.AddFunc, a *queue.Addition) ([]string, error) {
			ids, _ := next(r.ctx, a)
			return ids, errors.New("late")
		},
	} {
		_, err := r.q.WithMiddleware(func(next queue.AddFunc) queue.AddFunc {
			return func(_ context.Context, a *queue.Addition) ([]string, error) { return f(next, a) }
		}).Add(r.ctx, queue.Fields{"a": "b"})
		r.want("Add", fmt.Sprint(queue.MayExist(err), " ", err), want)
	}
	_, err := r.q.WithMiddleware(nil).Add(r.ctx, queue.Fields{"a": "b"})
	r.wantError(err, "index 0 is nil")
}
