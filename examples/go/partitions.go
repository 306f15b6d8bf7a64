package main

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
)

// partitions returns the streams of the queue "parcels". All programs must ask for the same number.
func partitions(ctx context.Context, client redis.UniversalClient) ([]string, error) {
	return client.Do(ctx, "XPARTITIONS", "parcels", 8).StringSlice()
}

// scan adds the steps of 20 parcels. All steps of a parcel go to one partition, and so stay in
// order.
func scan(ctx context.Context, client redis.UniversalClient, count int) error {
	keys, err := partitions(ctx, client)
	if err != nil {
		return err
	}
	for n := range count {
		parcel := fmt.Sprint("parcel-", n%20)
		key := keys[crc32.ChecksumIEEE([]byte(parcel))%uint32(len(keys))]
		if _, err := queue.New(client, key).Add(ctx, queue.Fields{"parcel": parcel, "step": strconv.Itoa(n / 20)}); err != nil {
			return err
		}
		fmt.Println("added", parcel, "to", key)
	}
	return nil
}

// track runs a worker for each partition. If one of them fails, all stop.
func track(ctx context.Context, client redis.UniversalClient) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	keys, err := partitions(ctx, client)
	ended := make(chan error)
	for _, key := range keys {
		go func() { ended <- queue.New(client, key).Work(ctx, "tracking", trackStep, queue.Keep(24*time.Hour)) }()
	}
	for range keys {
		err = errors.Join(err, <-ended)
		stop()
	}
	return err
}

func trackStep(_ context.Context, step *queue.Message) error {
	fmt.Println("tracked", step.Fields["parcel"], "step", step.Fields["step"])
	return nil
}
