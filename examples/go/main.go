// Producers and workers on package queue: `go run . produce [count]`, `go run . work`. process.go
// has `invoice` and `sales`; partitions.go has `scan [count]` and `track`.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
)

func main() {
	if err := run(append(os.Args[1:], "", "")); err != nil {
		log.Fatal(err)
	}
}

func run(args []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	client := redis.NewUniversalClient(&redis.UniversalOptions{ // several addresses mean a cluster
		Addrs:    strings.Split(cmp.Or(os.Getenv("EXAMPLE_ADDR"), "127.0.0.1:6379"), ","),
		Username: os.Getenv("EXAMPLE_USER"),
		Password: os.Getenv("EXAMPLE_PASSWORD"),
	})
	defer func() { _ = client.Close() }()
	orders := queue.New(client, "orders")
	switch args[0] {
	case "produce":
		count, err := strconv.Atoi(cmp.Or(args[1], "10"))
		if err != nil {
			return err
		}
		return produce(ctx, orders, count)
	case "work":
		return orders.Work(ctx, "billing", bill, queue.Concurrency(4), queue.Keep(24*time.Hour))
	case "invoice":
		return orders.Work(ctx, "invoicing", invoice, queue.Concurrency(4), queue.Keep(24*time.Hour))
	case "sales":
		return sales(ctx, client)
	case "scan":
		count, err := strconv.Atoi(cmp.Or(args[1], "100"))
		if err != nil {
			return err
		}
		return scan(ctx, client, count)
	case "track":
		return track(ctx, client)
	}
	return errors.New("usage: go run . produce [count] | work | invoice | sales | scan [count] | track")
}

// produce adds orders, and one more that workers get in 30 seconds.
func produce(ctx context.Context, orders *queue.Queue, count int) error {
	for n := range count + 1 {
		var delay time.Duration
		if n == count {
			delay = 30 * time.Second
		}
		order := queue.Fields{"order": strconv.Itoa(n), "amount": strconv.Itoa(100 + n), "region": []string{"eu", "us", "asia"}[n%3]}
		id, err := orders.Add(ctx, order, queue.Delay(delay))
		if err != nil {
			return err
		}
		fmt.Println("added", id)
	}
	return nil
}

func bill(_ context.Context, order *queue.Message) error {
	amount, err := cents(order)
	if err != nil {
		return err
	}
	fmt.Println("billed order", order.Fields["order"], "for", amount, "cents")
	return nil
}

var amountPattern = regexp.MustCompile(`^(\d{1,9})(?:\.(\d\d?))?$`)

// cents reads an amount such as 19.90. No retry can fix a wrong one, so the error is permanent.
func cents(order *queue.Message) (int64, error) {
	if parts := amountPattern.FindStringSubmatch(order.Fields["amount"]); parts != nil {
		if n, err := strconv.ParseInt(parts[1]+(parts[2] + "00")[:2], 10, 64); err == nil && n > 0 {
			return n, nil
		}
	}
	return 0, queue.Permanent(errors.New("the amount is not a number above 0, such as 19.90"))
}
