package fleet

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

const (
	jobBytes     = 100
	numberDigits = 8 // a payload begins with the job's number
	group        = "workers"
	blockTime    = 500 * time.Millisecond // as in package queue
	jobDelay     = time.Second
	retryDelay   = time.Second // the first backoff of RETRY
)

// load is the size of a run.
type load struct {
	queues, workers, jobsPerSecond int
	warm, measure                  time.Duration
}

// broker is the client's side of running servers. Queues and workers have numbers.
type broker interface {
	features() (delays, retries bool)
	add(ctx context.Context, queue int, payload string, delay time.Duration) error
	// work runs a worker until ctx ends. handle reports whether the job has succeeded.
	work(ctx context.Context, queue, worker int, handle func(payload string) bool) error
	// drained returns an error if the queue has a job that is undelivered or unacknowledged.
	drained(ctx context.Context, queue int) error
}

type job struct {
	queue      int
	payload    string
	at, delay  time.Duration // at counts from the first job
	attempts   int           // deliveries that the job needs
	deliveries int
	due        time.Time
	latency    time.Duration // of the first delivery
}

// jobs records the deliveries of a run.
type jobs struct {
	mu      sync.Mutex // guards unknown, and deliveries, due and latency of each job
	all     []job
	unknown int // deliveries whose payload no job has
}

// plan returns the jobs of a run. Their times and queues are random, and the same in each run.
func (l load) plan(delays, retries bool) *jobs {
	random := rand.New(rand.NewPCG(1, 1))
	js := &jobs{}
	for at := time.Duration(0); at < l.warm+l.measure; {
		n := len(js.all)
		j := job{queue: random.IntN(l.queues), at: at, attempts: 1}
		j.payload = fmt.Sprintf("%0*d%s", numberDigits, n, letters(random, jobBytes-numberDigits))
		if delays && n%10 == 0 {
			j.delay = jobDelay
		}
		if retries && n%50 == 1 {
			j.attempts = 2
		}
		js.all = append(js.all, j)
		at += time.Duration(random.ExpFloat64() * float64(time.Second) / float64(l.jobsPerSecond))
	}
	return js
}

func letters(random *rand.Rand, n int) []byte {
	text := make([]byte, n)
	for i := range text {
		text[i] = 'a' + byte(random.IntN(26))
	}
	return text
}

// handle records a delivery, and reports whether the job succeeds.
func (js *jobs) handle(payload string) bool {
	js.mu.Lock()
	defer js.mu.Unlock()
	n, err := strconv.ParseUint(payload[:min(len(payload), numberDigits)], 10, 31)
	if err != nil || int(n) >= len(js.all) || js.all[n].payload != payload {
		js.unknown++
		return true
	}
	j := &js.all[n]
	j.deliveries++
	if j.deliveries == 1 {
		j.latency = time.Since(j.due)
	}
	return j.deliveries >= j.attempts
}

// finished returns an error unless each job has succeeded, and nothing else was delivered.
func (js *jobs) finished() error {
	js.mu.Lock()
	defer js.mu.Unlock()
	if js.unknown > 0 {
		return fmt.Errorf("%d deliveries belong to no job", js.unknown)
	}
	for n, j := range js.all {
		if j.deliveries < j.attempts {
			return fmt.Errorf("job %d has had %d of %d deliveries", n, j.deliveries, j.attempts)
		}
	}
	return nil
}

// result has the figures of a run. CPU and bytes are those of all servers, for one job.
type result struct {
	cpuMicros, writtenBytes, medianMS, p99MS float64
	overloaded                               bool // deliveries fell behind by more than a tenth
}

// run puts the load on a broker, and checks that every job is finished. alongside, unless nil, is
// called when the measurement begins.
func (l load) run(t *testing.T, b broker, servers servers, alongside func() error) result {
	js := l.plan(b.features())
	ctx, stop := context.WithCancelCause(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop(nil)
	spawn := func(do func() error) {
		running.Go(func() {
			if err := do(); err != nil {
				stop(err)
			}
		})
	}
	began := time.Now()
	for w := range l.workers {
		// Workers that started together would also time out and send heartbeats together.
		time.Sleep(time.Until(began.Add(time.Second * time.Duration(w) / time.Duration(l.workers))))
		spawn(func() error { return b.work(ctx, w%l.queues, w, js.handle) })
	}

	began = time.Now()
	produce := func(part []job) {
		for i := range part {
			j := &part[i]
			time.Sleep(time.Until(began.Add(j.at)))
			check(t, context.Cause(ctx))
			js.mu.Lock()
			j.due = time.Now().Add(j.delay)
			js.mu.Unlock()
			spawn(func() error { return b.add(ctx, j.queue, j.payload, j.delay) })
		}
	}
	first := int(l.warm.Seconds() * float64(l.jobsPerSecond))
	produce(js.all[:first])
	if alongside != nil {
		spawn(alongside)
	}
	cpuBefore, writtenBefore := servers.usage(t)
	produce(js.all[first:])
	cpu, written := servers.usage(t)
	ended := time.Now()

	until(t, func() error {
		check(t, context.Cause(ctx))
		return js.finished()
	})
	for q := range l.queues {
		until(t, func() error { return b.drained(ctx, q) })
	}
	check(t, context.Cause(ctx))
	stop(nil)
	running.Wait()

	var latenciesMS []float64
	delivered := 0.0 // while CPU was counted: an overloaded server has not worked on all jobs
	for n, j := range js.all {
		if n >= first {
			latenciesMS = append(latenciesMS, 1000*j.latency.Seconds())
		}
		if at := j.due.Add(j.latency); at.After(began.Add(js.all[first].at)) && at.Before(ended) {
			delivered++
		}
	}
	t.Logf("%.0f jobs were delivered while %d were added", delivered, len(latenciesMS))
	return result{
		cpuMicros:    float64((cpu - cpuBefore).Microseconds()) / delivered,
		writtenBytes: float64(written-writtenBefore) / delivered,
		medianMS:     quantile(latenciesMS, 0.5),
		p99MS:        quantile(latenciesMS, 0.99),
		overloaded:   delivered < 0.9*float64(len(latenciesMS)),
	}
}

func quantile(values []float64, q float64) float64 {
	return slices.Sorted(slices.Values(values))[int(q*float64(len(values)))]
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// until repeats try until it succeeds.
func until(t *testing.T, try func() error) {
	t.Helper()
	deadline := time.Now().Add(suite.Timeout)
	for err := try(); err != nil; err = try() {
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}
