package queue_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/streamd/streamd/queue"
)

type Order struct {
	Cents int `json:"cents"`
}

var Bill = queue.NewJob[Order]("bill")

func bill(_ context.Context, _ *queue.Message, o Order) error {
	fmt.Println("billed", o.Cents)
	return nil
}

func Example() {
	ctx := context.Background() // a service uses signal.NotifyContext
	q := queue.New(rdb, "orders")
	if _, err := Bill.Add(ctx, q, Order{Cents: 1990}); err != nil {
		log.Fatal(err)
	}
	router := queue.Router(Bill.Handle(bill))
	if err := q.Work(ctx, "billing", router, queue.Concurrency(8), queue.UntilEmpty(), queue.Keep(time.Hour)); err != nil {
		log.Fatal(err)
	}
	// Output: billed 1990
}

// This middleware carries a W3C trace from the producer to the handler, and on to the result. With
// OpenTelemetry, pass propagation.MapCarrier(fields) to Inject and Extract.
func ExampleHandler_middleware() {
	type traceKey struct{}
	inject := func(next queue.AddFunc) queue.AddFunc {
		return func(ctx context.Context, a *queue.Addition) ([]string, error) {
			for _, fields := range a.Messages {
				fields["traceparent"], _ = ctx.Value(traceKey{}).(string)
			}
			return next(ctx, a)
		}
	}
	extract := func(next queue.Handler) queue.Handler {
		return func(ctx context.Context, m *queue.Message) error {
			return next(context.WithValue(ctx, traceKey{}, m.Fields["traceparent"]), m)
		}
	}
	ship := func(ctx context.Context, m *queue.Message) error {
		trace, _ := ctx.Value(traceKey{}).(string)
		m.SetResult("{parcels}:labels", queue.Fields{"parcel": m.ID, "traceparent": trace})
		return nil
	}

	ctx, q := context.Background(), queue.New(rdb, "parcels").WithMiddleware(inject)
	request := context.WithValue(ctx, traceKey{}, "00-5ce0e9a56015fec5aadfa328ae398115-ab54a98ceb1f0ad2-01")
	if _, err := q.Add(request, queue.Fields{"to": "Ann"}); err != nil {
		log.Fatal(err)
	}
	if err := q.Work(ctx, "shipping", ship, queue.Use(extract), queue.UntilEmpty(), queue.Keep(time.Hour)); err != nil {
		log.Fatal(err)
	}
	fmt.Println(rdb.XRange(ctx, "{parcels}:labels", "-", "+").Val()[0].Values["traceparent"])
	// Output: 00-5ce0e9a56015fec5aadfa328ae398115-ab54a98ceb1f0ad2-01
}

func ExampleMessage_Outcome() {
	report := func(next queue.Handler) queue.Handler {
		return func(ctx context.Context, m *queue.Message) error {
			err := next(ctx, m)
			fmt.Println(m.Name(), m.Attempt, m.Outcome(err))
			return err
		}
	}
	ctx, q := context.Background(), queue.New(rdb, "cards")
	if _, err := Bill.Add(ctx, q, Order{Cents: 1990}); err != nil {
		log.Fatal(err)
	}
	decline := Bill.Handle(func(context.Context, *queue.Message, Order) error { return errors.New("declined") })
	err := q.Work(ctx, "billing", queue.Router(decline), queue.Use(report), queue.Attempts(2), queue.Backoff(0), queue.UntilEmpty())
	if err != nil {
		log.Fatal(err)
	}
	// Output:
	// bill 1 failed
	// bill 2 dead
}

func ExampleMayExist() {
	q := queue.New(rdb, "checkouts").WithTimeout(30 * time.Second) // a web server takes a second or two
	type Parcel struct{ Order string }
	ship := queue.NewJob[Parcel]("ship").WithIdempotencyKey(func(p Parcel) string { return p.Order })
	switch _, err := ship.Add(context.Background(), q, Parcel{Order: "17"}); {
	case err == nil:
		fmt.Println("added")
	case queue.MayExist(err):
		fmt.Println("try again with the same key")
	default:
		fmt.Println("nothing was added")
	}
	// Output: added
}

func ExampleQueue_Status() {
	ctx, q := context.Background(), queue.New(rdb, "renewals")
	id, err := Bill.Add(ctx, q, Order{Cents: 1990}, queue.Delay(time.Hour))
	if err != nil {
		log.Fatal(err)
	}
	status, err := q.Status(ctx, id, "billing")
	fmt.Println(status.State, err)
	// Output: delayed <nil>
}

func ExampleProbe() {
	var probe queue.Probe
	fmt.Println(probe.Health().Reason)
	router := queue.Router(Bill.Handle(bill))
	err := queue.New(rdb, "idle").Work(context.Background(), "billing", router, queue.Report(&probe), queue.UntilEmpty())
	fmt.Println(probe.Health().Reason, err)
	// Output:
	// starting
	// stopped <nil>
}

func ExampleFakeClient() {
	ctx, fake := context.Background(), queue.NewFakeClient()
	if _, err := Bill.Add(ctx, queue.New(fake, "orders"), Order{Cents: 1990}, queue.Delay(time.Hour)); err != nil {
		log.Fatal(err)
	}
	added := fake.Added("orders")[0]
	fmt.Println(added.Fields, added.Delay)
	if err := fake.Run(ctx, queue.Router(Bill.Handle(bill)), added, queue.RunOptions{}); err != nil {
		log.Fatal(err)
	}
	// Output:
	// map[data:{"cents":1990} job:bill] 1h0m0s
	// billed 1990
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
