package executor

import (
	"context"

	"github.com/streamd/streamd/internal/workers"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
)

// waitAction is the waitKind of a command that waits for an action, which runs without the lock.
const waitAction = waitSync + 1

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
	return ex.act(&waiter{s: s, spec: spec, kind: waitAction, shard: ex.shards[0]}, later)
}

func (ex *Executor) act(w *waiter, later command.Later) Outcome {
	ctx, cancel := context.WithCancel(ex.workers.Context())
	w.cancel = cancel
	ex.parkWait(w, 0)
	ex.workers.Occupy(func() { ex.runAction(ctx, w, later) })
	return Parked
}

// delay parks s until its reply is due. A transaction or a script cannot wait.
func (ex *Executor) delay(s *session.Session, spec *command.Spec, c *command.Ctx) Outcome {
	if s.Deny {
		s.W.Error(errQueuedWait)
		return Done
	}
	ex.parkWait(&waiter{s: s, spec: spec, kind: waitAction, shard: ex.shards[0], answer: c.Delayed}, max(c.DelayMS, 1))
	return Parked
}

// answerAside answers a query without the lock. If the reply reports changes that are not settled
// yet, the reply is held until they are.
func (ex *Executor) answerAside(c *call, find func() func(*resp.Writer)) Outcome {
	s, sh, since := c.s, c.shard, c.shard.Index()
	sh.Show()
	ex.remember(c)
	return ex.act(&waiter{s: s, spec: c.spec, kind: waitAction, shard: sh, seen: sh.Bit()}, func(context.Context) func(*resp.Writer) {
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

// runAction carries out an action and sends its answer to w.
func (ex *Executor) runAction(ctx context.Context, w *waiter, later command.Later) {
	answer := later(ctx)
	ex.Lock()
	defer ex.Unlock()
	ex.workers.Vacate()
	if w.heapPos < 0 || ex.stopping {
		return // the client has left
	}
	ex.BeginBatch()
	defer ex.EndBatch()
	ex.finish(w, answer)
	ex.node.Tracking.Flush()
}
