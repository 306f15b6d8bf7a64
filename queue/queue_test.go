package queue_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
	"github.com/streamd/streamd/tests/suite"
)

func TestAddAfterLostReplies(t *testing.T) {
	r := newRig(t, losingReplies("xadd"))
	r.do("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM")
	r.do("XCFGSET", "s", "IDMP-MAXSIZE", 1)
	var adders sync.WaitGroup
	for range 8 {
		adders.Go(func() {
			for range 3 {
				_, err := r.q.Add(r.ctx, queue.Fields{"same": "fields"})
				r.want("error", err, "<nil>")
			}
		})
	}
	adders.Wait()
	_, err := r.q.Add(r.ctx, queue.Fields{"a": "b"}, queue.Delay(time.Hour))
	r.want("error, length, delayed", []any{err, r.do("XLEN", "s"), len(r.do("XDELAYED", "s").([]any))}, "[<nil> 24 1]")

	r.do("SET", "s", "text")
	_, err = r.q.Add(r.ctx, queue.Fields{"a": "b"})
	r.want("WRONGTYPE", redis.HasErrorPrefix(err, "WRONGTYPE"), "true")
}

func TestOutcomes(t *testing.T) {
	for name, o := range map[string]redis.Options{
		"RESP2":        {Protocol: 2},
		"RESP3":        {},
		"wrapped":      {},
		"lost replies": losingReplies("xdelivery"),
		"lost results": losingReplies("xackadd"),
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, o)
			slots := 2
			if o.Dialer != nil {
				slots = 50 // a busy worker would lose reads with these replies, which costs attempts
			}
			if name == "wrapped" {
				r.q = queue.New(struct{ redis.UniversalClient }{r.client}, "s")
			}
			r.do("XPOLICY", "SET", "p", "MATCH", "s", "MAXDELIVER", 2, "BACKOFF", "1ms")
			r.add("empty", "error", "goexit", "later", "ok", "panic", "permanent")
			var mu sync.Mutex // guards attempts
			attempts := map[string][]int{}
			r.workOff(func(_ context.Context, m *queue.Message) error {
				mu.Lock()
				defer mu.Unlock()
				name := m.Fields["name"]
				attempts[name] = append(attempts[name], m.Attempt)
				m.SetResult("results", m.Fields)
				switch {
				case name == "empty":
					m.SetResult("results", nil)
				case name == "error":
					return errors.New("no bank")
				case name == "goexit":
					runtime.Goexit()
				case name == "later" && len(attempts[name]) < 4:
					return fmt.Errorf("busy: %w", queue.Later(time.Microsecond))
				case name == "panic":
					panic("boom")
				case name == "permanent":
					return fmt.Errorf("bill: %w", queue.Permanent(errors.New("no amount")))
				}
				return queue.Permanent(nil)
			}, queue.Concurrency(slots))
			r.want("attempts", attempts, "map[empty:[1 2] error:[1 2] goexit:[1 2] later:[1 1 1 1] ok:[1] panic:[1 2] permanent:[1]]")
			letters := map[any]string{}
			for _, m := range r.admin.XRange(r.ctx, "{s}:dead", "-", "+").Val() {
				letters[m.Values["name"]] = fmt.Sprintf("%.11s", m.Values["dlq-error"])
			}
			r.want("letters", letters, "map[empty:add the res error:no bank goexit:the handler panic:panic: boom permanent:bill: no am]")
			r.want("results", r.do("XLEN", "results"), "2")
			r.want("consumers", r.do("XINFO", "CONSUMERS", "s", "g"), "[]")
		})
	}
}

func TestBusyWorkerKeepsToItsSlots(t *testing.T) {
	r := newRig(t, redis.Options{})
	r.add(make([]string, 300)...)
	var runs atomic.Int64
	r.workOff(func(ctx context.Context, _ *queue.Message) error {
		runs.Add(1)
		if held := r.admin.XPending(ctx, "s", "g").Val().Count; held > 5 {
			t.Errorf("the worker holds %d messages", held)
		}
		return nil
	}, queue.Concurrency(5))
	r.want("runs", runs.Load(), "300")
}

func TestDefaultsYieldToPolicies(t *testing.T) {
	for _, exists := range []bool{false, true} {
		t.Run(fmt.Sprint("group exists: ", exists), func(t *testing.T) {
			r := newRig(t, redis.Options{})
			r.add("a")
			if exists {
				r.do("XGROUP", "CREATE", "s", "g", 0)
			}
			r.want("messages", r.rest(), "[a1]")
			r.want("defaults", []any{r.option("VISIBILITY"), r.option("BACKOFF"), r.option("MAXDELIVER"), r.option("CONSUMERTTL")},
				"[30s 1s,5s,30s,2m,10m 10 1h]")
			r.do("XPOLICY", "SET", "later", "MATCH", "s", "VISIBILITY", "2d", "MAXDELIVER", 0)
			r.rest()
			r.want("with a policy", []any{r.option("VISIBILITY"), r.option("MAXDELIVER")}, "[2d 0]")
		})
	}
}

func TestRetriesHaveJitter(t *testing.T) {
	r := newRig(t, redis.Options{})
	r.do("XPOLICY", "SET", "p", "MATCH", "s", "BACKOFF", "4d,1s")
	r.add(make([]string, 20)...)
	var runs atomic.Int64
	stop, ended := r.start(func(context.Context, *queue.Message) error { return fmt.Errorf("run %d", runs.Add(1)) })
	r.until("the failures", func() bool { return runs.Load() == 20 })
	stop()
	r.want("Work", <-ended, "<nil>")
	hours := map[int64]bool{}
	for _, row := range r.do("XGROUP", "DUE", "s", "g").([]any) {
		h := row.([]any)[3].(int64) / time.Hour.Milliseconds()
		hours[h] = true
		if h < 95 || h > 120 {
			t.Errorf("a retry is due in %d hours: %v", h, row)
		}
	}
	r.want("the waits differ", len(hours) > 1, "true")
}

