package queue_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/streamd/streamd/queue"
)

// losingRead loses the reply to the n-th read.
func losingRead(n int64) redis.Options {
	var replies atomic.Int64
	return intercepting("xreadgroup", func() error {
		if replies.Add(1) == n {
			return io.EOF
		}
		return nil
	})
}

func TestLostReadSpendsNoAttempt(t *testing.T) {
	for name, n := range map[string]int64{"read": 1, "refill": 2} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, losingRead(n))
			r.add("a", "b", "c")
			r.run("XGROUP CREATE s g 0 RETRY yes MAXDELIVER 1")
			r.want("runs", r.rest(), "[a1 b1 c1]")
		})
	}
}

func TestSearchLeavesRetriesAndRunningJobs(t *testing.T) {
	var lose atomic.Bool
	r := newRig(t, intercepting("xreadgroup", func() error {
		if lose.Swap(false) {
			return io.EOF
		}
		return nil
	}))
	const retries = 1100 // more than a page
	r.add(strings.Fields("runs" + strings.Repeat(" fails", retries) + " loses lost")...)
	done := make(chan struct{})
	var runs atomic.Int64
	stop, ended := r.start(func(_ context.Context, m *queue.Message) error {
		runs.Add(1)
		switch m.Fields["name"] {
		case "runs":
			<-done
		case "fails":
			return queue.Later(time.Hour)
		case "loses":
			lose.Store(true)
		case "lost":
			r.want("attempt", m.Attempt, "1")
			close(done)
		}
		return nil
	}, queue.Concurrency(2))
	r.until("the last job", func() bool { return runs.Load() >= retries+3 })
	stop()
	r.want("Work", <-ended, "<nil>")
	r.want("runs", runs.Load(), fmt.Sprint(retries+3))
}

func TestWorkerMayNotSearch(t *testing.T) {
	r := newRig(t, losingRead(1))
	r.add("a")
	r.run("XGROUP CREATE s g 0 RETRY yes VISIBILITY 1h; ACL SETUSER default -xpending")
	stop, ended := r.start(succeed)
	r.awaitLog("cannot look for messages whose reply was lost")
	stop()
	r.want("Work", <-ended, "<nil>")
}
