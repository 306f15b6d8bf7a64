package clusters

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/tests/integration/internal/goredis"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

const (
	// sentAwayAfter is how long a reader that blocks waits for the next leader before it is told that there is none.
	sentAwayAfter = 700 * time.Millisecond
	// loadPause keeps each producer from taking the whole machine.
	loadPause = 5 * time.Millisecond
	group     = "billing"
)

// rush is a load of cluster clients on several streams, and what they were told.
type rush struct {
	t         *testing.T
	c         *kit.Trio
	streams   []*told
	strict    bool // an error that reaches the application is a failure
	stopping  atomic.Bool
	producers sync.WaitGroup
	workers   sync.WaitGroup
	errors    atomic.Int64
	sentAway  atomic.Int64 // readers that were told that nobody leads

	mu     sync.Mutex
	killed time.Time
	again  map[string]time.Time // client → when its first command begun after that was answered; nil before the first kill
	names  []string
}

// told is what clients know of one stream.
type told struct {
	key string

	mu      sync.Mutex
	ids     map[string]string // value → the id that its XADD was answered with
	doubt   map[string]bool   // values whose XADD had another error than a refusal
	refused map[string]bool
	last    string            // the largest of ids
	taken   map[string]string // id → the worker it was delivered to
	acked   map[string]bool   // ids whose XACK was answered
	answers int64             // the sum of these answers
}

func (r *rush) stream(ctx context.Context, c *redis.ClusterClient, key string) *told {
	r.t.Helper()
	kit.Must[string](r.t)(c.XGroupCreateMkStream(ctx, key, group, "0").Result())
	s := &told{key: key, ids: map[string]string{}, doubt: map[string]bool{}, refused: map[string]bool{},
		taken: map[string]string{}, acked: map[string]bool{}}
	r.streams = append(r.streams, s)
	return s
}

// compareIDs orders ids as the server does.
func compareIDs(a, b string) int {
	if a == b {
		return 0
	}
	part := func(id string, i int) uint64 {
		n, _ := strconv.ParseUint(strings.Split(id+"-0", "-")[i], 10, 64)
		return n
	}
	return cmp.Or(cmp.Compare(part(a, 0), part(b, 0)), cmp.Compare(part(a, 1), part(b, 1)))
}

func (s *told) largest() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last
}

// appended notes the answer to an XADD that began when floor was the largest id.
func (s *told) appended(t *testing.T, value, id, floor string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if compareIDs(id, floor) <= 0 {
		t.Errorf("%s: %s became %s, after %s had been answered", s.key, value, id, floor)
	}
	s.ids[value] = id
	if compareIDs(id, s.last) > 0 {
		s.last = id
	}
}

// refusal tells whether err is the promise that the command was not carried out.
func refusal(err error) bool {
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "dial" {
		return true
	}
	for _, code := range []string{"MOVED ", "CLUSTERDOWN ", "TRYAGAIN "} {
		if redis.HasErrorPrefix(err, code) {
			return true
		}
	}
	return false
}

func (s *told) failed(value string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if refusal(err) {
		s.refused[value] = true
	} else {
		s.doubt[value] = true
	}
}

// failure is an error that the library passed on.
func (r *rush) failure(client string, err error) {
	r.errors.Add(1)
	if redis.HasErrorPrefix(err, "UNBLOCKED ") {
		r.sentAway.Add(1)
	} else if r.strict {
		r.t.Errorf("%s: %v", client, err)
	}
}

// answered notes that a command of a client, which began at a time, was answered.
func (r *rush) answered(client string, began time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.again != nil && began.After(r.killed) && r.again[client].IsZero() {
		r.again[client] = time.Now()
	}
}

// mark tells that everything answered until now is from before a kill.
func (r *rush) mark() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.killed, r.again = time.Now(), map[string]time.Time{}
}

