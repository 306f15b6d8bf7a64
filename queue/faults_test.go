package queue_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
	"github.com/streamd/streamd/tests/suite"
)

func TestResultWaitsForRoom(t *testing.T) {
	for _, end := range []string{"room", "stop", "timeout"} {
		t.Run(end, func(t *testing.T) {
			r := newRig(t, redis.Options{})
			r.run("XADD out 1 a b; XCFGSET out MAXLEN 1 OVERFLOW REJECT; XADD low 1 a b; XADD low 2 a b")
			r.add("a", "b", "c")
			timeout := time.Hour
			if end == "timeout" {
				timeout = time.Millisecond
			}
			var runs, others atomic.Int64
			stop, ended := r.start(func(_ context.Context, m *queue.Message) error {
				if m.Stream == "low" {
					others.Add(1)
					return nil
				}
				runs.Add(1)
				m.SetResult("out", m.Fields)
				return nil
			}, queue.LowerPriority("low"), queue.Attempts(1), queue.ResultTimeout(timeout), queue.StopTimeout(0))
			r.until("the other stream", func() bool { return others.Load() == 2 })
			left := "[a1 b1 c1]"
			switch end {
			case "room":
				r.run("XCFGSET out MAXLEN 0")
				r.until("the results", func() bool { return r.do("XLEN", "out") == int64(4) })
				r.want("runs", runs.Load(), "3")
				left = "[]"
			case "timeout":
				r.awaitLog("result still refused")
			}
			stop()
			r.want("Work", <-ended, "<nil>")
			r.want("left", r.rest(), left)
		})
	}
}

func TestStuckHandlers(t *testing.T) {
	suite.Long(t, "the worker waits for the handlers")
	r := newRig(t, redis.Options{})
	r.add("hangs", "good", "hangs", "unread")
	var probe queue.Probe
	stop, ended := r.start(func(_ context.Context, m *queue.Message) error {
		if m.Fields["name"] == "hangs" {
			<-r.ctx.Done()
		}
		return nil
	}, queue.Timeout(time.Millisecond), queue.MaxStuck(1), queue.Attempts(1), queue.Report(&probe))
	defer stop()
	r.until("the probe", func() bool { return probe.Health().Stuck == 1 && probe.Health().Running == 1 })
	r.wantError(<-ended, "too many stuck handlers: 2")
	r.want("deaths", r.logged("message is dead"), "2")
	r.want("logged, dead, left", []any{r.logged("handler is stuck"), r.do("XLEN", "{s}:dead"), r.rest()}, "[2 2 [unread1]]")
}

// TestLateResult ends a stuck handler while its slot is taken. That must free no second slot.
func TestLateResult(t *testing.T) {
	suite.Long(t, "the worker waits for the handler")
	r := newRig(t, redis.Options{})
	r.add("late", "next", "last")
	var replaced atomic.Bool
	r.workOff(func(_ context.Context, m *queue.Message) error {
		switch m.Fields["name"] {
		case "late":
			r.until("the next job", replaced.Load)
			m.SetResult("out", m.Fields)
		case "next":
			replaced.Store(true)
			r.until("the outcome", func() bool { return r.do("EXISTS", "out", "{s}:dead") != int64(0) })
			r.want("unread", r.admin.XInfoGroups(r.ctx, "s").Val()[0].Lag, "1")
		}
		return nil
	}, queue.Timeout(time.Millisecond), queue.Attempts(1))
	r.want("results, dead", []any{r.do("XLEN", "out"), r.do("XLEN", "{s}:dead")}, "[1 0]")
}

// TestSentinelWithoutLeader fails to dial as go-redis does after the null reply of a Sentinel.
func TestSentinelWithoutLeader(t *testing.T) {
	var elected atomic.Bool
	r := newRig(t, redis.Options{DialerRetries: 1, Dialer: func(_ context.Context, network, addr string) (net.Conn, error) {
		if !elected.Load() {
			return nil, fmt.Errorf("all sentinels are unreachable: %w", redis.Nil)
		}
		return net.Dial(network, addr)
	}})
	stop, ended := r.start(succeed)
	added := make(chan string)
	go func() { added <- r.addNamed("a") }()
	r.awaitLog("no Sentinel knows a leader")
	elected.Store(true)
	<-added
	r.awaitLog("worker started")
	stop()
	r.want("Work", <-ended, "<nil>")
}

