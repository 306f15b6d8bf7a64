package executor

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/coldread"
	"github.com/streamd/streamd/server/machine"
)

// retryOnDisk is the end of retry for a read that may need bundles.
func (ex *Executor) retryOnDisk(w *waiter) (served bool) {
	s, sh := w.s, w.shard
	var j *coldread.Job
	switch {
	case w.load == nil:
		j = ex.disk.newJob()
	case w.load.busy:
		return false
	default:
		j, w.load = w.load.job, nil
	}
	servable := false
	err := ex.disk.reader.Try(j, sh.Machine, func() { servable = sh.Machine.Servable(w.op, ex.nowMS) })
	length, failed, gaps := s.W.Len(), s.W.Failed, len(s.W.Gaps)
	if err == nil && servable {
		if ex.refusedNow(w) {
			return true
		}
		err = ex.attemptOp(j, sh, s, w.op, func() { served = ex.answerWaiter(w) })
	}
	switch {
	case err == coldread.ErrNotLoaded:
		l := &load{job: j}
		w.load = l
		ex.startLoad(l, func() {
			if w.load == l { // else the client has left, and another may have its waiter
				ex.lookAgain(w)
			}
		})
		return false
	case err != nil:
		ex.finish(w, func(to *resp.Writer) { to.Error(coldread.Reply(err, sh.Machine, w.op.DB, nil)) })
		return true
	}
	if ex.disk.endJob(j, s, gaps); served {
		ex.served(w, length, failed)
	}
	return served
}

// lookAgain makes the next tick try w, and the clients behind it.
func (ex *Executor) lookAgain(w *waiter) {
	ex.parked.wakeKeysOf(w)
	ex.parked.lookNow(w)
	ex.options.Sooner()
}

func (p *parking) wakeKeysOf(w *waiter) {
	for i := range w.spots {
		p.wake(w.spots[i].line.queue, machine.Ready)
	}
}
