// Package gotest shows how a Go test starts its own server, and runs a worker on it.
package gotest

import (
	"context"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
	"github.com/streamd/streamd/server/servertest"
)

func TestBilling(t *testing.T) {
	client := redis.NewClient(&redis.Options{Addr: servertest.Start(t)})
	defer func() { _ = client.Close() }()
	orders := queue.New(client, "orders")
	if _, err := orders.Add(t.Context(), queue.Fields{"amount": "19.90"}); err != nil {
		t.Fatal(err)
	}
	var billed string
	err := orders.Work(t.Context(), "billing", func(_ context.Context, m *queue.Message) error {
		billed += m.Fields["amount"]
		return nil
	}, queue.UntilEmpty(), queue.Keep(0))
	if err != nil || billed != "19.90" {
		t.Errorf("billed %q, error %v", billed, err)
	}
}
