package account

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// ourWorkers uses the package queue, under the policy of the production checklist.
type ourWorkers struct {
	*rig
	queue *queue.Queue
}

func newOurWorkers(r *rig) application {
	if r.program.isRedis {
		r.t.Skip("our workers need streamd")
	}
	ctx := r.t.Context()
	kit.Must[any](r.t)(r.client.Do(ctx, "XPOLICY", "SET", "jobs", "MATCH", "jobs", "RETRY", "yes", "KEEP", "1d").Result())
	client := redis.NewClient(&redis.Options{Addr: r.client.Options().Addr})
	r.t.Cleanup(func() { _ = client.Close() })
	return ourWorkers{r, queue.New(client, "jobs")}
}

func (w ourWorkers) add(job int, payload string) answer {
	_, err := w.queue.Add(w.t.Context(), queue.Fields{"job": strconv.Itoa(job), "payload": payload})
	switch {
	case err == nil:
		return accepted
	case queue.MayExist(err):
		return uncertain
	default:
		return refused
	}
}

func (w ourWorkers) startWorkers() {
	logger := slog.New(slog.NewTextHandler(logOnFailure(w.t, "the worker"), nil))
	handler := func(_ context.Context, m *queue.Message) error {
		w.handle(m.Fields["job"])
		return nil
	}
	inBackground(w.t, func(ctx context.Context) {
		for ctx.Err() == nil {
			err := w.queue.Work(ctx, "workers", handler, queue.Concurrency(slots), queue.Logger(logger), queue.StopTimeout(0))
			if ctx.Err() == nil {
				w.workerExits.Add(1)
				w.t.Logf("the worker has ended: %v", err)
			}
			kit.Pause(ctx, restartDelay)
		}
	})
}

func (w ourWorkers) backlog() (int, error) {
	groups, err := w.client.Do(w.t.Context(), "XINFO", "GROUPS", "jobs").Slice()
	if err != nil {
		return 0, err
	}
	for _, group := range groups {
		fields := group.(map[any]any)
		if lag, known := fields["lag"].(int64); known {
			return int(lag + fields["pending"].(int64)), nil
		}
	}
	return 0, fmt.Errorf("no lag in %v", groups)
}

func (w ourWorkers) remains() (failed map[int]bool, history int) {
	ctx := w.t.Context()
	number := kit.Must[int](w.t)
	failed = map[int]bool{}
	for _, letter := range kit.Must[[]redis.XMessage](w.t)(w.client.XRange(ctx, "{jobs}:dead", "-", "+").Result()) {
		failed[number(strconv.Atoi(fmt.Sprint(letter.Values["job"])))] = true
	}
	return failed, number(sum(w.client.XLen(ctx, "jobs")))
}

// readLoop reads with XREADGROUP, and finishes each job with XACK and XDEL.
type readLoop struct{ *rig }

func newReadLoop(r *rig) application {
	kit.Must[string](r.t)(r.client.XGroupCreateMkStream(r.t.Context(), "jobs", "workers", "0").Result())
	return readLoop{r}
}

func (l readLoop) add(job int, payload string) answer {
	return answerTo(l.client.Do(l.t.Context(), "XADD", "jobs", "*", "job", job, "payload", payload).Err())
}

func (l readLoop) startWorkers() {
	for slot := range slots {
		inBackground(l.t, func(ctx context.Context) { l.work(ctx, fmt.Sprint("worker-", slot)) })
	}
}

// work reads its own pending entries after an error, because a reply may have been lost.
func (l readLoop) work(ctx context.Context, consumer string) {
	for from := ">"; ctx.Err() == nil; {
		streams, err := l.client.XReadGroup(ctx, &redis.XReadGroupArgs{
			Group:    "workers",
			Consumer: consumer,
			Streams:  []string{"jobs", from},
			Count:    10,
			Block:    pollEvery,
		}).Result()
		if err != nil {
			from = "0"
			kit.Pause(ctx, pollEvery)
			continue
		}
		from = ">"
		for _, m := range streams[0].Messages {
			l.handle(fmt.Sprint(m.Values["job"]))
			l.retry(ctx, "XACK", "jobs", "workers", m.ID)
			l.retry(ctx, "XDEL", "jobs", m.ID)
		}
	}
}

func (l readLoop) retry(ctx context.Context, command ...any) {
	for l.client.Do(ctx, command...).Err() != nil && ctx.Err() == nil {
		kit.Pause(ctx, pollEvery)
	}
}

func (l readLoop) backlog() (int, error) { return sum(l.client.XLen(l.t.Context(), "jobs")) }

func (readLoop) remains() (failed map[int]bool, history int) { return nil, 0 }
