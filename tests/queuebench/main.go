// This program compares workers with 50 slots and an empty handler: package queue and a hand-written
// batch loop on streamd, and asynq on Redis. Package queue also decodes JSON, without and with a
// name and one middleware. Each works off a backlog on a new server with appendfsync everysec. The
// exit code is 1 if package queue misses a bar.
//
//	go run -C tests/queuebench . PATH-OF-STREAMD PATH-OF-REDIS-SERVER
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/bench"
	"github.com/streamd/streamd/queue"
)

// A round takes a second, and rounds differ by a quarter on a shared machine.
const slots, rounds = 50, 21

// namedBar is the share of its rate that a worker must keep with a name and one middleware.
const namedBar = 0.85

var payload = strings.Repeat("x", 100)

type contender struct {
	name     string
	server   string
	messages int
	bar      float64 // for the rate of package queue divided by this one's; 0: none
	fill     func(ctx context.Context, c *redis.Client, n int) error
	work     func(ctx context.Context, c *redis.Client, handle func()) error
	rates    []float64
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: queuebench PATH-OF-STREAMD PATH-OF-REDIS-SERVER")
	}
	all := []*contender{
		{name: "package queue", server: os.Args[1], messages: 150_000, fill: fillStream, work: workQueue},
		{name: "queue, JSON", server: os.Args[1], messages: 150_000, fill: fillJobs, work: workTyped},
		{name: "queue, named", server: os.Args[1], messages: 150_000, fill: fillJobs, work: workJobs},
		{name: "batch loop", server: os.Args[1], messages: 150_000, fill: fillStream, work: workLoop},
		{name: "asynq on Redis", server: os.Args[2], messages: 6000, bar: 3, fill: fillAsynq, work: workAsynq},
	}
	for range rounds {
		for _, x := range all {
			if err := x.measure(); err != nil {
				log.Fatalf("%s: %v", x.name, err)
			}
		}
	}
	missed := false
	for _, x := range all {
		fmt.Printf("%-15s %7.0f messages/s (%.0f to %.0f)", x.name, median(x.rates), slices.Min(x.rates), slices.Max(x.rates))
		ratio := all[0].against(x)
		if x != all[0] {
			fmt.Printf("; queue reaches %.2f times this", ratio)
		}
		if x.bar > 0 {
			fmt.Printf(", the target is %v", x.bar)
			missed = missed || ratio < x.bar
		}
		fmt.Println()
	}
	named := all[2].against(all[1])
	fmt.Printf("a name and one middleware keep %.2f of the rate with JSON, the target is %v\n", named, namedBar)
	if missed || named < namedBar {
		os.Exit(1)
	}
}

