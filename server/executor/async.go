package executor

import (
	"context"

	"github.com/streamd/streamd/internal/workers"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
)

const errQueuedWait resp.Error = "ERR Command not allowed inside a transaction"

// await parks s and starts a goroutine that calls later(ctx) to get the answer. If the client
// leaves, its answer is dropped; the cluster still completes what it has begun.
func (ex *Executor) await(s *session.Session, spec *command.Spec, later command.Later) Outcome {
	switch {
	case s.Deny:
		s.W.Error(errQueuedWait)
		return Done
	case !ex.workers.Accepts():
		s.W.Error(workers.ErrBusy)
		return Done
	}
	return ex.act(s, spec, 0, later)
}

// act parks s while later runs on a goroutine, and then sends its answer. seen has the Bit of each
// shard that the answer depends on.
func (ex *Executor) act(s *session.Session, spec *command.Spec, seen uint64, later command.Later) Outcome {
	t := ex.tasks.park(s, spec, session.TaskRuns)
	t.seen = seen
	var answer func(*resp.Writer)
	ex.tasks.start(t, func(ctx context.Context) { answer = later(ctx) }, func(wanted bool) {
		if !wanted {
			return
		}
		ex.BeginBatch()
		defer ex.EndBatch()
		before, failed := s.W.Len(), s.W.Failed
		answer(&s.W)
		ex.answerTask(t, before, failed)
		ex.node.Tracking.Flush()
	})
	return Parked
}

// answerAside answers a query without the lock. If the reply reports changes that are not settled
// yet, the reply is held until they are.
func (ex *Executor) answerAside(c *call, find func() func(*resp.Writer)) Outcome {
	s, sh, since := c.s, c.shard, c.shard.Index()
	sh.Show()
	ex.remember(c)
	defer ex.pressure.reserveResult(c, c.op.Kind)
	return ex.act(s, c.spec, sh.Bit(), func(context.Context) func(*resp.Writer) {
		var answer func(*resp.Writer)
		ex.giveWay(func() { answer = find() })
		return func(w *resp.Writer) {
			sh.Show()
			answer(w)
			if ex.replicated && !s.ReplyOff && !s.Skipping {
				s.NoteSince(sh.Bit(), since)
			}
		}
	})
}

// giveWay runs f on a goroutine of low priority, and waits for it. f must never take the lock,
// because a low-priority goroutine might hold the lock for a long time.
func (ex *Executor) giveWay(f func()) {
	done := make(chan struct{})
	ex.options.Background(func() {
		defer close(done)
		f()
	})
	<-done
}
