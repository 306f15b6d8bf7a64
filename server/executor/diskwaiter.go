package executor

import (
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/internal/coldread"
)

// waiterHost is the part of the executor that serves a blocked client.
type waiterHost interface {
	refusedNow(w *waiter) bool
	answerWaiter(w *waiter) bool
	served(w *waiter, before, failed int)
	finish(w *waiter, answer func(*resp.Writer))
}

// retry attempts a blocked read that may need bundles, and reports whether it was served.
func (d *diskReads) retry(w *waiter, host waiterHost) (served bool) {
	s, sh := w.s, w.shard
	var j *coldread.Job
	switch {
	case w.load == nil:
		j = d.newJob()
	case w.load.busy:
		return false
	default:
		j, w.load = w.load.job, nil
	}
	servable := false
	err := d.reader.Try(j, sh.Machine, func() { servable = sh.Machine.Servable(w.op, d.clock.nowMS) })
	length, failed, gaps := s.W.Len(), s.W.Failed, len(s.W.Gaps)
	if err == nil && servable {
		if host.refusedNow(w) {
			return true
		}
		err = d.attemptOp(j, sh, s, w.op, func() { served = host.answerWaiter(w) })
	}
	switch {
	case err == coldread.ErrNotLoaded:
		l := &load{job: j}
		w.load = l
		d.startLoad(l, func() {
			// If w.load has changed, the client has left, and w may now belong to another client.
			if w.load == l {
				d.parked.reschedule(w)
			}
		})
		return false
	case err != nil:
		host.finish(w, func(to *resp.Writer) { to.Error(coldread.Reply(err, sh.Machine, w.op.DB, nil)) })
		return true
	}
	d.endJob(j, s, gaps)
	if served {
		host.served(w, length, failed)
	}
	return served
}
