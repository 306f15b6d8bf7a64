// This program uses a job queue as the documentation of github.com/hibiken/asynq says: `asynq
// HOST:PORT QUEUE add COUNT PAUSE_MS`, and `work [CRASH_AFTER]`. In every twenty jobs, one fails on
// its first attempt, and one is delayed by a second. A worker does one job at a time. With
// CRASH_AFTER it kills itself after it has begun that many jobs. Several addresses, separated by
// commas, are the nodes of a cluster.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/hibiken/asynq"
)

func main() {
	if len(os.Args) < 4 {
		log.Fatal("usage: HOST:PORT QUEUE add COUNT PAUSE_MS | work [CRASH_AFTER]")
	}
	queue, role := os.Args[2], os.Args[3]
	var redis asynq.RedisConnOpt = asynq.RedisClientOpt{Addr: os.Args[1]}
	if nodes := strings.Split(os.Args[1], ","); len(nodes) > 1 {
		redis = asynq.RedisClusterClientOpt{Addrs: nodes}
	}
	var numbers [2]int
	for i, arg := range os.Args[4:] {
		numbers[i], _ = strconv.Atoi(arg)
	}
	if role == "add" {
		add(asynq.NewClient(redis), queue, numbers[0], time.Duration(numbers[1])*time.Millisecond)
	} else if err := work(redis, queue, numbers[0]); err != nil {
		log.Fatal(err)
	}
}

// add adds jobs one after the other, and repeats each until it was added.
func add(client *asynq.Client, queue string, count int, pause time.Duration) {
	for job := 0; job < count; {
		options := []asynq.Option{asynq.Queue(queue), asynq.TaskID(fmt.Sprint("job-", job)), asynq.MaxRetry(5)}
		if job%20 == 7 {
			options = append(options, asynq.ProcessIn(time.Second))
		}
		_, err := client.Enqueue(asynq.NewTask("job", []byte(strconv.Itoa(job))), options...)
		if err != nil && !errors.Is(err, asynq.ErrTaskIDConflict) {
			log.Print(err)
			continue
		}
		job++
		time.Sleep(pause)
	}
}

func work(redis asynq.RedisConnOpt, queue string, crashAfter int) error {
	begun := 0
	server := asynq.NewServer(redis, asynq.Config{
		Concurrency: 1, Queues: map[string]int{queue: 1}, LogLevel: asynq.WarnLevel,
		DelayedTaskCheckInterval: time.Second, TaskCheckInterval: 100 * time.Millisecond,
		RetryDelayFunc: func(int, error, *asynq.Task) time.Duration { return 0 },
	})
	return server.Run(asynq.HandlerFunc(func(ctx context.Context, task *asynq.Task) error {
		job, err := strconv.Atoi(string(task.Payload()))
		if err != nil {
			return err
		}
		fmt.Println("began", job)
		begun++
		if begun == crashAfter {
			return syscall.Kill(os.Getpid(), syscall.SIGKILL)
		}
		if retried, _ := asynq.GetRetryCount(ctx); job%20 == 3 && retried == 0 {
			return errors.New("not yet")
		}
		fmt.Println("done", job)
		return nil
	}))
}