func TestStop(t *testing.T) {
	r := newRig(t, redis.Options{})
	r.add("finishes", "gives up", "unread")
	var running atomic.Int64
	stop, ended := r.start(func(ctx context.Context, m *queue.Message) error {
		running.Add(1)
		<-ctx.Done()
		r.want("cause", context.Cause(ctx), queue.ErrStopped.Error())
		if m.Fields["name"] == "finishes" {
			return nil
		}
		return queue.Permanent(ctx.Err())
	}, queue.Concurrency(2), queue.StopTimeout(0))
	r.until("two handlers", func() bool { return running.Load() == 2 })
	r.want("held", r.admin.XPending(r.ctx, "s", "g").Val().Count, "2")
	stop()
	r.want("Work", <-ended, "<nil>")
	r.want("left", r.rest(), "[gives up1 unread1]")
}

func TestStopDuringRead(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	r := newRig(t, intercepting("xreadgroup", func() error { stop(); return nil }))
	r.add("a")
	r.want("Work", r.q.Work(ctx, "g", func(context.Context, *queue.Message) error { return nil }), "<nil>")
	r.want("left", r.rest(), "[a1]")
}

func TestStopWithStuckHandler(t *testing.T) {
	suite.Long(t, "the worker waits for the handler")
	r := newRig(t, redis.Options{})
	r.add("a")
	ctx, stop := context.WithCancel(r.ctx)
	defer stop()
	err := r.q.Work(ctx, "g", func(context.Context, *queue.Message) error {
		stop()
		<-r.ctx.Done()
		return nil
	}, queue.StopTimeout(0))
	r.want("Work", err, "stream s, group g: the handler of message 1-0 ignores its context, and still runs")
	r.want("left", r.rest(), "[a1]")
}

// TestLostDelivery needs a heartbeat while the only connection of the caller's pool is taken.
func TestLostDelivery(t *testing.T) {
	r := newRig(t, redis.Options{PoolSize: 1, MaxActiveConns: 1, PipelinePoolSize: -1})
	taken := r.client.Conn()
	defer func() { _ = taken.Close() }()
	r.want("PING", taken.Ping(r.ctx).Val(), "PONG")
	r.add("a")
	ctx, stop := context.WithCancel(r.ctx)
	defer stop()
	r.want("Work", r.q.Work(ctx, "g", func(ctx context.Context, m *queue.Message) error {
		defer stop()
		r.do("XCLAIM", "s", "g", "other", 0, m.ID)
		<-ctx.Done()
		r.want("cause", context.Cause(ctx), queue.ErrLost.Error())
		return nil
	}), "<nil>")
	r.want("holders", r.admin.XPending(r.ctx, "s", "g").Val().Consumers, "map[other:1]")
}

func TestTimeoutOfStuckHandler(t *testing.T) {
	suite.Long(t, "the worker waits for the handler")
	r := newRig(t, redis.Options{})
	r.do("XPOLICY", "SET", "p", "MATCH", "s", "VISIBILITY", "100ms", "MAXDELIVER", 1)
	r.add("a")
	r.workOff(func(ctx context.Context, _ *queue.Message) error {
		_, limited := ctx.Deadline()
		r.want("has a deadline", limited, "true")
		r.until("the dead letter", func() bool { return r.do("XLEN", "{s}:dead") == int64(1) })
		return nil
	}, queue.Timeout(time.Millisecond))
}

func TestErrorsThatStopAWorker(t *testing.T) {
	for _, c := range []struct {
		want, user     string
		before, during []any
	}{
		{want: "WRONGPASS", user: "resetpass >other"},
		{want: "'xgroup|create'", user: "-xgroup|create"},
		{want: "'xreadgroup'", user: "-xreadgroup"},
		{want: "'xdelivery'", user: "-xdelivery"},
		{want: "add the result to results: NOPERM", user: "resetkeys ~s"},
		{want: "no VISIBILITY", user: "-xgroup|cfgset", before: []any{"XGROUP", "CREATE", "s", "g", 0}},
		{want: "sets VISIBILITY 0", before: []any{"XPOLICY", "SET", "p", "MATCH", "s", "VISIBILITY", 0}},
		{want: "WRONGTYPE", before: []any{"SET", "s", "text"}},
		{want: "was deleted", during: []any{"DEL", "s"}},
		{want: "was deleted", during: []any{"XGROUP", "DESTROY", "s", "g"}},
		{want: "WRONGPASS", during: []any{"ACL", "DELUSER", "w"}},
	} {
		t.Run(c.want, func(t *testing.T) {
			r := newRig(t, redis.Options{Username: "w", Password: "secret"}, "user w on >secret ~* +@all "+c.user)
			r.add("a")
			if c.before != nil {
				r.do(c.before...)
			}
			err := r.q.Work(r.ctx, "g", func(_ context.Context, m *queue.Message) error {
				if c.during != nil {
					r.do(c.during...)
				} else {
					m.SetResult("results", m.Fields)
					if !strings.Contains(c.want, "result") {
						t.Error("a handler runs although the worker cannot work")
					}
				}
				return nil
			}, queue.Concurrency(2))
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v", err)
			}
		})
	}
}
