package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// invoice writes one invoice for each order, even if the program is killed at any line.
func invoice(client redis.UniversalClient, name string) error {
	const group, invoices = "invoicing", "{orders}:invoices"
	ctx := context.Background()
	err := client.XGroupCreateMkStream(ctx, stream, group, "0").Err()
	if err != nil && !strings.HasPrefix(err.Error(), "BUSYGROUP") {
		return err
	}
	for {
		streams, err := client.XReadGroup(ctx, &redis.XReadGroupArgs{
			Group: group, Consumer: name, Streams: []string{stream, ">"}, Count: 10, Block: 2 * time.Second,
		}).Result()
		if errors.Is(err, redis.Nil) { // none within 2 seconds
			continue
		}
		if err != nil {
			return err
		}
		for _, order := range streams[0].Messages {
			gross := number(order, "amount") * 119 / 100
			// The server adds the invoice and acknowledges the order, or does neither.
			switch err := client.Do(ctx, "XACKADD", stream, group, name, order.ID, invoices, "*", "order", order.ID, "gross", gross).Err(); {
			case errors.Is(err, redis.Nil):
				fmt.Println(name, "came too late for", order.ID)
			case err != nil:
				return err
			default:
				fmt.Println(name, "invoiced", order.ID)
			}
		}
	}
}

func number(m redis.XMessage, field string) int64 {
	n, _ := strconv.ParseInt(fmt.Sprint(m.Values[field]), 10, 64)
	return n
}

// sales shows the orders of each minute by region, after the result *last. It only reads a stream:
// the server does the sums.
func sales(client redis.UniversalClient, last *string) error {
	for {
		streams, err := client.XRead(context.Background(), &redis.XReadArgs{
			Streams: []string{"{orders}:per-minute", *last}, Block: 2 * time.Second,
		}).Result()
		if errors.Is(err, redis.Nil) {
			continue
		}
		if err != nil {
			return err
		}
		for _, r := range streams[0].Messages {
			minute := time.UnixMilli(number(r, "from")).Format("15:04")
			fmt.Println(minute, r.Values["region"], r.Values["count"], "orders for", r.Values["sum"])
			*last = r.ID
		}
	}
}