func TestCancelWhenCutOff(t *testing.T) {
	var cut atomic.Bool
	r := newRig(t, intercepting("xdelivery", func() error {
		if cut.Load() {
			return io.EOF
		}
		return nil
	}))
	r.run("XPOLICY SET p MATCH s VISIBILITY 300ms BACKOFF 0")
	r.add("a")
	var cause error
	r.workOff(func(ctx context.Context, _ *queue.Message) error {
		if cause == nil {
			cut.Store(true)
			r.until("the cancellation", func() bool { return ctx.Err() != nil })
			cause = context.Cause(ctx)
			cut.Store(false)
		}
		return nil
	}, queue.CancelWhenCutOff())
	r.want("cause", cause, queue.ErrLost.Error())
	r.awaitLog("delivery lost")
}

// TestHeartbeatsGoOn blocks one reply for good, and wants further heartbeats for the message.
func TestHeartbeatsGoOn(t *testing.T) {
	suite.Long(t, "it waits for heartbeats")
	var beats atomic.Int64
	r := newRig(t, intercepting("\r\n1-0\r\n", func() error {
		if beats.Add(1) == 1 {
			<-t.Context().Done()
		}
		return nil
	}))
	r.run("XPOLICY SET p MATCH s VISIBILITY 4s")
	r.add("a")
	r.workOff(func(context.Context, *queue.Message) error {
		r.until("the next heartbeat", func() bool { return beats.Load() > 1 })
		return nil
	})
}

func TestLargeMessagesComeAlone(t *testing.T) {
	var r *rig
	var first atomic.Int64
	r = newRig(t, intercepting("xreadgroup", func() error {
		first.CompareAndSwap(0, r.admin.XPending(r.ctx, "s", "g").Val().Count)
		return nil
	}))
	large := strings.Repeat("x", 500_000)
	r.add(large, large, large)
	r.workOff(succeed, queue.Concurrency(50))
	r.want("messages of the first read", first.Load(), "1")
}

// TestFilteredBacklog has more rejected messages than one read with MAXSIZE examines.
func TestFilteredBacklog(t *testing.T) {
	r := newRig(t, redis.Options{})
	r.do("EVAL", "for i = 1, 20000 do redis.call('XADD', 's', '*', 'name', i) end return 1", 0)
	r.do("XGROUP", "CREATE", "s", "g", 0, "FILTER", ".name == 20000")
	r.want("messages", r.rest(), "[200001]")
}

// refusingHook answers the first two commands with this beginning as a server without memory does.
type refusingHook struct {
	command  string
	refusals atomic.Int64
}

func (*refusingHook) DialHook(next redis.DialHook) redis.DialHook          { return next }
func (*refusingHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }

func (h *refusingHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		if strings.HasPrefix(cmds[0].String(), h.command) && h.refusals.Add(1) <= 2 {
			cmds = []redis.Cmder{redis.NewCmd(ctx, "EVAL", "return redis.error_reply('OOM no memory')", 0)}
		}
		return next(ctx, cmds)
	}
}

func TestWorkerWaitsForMemory(t *testing.T) {
	for _, command := range []string{"xgroup create", "xreadgroup"} {
		t.Run(command, func(t *testing.T) {
			r := newRig(t, redis.Options{})
			r.client.AddHook(&refusingHook{command: command})
			r.q = queue.New(struct{ redis.UniversalClient }{r.client}, "s") // so the worker uses the hook
			r.add("a")
			r.want("messages, warnings", []any{r.rest(), r.logged("OOM no memory")}, "[[a1] 1]")
		})
	}
}
