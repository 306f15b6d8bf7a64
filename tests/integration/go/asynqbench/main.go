// This program runs jobs of asynq as fast as they go: `asynqbench HOST:PORT add COUNT`, and `work
// COUNT`. It says "adding" before the first job and "done" after the last. A worker says "ready"
// when it waits for jobs.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hibiken/asynq"
)

const atOnce = 10

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: HOST:PORT add|work COUNT")
	}
	count, err := strconv.ParseInt(os.Args[3], 10, 64)
	if err != nil {
		log.Fatal(err)
	}
	redis := (asynq.RedisClientOpt{Addr: os.Args[1]})
	if os.Args[2] == "add" {
		add(asynq.NewClient(redis), count)
	} else if err := work(redis, count); err != nil {
		log.Fatal(err)
	}
}

func add(client *asynq.Client, count int64) {
	fmt.Println("adding")
	var added atomic.Int64
	var adders sync.WaitGroup
	for range atOnce {
		adders.Go(func() {
			for added.Add(1) <= count {
				if _, err := client.Enqueue(asynq.NewTask("job", nil)); err != nil {
					log.Fatal(err)
				}
			}
		})
	}
	adders.Wait()
}

func work(redis asynq.RedisConnOpt, count int64) error {
	var done atomic.Int64
	server := asynq.NewServer(redis, asynq.Config{Concurrency: atOnce, LogLevel: asynq.WarnLevel, TaskCheckInterval: 5 * time.Millisecond})
	fmt.Println("ready")
	return server.Run(asynq.HandlerFunc(func(context.Context, *asynq.Task) error {
		if done.Add(1) == count {
			fmt.Println("done")
		}
		return nil
	}))
}