// against divides the rates of the same round, because the machine's speed drifts.
func (x *contender) against(other *contender) float64 {
	ratios := make([]float64, rounds)
	for i := range ratios {
		ratios[i] = x.rates[i] / other.rates[i]
	}
	return median(ratios)
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// measure takes the time from the first call of the handler to the last.
func (x *contender) measure() error {
	program, err := bench.Identify(context.Background(), x.server)
	if err != nil {
		return err
	}
	host, err := bench.NewHost("")
	if err != nil {
		return err
	}
	defer func() { _ = host.Close() }()
	server, err := host.Start(context.Background(), bench.Launch{Program: program, Durability: bench.EverySec})
	if err != nil {
		return err
	}
	defer server.Stop()
	c := redis.NewClient(&redis.Options{Addr: server.Addr})
	defer func() { _ = c.Close() }()
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	if err := x.fill(ctx, c, x.messages); err != nil {
		return err
	}
	var handled atomic.Int64
	var first, last time.Time
	err = x.work(ctx, c, func() {
		switch int(handled.Add(1)) {
		case 1:
			first = time.Now()
		case x.messages:
			last = time.Now()
			stop()
		}
	})
	if int(handled.Load()) != x.messages {
		return errors.Join(err, fmt.Errorf("handled %d of %d messages", handled.Load(), x.messages))
	}
	x.rates = append(x.rates, float64(x.messages)/last.Sub(first).Seconds())
	return err
}

func fillStream(ctx context.Context, c *redis.Client, n int) error {
	pipe := c.Pipeline()
	pipe.Do(ctx, "XGROUP", "CREATE", "jobs", "g", 0, "MKSTREAM", "RETRY", "yes")
	for range n / 1000 {
		for range 1000 {
			pipe.Do(ctx, "XADD", "jobs", "*", "payload", payload)
		}
		if _, err := pipe.Exec(ctx); err != nil {
			return err
		}
	}
	return nil
}

type order struct {
	Cents int `json:"cents"`
}

var bill = queue.NewJob[order]("bill")

func fillJobs(ctx context.Context, c *redis.Client, n int) error {
	if err := c.Do(ctx, "XGROUP", "CREATE", "jobs", "g", 0, "MKSTREAM", "RETRY", "yes").Err(); err != nil {
		return err
	}
	_, err := bill.AddMany(ctx, queue.New(c, "jobs"), slices.Repeat([]order{{Cents: 1990}}, n))
	return err
}

// workTyped decodes the messages of workJobs, without a router or middleware.
func workTyped(ctx context.Context, c *redis.Client, handle func()) error {
	return queue.New(c, "jobs").Work(ctx, "g", queue.Typed(func(context.Context, *queue.Message, order) error {
		handle()
		return nil
	}), queue.Concurrency(slots), queue.Logger(slog.New(slog.DiscardHandler)))
}

// workJobs routes each message by its name and decodes it. A middleware asks for the outcome.
func workJobs(ctx context.Context, c *redis.Client, handle func()) error {
	counting := func(next queue.Handler) queue.Handler {
		return func(ctx context.Context, m *queue.Message) error {
			err := next(ctx, m)
			if m.Outcome(err) == queue.Done {
				handle()
			}
			return err
		}
	}
	router := queue.Router(bill.Handle(func(context.Context, *queue.Message, order) error { return nil }))
	return queue.New(c, "jobs").Work(ctx, "g", router,
		queue.Use(counting), queue.Concurrency(slots), queue.Logger(slog.New(slog.DiscardHandler)))
}

func workQueue(ctx context.Context, c *redis.Client, handle func()) error {
	return queue.New(c, "jobs").Work(ctx, "g", func(context.Context, *queue.Message) error {
		handle()
		return nil
	}, queue.Concurrency(slots), queue.Logger(slog.New(slog.DiscardHandler)))
}

// workLoop reads a batch, handles its messages at once, and acknowledges them in one command. It
// has neither receipts nor heartbeats.
func workLoop(ctx context.Context, c *redis.Client, handle func()) error {
	for ctx.Err() == nil {
		read, err := c.XReadGroup(ctx, &redis.XReadGroupArgs{
			Group:    "g",
			Consumer: "c",
			Streams:  []string{"jobs", ">"},
			Count:    slots,
		}).Result()
		if err != nil {
			return err
		}
		var handlers sync.WaitGroup
		ids := make([]string, 0, slots)
		for _, m := range read[0].Messages {
			handlers.Go(handle)
			ids = append(ids, m.ID)
		}
		handlers.Wait()
		if err := c.XAck(context.Background(), "jobs", "g", ids...).Err(); err != nil {
			return err
		}
	}
	return nil
}

func fillAsynq(ctx context.Context, c *redis.Client, n int) error {
	client := asynq.NewClientFromRedisClient(c)
	for range n {
		if _, err := client.EnqueueContext(ctx, asynq.NewTask("job", []byte(payload))); err != nil {
			return err
		}
	}
	return nil
}

func workAsynq(ctx context.Context, c *redis.Client, handle func()) error {
	server := asynq.NewServerFromRedisClient(c, asynq.Config{
		Concurrency:       slots,
		LogLevel:          asynq.WarnLevel,
		TaskCheckInterval: 5 * time.Millisecond,
	})
	err := server.Start(asynq.HandlerFunc(func(context.Context, *asynq.Task) error {
		handle()
		return nil
	}))
	if err == nil {
		<-ctx.Done()
		server.Shutdown()
	}
	return err
}
