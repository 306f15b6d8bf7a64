package queue_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
)

func TestLongJobIsLogged(t *testing.T) {
	r := newRig(t, redis.Options{})
	r.add("slow", "hung", "hung later")
	var aged sync.WaitGroup
	aged.Add(1)
	r.workOff(func(_ context.Context, m *queue.Message) error {
		switch m.Fields["name"] {
		case "slow":
			queue.Age(m, 10*time.Minute)
			aged.Done()
		case "hung":
			aged.Wait()
			queue.Age(m, 15*time.Minute)
		default:
			r.awaitLog("id=2-0")
			queue.Age(m, time.Hour)
		}
		r.awaitLog("id=3-0")
		return nil
	}, queue.Concurrency(3))
	r.want("warnings", r.logged("job has run for 15 minutes, and has no time limit"), "2")
}
