// This program is a worker that sends the same commands as github.com/robinjoseph08/redisqueue/v2,
// through the same client. It does not use redisqueue itself, because not every module proxy has
// it.
package main

import (
	"context"
	"errors"
	"log"
	"time"

	"github.com/go-redis/redis/v8"

	"workers/worker"
)

const (
	group    = "redisqueue"
	consumer = "host"
	buffer   = 100
)

type queue struct {
	client *redis.Client
	stream string
	idle   time.Duration
	jobs   chan redis.XMessage
}

func main() {
	worker.Main(func(addr string) worker.Queue {
		return &queue{client: redis.NewClient(&redis.Options{Addr: addr}), jobs: make(chan redis.XMessage, buffer)}
	})
}

func (q *queue) Publish(ctx context.Context, stream string, texts []string) error {
	for _, text := range texts {
		args := &redis.XAddArgs{Stream: stream, MaxLen: 1000, Approx: true, Values: map[string]any{"text": text}}
		if err := q.client.XAdd(ctx, args).Err(); err != nil {
			return err
		}
	}
	return q.client.Close()
}

func (q *queue) Work(ctx context.Context, stream string, idle time.Duration, do func(text string) error) error {
	q.stream, q.idle = stream, idle
	if idle == 0 {
		q.idle = time.Minute
	}
	err := q.client.XGroupCreateMkStream(ctx, stream, group, "0").Err()
	if err != nil && err.Error() != "BUSYGROUP Consumer Group name already exists" {
		return err
	}
	go q.reclaim(ctx)
	go q.poll(ctx)
	for job := range q.jobs {
		text, _ := job.Values["text"].(string)
		err := do(text)
		if err == nil {
			err = q.client.XAck(ctx, stream, group, job.ID).Err()
		}
		if err != nil {
			log.Print(err)
		}
	}
	return nil
}

func (q *queue) poll(ctx context.Context) {
	for {
		read, err := q.client.XReadGroup(ctx, &redis.XReadGroupArgs{
			Group: group, Consumer: consumer, Streams: []string{q.stream, ">"}, Count: int64(buffer - len(q.jobs)), Block: 5 * time.Second,
		}).Result()
		if err != nil && !errors.Is(err, redis.Nil) {
			log.Print(err)
		}
		for _, s := range read {
			q.enqueue(s.Messages)
		}
	}
}

func (q *queue) enqueue(jobs []redis.XMessage) {
	for _, job := range jobs {
		q.jobs <- job
	}
}

// reclaim takes over entries that have been pending for too long, one by one.
func (q *queue) reclaim(ctx context.Context) {
	for range time.Tick(min(q.idle, time.Second)) {
		pending, err := q.client.XPendingExt(ctx, &redis.XPendingExtArgs{
			Stream: q.stream, Group: group, Start: "-", End: "+", Count: int64(buffer - len(q.jobs)),
		}).Result()
		if err != nil {
			log.Print(err)
		}
		for _, p := range pending {
			if p.Idle < q.idle {
				continue
			}
			claimed, err := q.client.XClaim(ctx, &redis.XClaimArgs{
				Stream: q.stream, Group: group, Consumer: consumer, MinIdle: q.idle, Messages: []string{p.ID},
			}).Result()
			if err != nil {
				log.Print(err)
			}
			q.enqueue(claimed)
		}
	}
}
