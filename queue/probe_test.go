package queue_test

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/queue"
)

func TestProbe(t *testing.T) {
	var cut atomic.Bool
	r := newRig(t, intercepting("x", func() error {
		if cut.Load() {
			return io.EOF
		}
		return nil
	}))
	var probe queue.Probe
	await := func(want string) {
		r.Helper()
		r.until(want, func() bool { return fmt.Sprint(probe.Health()) == want })
	}
	r.want("before", probe.Health(), "{true false starting 0 0}")
	r.add("a")
	release := make(chan bool)
	stop, ended := r.start(func(context.Context, *queue.Message) error {
		<-release
		return nil
	}, queue.Report(&probe), queue.Concurrency(2), queue.StopTimeout(time.Minute))
	await("{true true  1 0}")
	r.wantError(r.q.Work(r.ctx, "g", succeed, queue.Report(&probe)), "another worker")
	cut.Store(true)
	await("{true false waiting for the server 1 0}")
	cut.Store(false)
	await("{true true  1 0}")
	stop()
	await("{true false stopping 1 0}")
	close(release)
	r.want("Work, after", []any{<-ended, probe.Health()}, "[<nil> {false false stopped 0 0}]")

	err := r.q.Work(r.ctx, "g", succeed, queue.Report(&probe), queue.Attempts(0))
	r.want("after an error", probe.Health(), fmt.Sprintf("{false false %v 0 0}", err))
}
