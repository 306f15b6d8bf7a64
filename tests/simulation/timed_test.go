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

// TestTimed: under all faults, also with clocks that jump, a schedule runs once for each of its
// times, and no worker gets an expired entry. Each order gets one invoice, and totals are exact.
func TestTimed(t *testing.T) {
	suite.Long(t, "TestSimulation has the same faults")
	eachSeed(t, func(t *testing.T, seed uint64) {
		c := newCluster(t, seed, 3, 1, tiny(seed))
		defer c.Close()
		c.Leader()
		timed, pipeline, admin := history.NewTimed(), &history.Pipeline{}, c.Client()
		err := errors.New("not set up")
		for tries := 0; err != nil && tries < 100; tries++ {
			err = errors.Join(timed.Setup(context.Background(), admin), pipeline.Setup(context.Background(), admin))
		}
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(context.Background())
		var wait sync.WaitGroup
		for i := range 2 {
			client, r := c.Client(), rand.New(rand.NewPCG(seed, uint64(i)))
			wait.Go(func() {
				for ctx.Err() == nil {
					timed.Step(context.Background(), client, fmt.Sprint("w", i), r)
					pipeline.Step(context.Background(), client, fmt.Sprint("w", i), r)
					<-time.After(time.Duration(r.Int64N(int64(2 * *pauseFlag))))
				}
			})
		}
		m := c.NewNemesis(seed)
		m.Run(troubleTime())
		stop()
		wait.Wait()
		most, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
		defer cancel()
		if err := timed.Finish(most, admin); err != nil || timed.Tally() < 50 {
			t.Errorf("seed %d, %s: %d deliveries were checked: %v", seed, m, timed.Tally(), err)
		}
		if err := pipeline.Finish(most, admin); err != nil || pipeline.Tally() < 50 {
			t.Errorf("seed %d, %s: %d invoices were checked: %v", seed, m, pipeline.Tally(), err)
		}
	})
}
