package history

import (
	"context"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/resp"
)

// lateJob is a server with one delayed job, which falls due right after a client was told that
// there is none.
type lateJob struct{ due, acked bool }

func (l *lateJob) Do(_ context.Context, args ...string) (resp.Value, Class, error) {
	v := array()
	there := l.due && !l.acked
	switch args[0] {
	case "XREADGROUP":
		if there {
			v = oneStream("jobs", []Entry{{ID{1, 1}, "job1"}})
		}
		l.due = true
	case "XACK":
		l.acked = true
		v = integerReply(1)
	case "XPENDING":
		v = array(integerReply(0))
	case "XDELAYED":
		if !l.due {
			v = array(bulk("1-1"))
		}
	case "XLEN":
		v = integerReply(0)
		if there {
			v = integerReply(1)
		}
	}
	return v, Done, nil
}

// TestQueueFinish: a job that falls due while Finish looks for further jobs does not count as lost.
func TestQueueFinish(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		q := Queue{
			Key:        "jobs",
			Backoff:    time.Second,
			MaxDeliver: 3,
			jobs:       map[string]*queueJob{"job1": {value: "job1", due: time.Now(), added: Done}},
		}
		if err := q.Finish(t.Context(), &lateJob{}); err != nil {
			t.Error(err)
		}
	})
}
