package simulation

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/history"
	"github.com/streamd/streamd/tests/suite"
)

// TestQueue: retries, dead letters, delays, order, limits and rates work correctly under all faults
// except clocks that jump.
func TestQueue(t *testing.T) {
	suite.Long(t, "TestSimulation has the same faults")
	eachSeed(t, queue)
}

func queue(t *testing.T, seed uint64) {
	c := newCluster(t, seed, 3, 1, tiny(seed))
	defer c.Close()
	c.Leader()
	q := &history.Queue{Key: "jobs", Visibility: 2 * time.Second, Backoff: 500 * time.Millisecond, MaxDeliver: 3}
	lanes := history.NewLanes(q.Visibility, seed%2 == 0)
	admin := c.Client()
	var err error
	for range 100 {
		if err = errors.Join(q.Setup(context.Background(), admin), lanes.Setup(context.Background(), admin)); err == nil {
			break
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var wait sync.WaitGroup
	for i := range 8 {
		client := c.Client()
		wait.Go(func() {
			r := rand.New(rand.NewPCG(seed, uint64(i)))
			for ctx.Err() == nil {
				if i%2 == 0 {
					q.Produce(context.Background(), client, r)
					lanes.Produce(context.Background(), client, r)
				} else {
					lanes.Work(context.Background(), client, fmt.Sprint("w", i), r)
					if err := q.Work(context.Background(), client, fmt.Sprint("w", i), r); err != nil {
						t.Error(err)
					}
				}
				<-time.After(time.Duration(r.Int64N(int64(2 * *pauseFlag))))
			}
		})
	}
	m := c.NewNemesis(seed)
	m.Steady = true
	m.Run(troubleTime())
	stop()
	wait.Wait()
	most, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	if err := errors.Join(q.Finish(most, admin), lanes.Finish(most, admin)); err != nil {
		t.Errorf("seed %d, %s: %v", seed, m, err)
	}
	jobs, deliveries, dead := q.Tally()
	if jobs < 100 || deliveries < jobs || dead == 0 {
		t.Errorf("too little happened to tell: %d jobs, %d deliveries, %d dead letters", jobs, deliveries, dead)
	}
	t.Logf("seed %d: %d jobs, %d deliveries, %d dead letters, %d faults", seed, jobs, deliveries, dead, m.Faults)
}
