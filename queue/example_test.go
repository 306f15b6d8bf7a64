package queue_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/streamd/streamd/queue"
)

func Example() {
	ctx := context.Background() // a service uses signal.NotifyContext
	q := queue.New(rdb, "orders")
	if _, err := q.Add(ctx, queue.Fields{"amount": "19.90"}); err != nil {
		log.Fatal(err)
	}
	bill := func(ctx context.Context, m *queue.Message) error {
		fmt.Println("billing", m.Fields["amount"])
		return nil
	}
	if err := q.Work(ctx, "billing", bill, queue.Concurrency(8), queue.UntilEmpty(), queue.Keep(time.Hour)); err != nil {
		log.Fatal(err)
	}
	// Output: billing 19.90
}

// This middleware carries a W3C trace from the producer to the handler, and on to the result. With
// OpenTelemetry, pass propagation.MapCarrier(fields) to Inject and Extract.
func ExampleHandler_middleware() {
	type traceKey struct{}
	traced := func(next queue.Handler) queue.Handler {
		return func(ctx context.Context, m *queue.Message) error {
			return next(context.WithValue(ctx, traceKey{}, m.Fields["traceparent"]), m)
		}
	}
	ship := func(ctx context.Context, m *queue.Message) error {
		trace, _ := ctx.Value(traceKey{}).(string)
		m.SetResult("{parcels}:labels", queue.Fields{"parcel": m.ID, "traceparent": trace})
		return nil
	}

	ctx, q := context.Background(), queue.New(rdb, "parcels")
	parcel := queue.Fields{"to": "Ann", "traceparent": "00-5ce0e9a56015fec5aadfa328ae398115-ab54a98ceb1f0ad2-01"}
	if _, err := q.Add(ctx, parcel); err != nil {
		log.Fatal(err)
	}
	if err := q.Work(ctx, "shipping", traced(ship), queue.UntilEmpty(), queue.Keep(time.Hour)); err != nil {
		log.Fatal(err)
	}
	fmt.Println(rdb.XRange(ctx, "{parcels}:labels", "-", "+").Val()[0].Values["traceparent"])
	// Output: 00-5ce0e9a56015fec5aadfa328ae398115-ab54a98ceb1f0ad2-01
}

func ExamplePermanent() {
	ctx, q := context.Background(), queue.New(rdb, "mail")
	if _, err := q.Add(ctx, queue.Fields{"to": "nobody"}); err != nil {
		log.Fatal(err)
	}
	send := func(context.Context, *queue.Message) error {
		return queue.Permanent(errors.New("the address has no @"))
	}
	if err := q.Work(ctx, "senders", send, queue.UntilEmpty(), queue.Keep(time.Hour)); err != nil {
		log.Fatal(err)
	}
	fmt.Println(rdb.XRange(ctx, "{mail}:dead", "-", "+").Val()[0].Values["dlq-error"])
	// Output: the address has no @
}

func ExampleQueue_Add() {
	ids := map[string]bool{}
	for range 3 {
		id, err := queue.New(rdb, "reminders").Add(context.Background(), queue.Fields{"order": "17"},
			queue.Delay(time.Hour), queue.IdempotencyKey("order-17"))
		if err != nil {
			log.Fatal(err)
		}
		ids[id] = true
	}
	fmt.Println(len(ids), "message")
	// Output: 1 message
}
