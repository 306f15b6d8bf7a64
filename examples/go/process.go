package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
)

// invoice writes one invoice for each order, even if the program is killed at any line.
func invoice(_ context.Context, order *queue.Message) error {
	net, err := cents(order)
	if err != nil {
		return err
	}
	gross := (net*119 + 50) / 100
	// The server adds the invoice and acknowledges the order, or does neither.
	order.SetResult("{orders}:invoices", queue.Fields{"order": order.ID, "gross": fmt.Sprintf("%d.%02d", gross/100, gross%100)})
	fmt.Println("invoicing", order.ID)
	return nil
}

// sales shows the orders of each minute by region. It only reads a stream: the server does the
// sums.
func sales(ctx context.Context, client redis.UniversalClient) error {
	for last := "0"; ctx.Err() == nil; {
		streams, err := client.XRead(ctx, &redis.XReadArgs{Streams: []string{"{orders}:per-minute", last}, Block: time.Second}).Result()
		switch {
		case errors.Is(err, redis.Nil): // none within a second
			continue
		case redis.IsAuthError(err) || redis.IsPermissionError(err):
			return err
		case err != nil: // the server may be down for a moment
			log.Println(err)
			if cluster, ok := client.(*redis.ClusterClient); ok {
				cluster.ReloadState(ctx)
			}
			time.Sleep(time.Second)
			continue
		}
		for _, r := range streams[0].Messages {
			from, err := strconv.ParseInt(fmt.Sprint(r.Values["from"]), 10, 64)
			if err != nil {
				return err
			}
			fmt.Println(time.UnixMilli(from).Format("15:04"), r.Values["region"], r.Values["count"], "orders for", r.Values["sum"])
			last = r.ID
		}
	}
	return nil
}
