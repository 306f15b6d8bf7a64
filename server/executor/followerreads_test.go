package executor_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// fakeLogs is a session.ReplicaLogs whose waits end with a value on done.
type fakeLogs struct {
	received, applied uint64
	done              chan struct{}
}

func (l *fakeLogs) Progress(int) (received, applied uint64) { return l.received, l.applied }

func (l *fakeLogs) AwaitApplied(ctx context.Context, _ int, _ uint64) error {
	select {
	case <-l.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func TestFollowerReadsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, logs := newSentinelNode(t), &fakeLogs{received: 5, applied: 4, done: make(chan struct{})}
		r.node.Logs = logs
		r.elect(second)
		s := r.client("a").s
		s.NetIn, s.FollowerReads.InputEnd = 1, 2
		r.talk("a: PING\na: EXISTS k\ntick 100\na< +PONG")
		logs.received, logs.applied = 6, 5
		logs.done <- struct{}{}
		synctest.Wait()
		r.talk("tick 0\na< :0")

		s.NetIn++ // of the same pipeline
		r.talk("a: EXISTS k\na< :0")

		s.NetIn++
		r.talk("a: MULTI\na: DBSIZE\na: EXEC\na< +OK +QUEUED")
		time.Sleep(time.Second) // entry 6 becomes overdue
		r.talk("tick 0\na< *1[:0]")
		s.NetIn, logs.received = 4, 7
		r.talk("a: EXISTS k\na< :0")

		s.NetIn, logs.applied = 5, 6 // the follower is catching up
		r.talk("a: EXISTS k\na<")
	})
}
