package account

import (
	"context"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// batches keeps each job in a hash. Its worker reads and deletes many in one transaction.
type batches struct{ *rig }

func newBatches(r *rig) application { return batches{r} }

func (b batches) add(job int, payload string) answer {
	return answerTo(b.client.HSet(b.t.Context(), fmt.Sprint("job:", job), "job", job, "payload", payload).Err())
}

// startWorkers starts one worker. After a transaction that brought nothing, it tries half as many
// jobs.
func (b batches) startWorkers() {
	inBackground(b.t, func(ctx context.Context) {
		for size := b.batchJobs; ctx.Err() == nil; {
			if jobs := b.take(ctx, size); len(jobs) > 0 {
				b.handle(jobs...)
				size = b.batchJobs
				continue
			}
			size = max(size/2, 1)
			kit.Pause(ctx, pollEvery)
		}
	})
}

// take removes a batch, and returns the jobs that it could read.
func (b batches) take(ctx context.Context, size int) (jobs []string) {
	tx := b.client.TxPipeline()
	var reads []*redis.MapStringStringCmd
	keys := b.client.Scan(ctx, 0, "job:*", 1000).Iterator()
	for len(reads) < size && keys.Next(ctx) {
		reads = append(reads, tx.HGetAll(ctx, keys.Val()))
		tx.Del(ctx, keys.Val())
	}
	_, err := tx.Exec(ctx) // the first error of a command; other reads may have their values
	for _, read := range reads {
		if job, found := read.Val()["job"]; found {
			jobs = append(jobs, job)
		}
	}
	if err != nil {
		b.t.Logf("a batch of %d has brought %d jobs: %v", len(reads), len(jobs), err)
	}
	return jobs
}

func (b batches) backlog() (int, error) { return sum(b.client.DBSize(b.t.Context())) }

func (batches) remains() (failed map[int]bool, history int) { return nil, 0 }