// wentOn waits until every client was answered again, and returns how long after the kill producers and workers were: the first and
// the last of them.
func (r *rush) wentOn() (first, last time.Duration) {
	r.t.Helper()
	goesOn := func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return len(r.again) == len(r.names)
	}
	for deadline := time.Now().Add(kit.ReplyTimeout); !goesOn(); <-time.After(loadPause) {
		if time.Now().After(deadline) {
			r.t.Fatalf("not all of %v went on within %v: %v", r.names, kit.ReplyTimeout, r.again)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	first = kit.ReplyTimeout
	for name, at := range r.again {
		took := at.Sub(r.killed)
		last = max(last, took)
		if strings.HasPrefix(name, "producer") {
			first = min(first, took)
		}
	}
	return first, last
}

// idempotent appends values until the rush stops, each again with the same idempotent id until it is answered.
func (r *rush) idempotent(ctx context.Context, c *redis.ClusterClient, s *told, producer string) {
	r.produce(ctx, s, producer, func(value, floor string) {
		for ctx.Err() == nil {
			began := time.Now()
			id, err := c.XAdd(ctx, &redis.XAddArgs{Stream: s.key, ProducerID: producer, IdempotentID: value, Values: []any{"v", value}}).Result()
			if err == nil {
				s.appended(r.t, value, id, floor)
				r.answered("producer "+producer, began)
				return
			}
			r.failure(producer, err)
			kit.Pause(ctx, loadPause)
		}
		r.t.Errorf("%s was never answered", value)
	})
}

// plain appends values until the rush stops, each once.
func (r *rush) plain(ctx context.Context, c *redis.ClusterClient, s *told, producer string) {
	r.produce(ctx, s, producer, func(value, floor string) {
		began := time.Now()
		id, err := c.XAdd(ctx, &redis.XAddArgs{Stream: s.key, Values: []any{"v", value}}).Result()
		if err == nil {
			s.appended(r.t, value, id, floor)
			r.answered("producer "+producer, began)
			return
		}
		s.failed(value, err)
		r.failure(producer, err)
		c.ReloadState(ctx) // the library asks for the new leader only when it may try again
	})
}

func (r *rush) produce(ctx context.Context, s *told, producer string, one func(value, floor string)) {
	r.names = append(r.names, "producer "+producer)
	r.producers.Go(func() {
		for n := 0; !r.stopping.Load() && ctx.Err() == nil; n++ {
			one(producer+" "+strconv.Itoa(n), s.largest())
			kit.Pause(ctx, loadPause)
		}
	})
}

// work handles entries until the producers are done and nothing is left. Entries whose delivery was never answered are among those
// that are pending for this worker.
func (r *rush) work(ctx context.Context, c *redis.ClusterClient, s *told, worker string) {
	r.names = append(r.names, "worker "+worker)
	r.workers.Go(func() {
		for from, clean := ">", false; ctx.Err() == nil; {
			done := r.stopping.Load()
			if done {
				r.producers.Wait()
			}
			began := time.Now()
			entries, err := readOwn(ctx, c, s.key, worker, from)
			switch {
			case err != nil:
				r.failure(worker, err)
				kit.Pause(ctx, loadPause)
				from, clean = "0", false
			case len(entries) > 0:
				clean = false
				s.delivered(r.t, worker, entries)
				r.acknowledge(ctx, c, s, worker, entries)
			case from == "0":
				from, clean = ">", done
			case clean:
				return
			default:
				from = "0"
			}
			if err == nil {
				r.answered("worker "+worker, began)
			}
		}
		r.t.Errorf("%s was never done", worker)
	})
}

func readOwn(ctx context.Context, c *redis.ClusterClient, key, worker, from string) ([]redis.XMessage, error) {
	got, err := c.XReadGroup(ctx, &redis.XReadGroupArgs{Group: group, Consumer: worker, Streams: []string{key, from}, Count: 50,
		Block: 500 * time.Millisecond}).Result()
	if err != nil || len(got) == 0 {
		if err == redis.Nil {
			err = nil
		}
		return nil, err
	}
	return got[0].Messages, nil
}

func (s *told) delivered(t *testing.T, worker string, entries []redis.XMessage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range entries {
		if s.acked[e.ID] {
			t.Errorf("%s: %s was acknowledged and is delivered to %s", s.key, e.ID, worker)
		}
		if other := s.taken[e.ID]; other != "" && other != worker {
			t.Errorf("%s: %s was delivered to %s and to %s", s.key, e.ID, other, worker)
		}
		s.taken[e.ID] = worker
	}
}

func (r *rush) acknowledge(ctx context.Context, c *redis.ClusterClient, s *told, worker string, entries []redis.XMessage) {
	ids := strings.Fields(goredis.IDsOf(entries))
	for ctx.Err() == nil {
		began := time.Now()
		n, err := c.XAck(ctx, s.key, group, ids...).Result()
		if err != nil {
			r.failure(worker, err)
			kit.Pause(ctx, loadPause)
			continue
		}
		r.answered("worker "+worker, began)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.answers += n
		for _, id := range ids {
			s.acked[id] = true
		}
		return
	}
}

// stop ends the producers, and the workers when nothing is left.
func (r *rush) stop() {
	r.stopping.Store(true)
	r.producers.Wait()
	r.workers.Wait()
}

// startRush starts clients of all kinds on the cluster.
func startRush(ctx context.Context, c *kit.Trio) *rush {
	c.T.Helper()
	r := &rush{t: c.T, c: c}
	ours := goredis.Cluster(c)
	jobs, events := r.stream(ctx, ours, "jobs"), r.stream(ctx, ours, "events")
	for i, s := range r.streams {
		for range 2 {
			name := fmt.Sprint(s.key, len(r.names))
			r.work(ctx, goredis.Cluster(c, func(o *redis.ClusterOptions) { o.Protocol = 2 + i }), s, "w"+name)
		}
	}
	r.idempotent(ctx, ours, jobs, "a")
	r.idempotent(ctx, ours, jobs, "b")
	r.plain(ctx, goredis.Cluster(c, goredis.NoRetries), events, "c")
	r.plain(ctx, goredis.Cluster(c, goredis.NoRetries, func(o *redis.ClusterOptions) { o.Protocol = 2 }), events, "d")
	return r
}

// TestGoRedisClusterKills kills the leader again and again under clients that retry, with idempotent ids, and clients that do not.
func TestGoRedisClusterKills(t *testing.T) {
	t.Parallel()
	kills := *kit.ClusterKills
	if kills == 0 {
		kills = suite.Pick(1, 4)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute+time.Duration(kills)*(*kit.KillEvery+10*time.Second))
	defer cancel()
	c := kit.StartTrio(t, kit.Binary)
	r := startRush(ctx, c)
	var again []time.Duration
	for i := range kills {
		r.mark()
		r.wentOn() // every client is busy with this leader
		least := time.After(*kit.KillEvery)
		p := c.Leader()
		p.Kill()
		r.mark()
		first, last := r.wentOn()
		t.Logf("kill %d: writes again after %v, all clients after %v", i+1, first.Round(time.Millisecond), last.Round(time.Millisecond))
		again = append(again, first)
		if first > kit.WritesAgain && suite.All() { // a time says nothing on a machine where anything else may run
			t.Errorf("kill %d: no write was answered for %v", i+1, first)
		}
		p.Restart()
		c.Whole()
		<-least
	}
	slices.Sort(again)
	t.Logf("%d kills: writes again after %v in the median, %v for 95 of 100", len(again), again[len(again)/2], again[(len(again)-1)*95/100])
	r.stop()
	c.Same()
	for _, s := range r.streams {
		s.check(t, goredis.Cluster(c))
	}
	t.Logf("%d errors reached the clients", r.errors.Load())
}

// TestGoRedisClusterRolling stops and starts the nodes one after the other, the leader of the moment first: no command fails that
// go-redis, as it is set up by itself, does not retry.
func TestGoRedisClusterRolling(t *testing.T) {
	suite.Long(t, "it waits for elections")
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	// A machine with much to do takes longer than the default allows for.
	c := kit.StartTrio(t, kit.Binary, "--cluster-hold-timeout", "25000")
	r := &rush{t: t, c: c, strict: true}
	client := goredis.Cluster(c)
	jobs, events := r.stream(ctx, client, "jobs"), r.stream(ctx, client, "events")
	r.work(ctx, goredis.Cluster(c), jobs, "w1")
	r.work(ctx, goredis.Cluster(c), events, "w2")
	r.idempotent(ctx, client, jobs, "a")
	r.plain(ctx, client, events, "b")
	left := map[*kit.Process]bool{c.Nodes[0]: true, c.Nodes[1]: true, c.Nodes[2]: true}
	for len(left) > 0 {
		r.mark()
		r.wentOn()
		p := c.Leader()
		for q := range left {
			if left[p] {
				break
			}
			p = q
		}
		delete(left, p)
		r.mark()
		kit.Equal(t, "exit code", p.Stop(), 0)
		ended := time.Since(r.killed)
		first, last := r.wentOn()
		t.Logf("a node ends in %v: writes after %v, all clients after %v", ended.Round(time.Millisecond), first.Round(time.Millisecond), last.Round(time.Millisecond))
		// Who blocks is sent away only if nobody leads for a while.
		if n := r.sentAway.Swap(0); n > 0 && last < sentAwayAfter {
			t.Errorf("%d readers were told that nobody leads, within %v", n, last)
		}
		p.Restart()
		c.Whole()
	}
	r.stop()
	c.Same()
	jobs.check(t, client)
	events.check(t, client)
}
