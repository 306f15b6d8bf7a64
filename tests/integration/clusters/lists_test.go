package clusters

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/integration/internal/goredis"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// listJobs is a queue as careful libraries use it: a worker moves a job to a list of its own, and
// removes it from there when it is done.
type listJobs struct {
	t       *testing.T
	mu      sync.Mutex
	added   map[string]bool // jobs whose RPUSH was answered
	done    map[string]int  // jobs whose LREM was answered
	doubted map[string]bool // jobs whose LREM was not answered
	doubts  int             // number of RPUSHs that were not answered
	stop    atomic.Bool
	workers sync.WaitGroup
}

// add adds jobs until it has to stop. It never adds a job twice.
func (q *listJobs) add(ctx context.Context, c redis.Cmdable, name string) {
	for i := 0; !q.stop.Load() && ctx.Err() == nil; i++ {
		job := name + strconv.Itoa(i)
		err := c.RPush(ctx, "{jobs}", job).Err()
		q.mu.Lock()
		if err == nil {
			q.added[job] = true
		} else {
			q.doubts++
		}
		q.mu.Unlock()
		if err != nil {
			<-time.After(10 * time.Millisecond) // limits how often the nodes are asked who leads
		}
	}
}

// work does jobs until none is left after the end. After an error it also does the jobs that are
// still in its own list.
func (q *listJobs) work(ctx context.Context, c redis.Cmdable, name string) {
	defer q.workers.Done()
	own := "{jobs}:" + name
	for ctx.Err() == nil {
		ending := q.stop.Load()
		err := c.BLMove(ctx, "{jobs}", own, "LEFT", "RIGHT", time.Second).Err()
		list, failed := c.LRange(ctx, own, 0, -1).Result()
		for _, job := range list {
			n, err := c.LRem(ctx, own, 1, job).Result()
			q.mu.Lock()
			if err != nil {
				q.doubted[job] = true
			} else if n > 0 {
				q.done[job]++
			}
			q.mu.Unlock()
		}
		if ending && errors.Is(err, redis.Nil) && failed == nil && len(list) == 0 {
			return
		}
	}
}

// TestListJobsKills kills the leader again and again while listJobs are in use. All confirmed
// operations must hold. Some clients know the cluster. The others use a single node, which forwards
// and is not killed.
func TestListJobsKills(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	c := kit.StartTrio(t, kit.Binary, "--cluster-forward", "yes")
	home := c.Nodes[0]
	q := &listJobs{t: t, added: map[string]bool{}, done: map[string]int{}, doubted: map[string]bool{}}
	var adding sync.WaitGroup
	for i := range 4 {
		client := func() redis.Cmdable {
			if i%2 == 0 {
				return goredis.Cluster(c, goredis.NoRetries)
			}
			return goredis.Client(home, 3)
		}
		adder, worker := client(), client()
		adding.Go(func() { q.add(ctx, adder, fmt.Sprint("a", i, "-")) })
		q.workers.Add(1)
		go q.work(ctx, worker, fmt.Sprint("w", i))
	}
	for range suite.Pick(1, 3) {
		before := q.count()
		kit.Until(t, "jobs get done", func() bool { return q.count() > before+200 })
		c.LeadElsewhere(home)
		p := c.Leader()
		p.Kill()
		before = q.count()
		kit.Until(t, "jobs get done again", func() bool { return q.count() > before+200 })
		p.Restart()
		c.Whole()
	}
	q.stop.Store(true)
	adding.Wait()
	q.workers.Wait()
	if ctx.Err() != nil {
		t.Fatal("the workers did not come to an end")
	}
	for job := range q.added {
		if q.done[job] == 0 && !q.doubted[job] {
			t.Errorf("%s was added, and is lost", job)
		}
	}
	for job, times := range q.done {
		if times > 1 {
			t.Errorf("%s was taken out %d times", job, times)
		}
	}
	t.Logf("%d jobs, %d more in doubt; %d done", len(q.added), q.doubts, len(q.done))
	c.Same()
}

func (q *listJobs) count() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.done)
}
