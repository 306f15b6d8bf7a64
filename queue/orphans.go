package queue

import (
	"context"
	"sync"
	"time"
)

const (
	// A read may stay blocked at the server after its connection has broken, but not for orphanWait.
	orphanWait = time.Second
	orphanPage = 1000
)

// orphans gives back the messages of reads whose replies were lost. They would otherwise fail an
// attempt after VISIBILITY, without having run.
type orphans struct {
	w *worker

	// mu guards the fields below. A refill holds it, so that no search takes its messages for orphans.
	mu       sync.Mutex
	failedAt time.Time // of the last read that failed; zero: no search is owed
	searched bool      // once since then
}

// noteRead notes the error of a read. The caller holds mu.
func (o *orphans) noteRead(err error) {
	if err != nil && o.w.retryable(err) {
		o.noteFailure()
	}
}

// noteFailure makes searches owed. The caller holds mu.
func (o *orphans) noteFailure() {
	o.failedAt = time.Now()
	o.searched = false
}

// searchSoon has the reader search now and after orphanWait, even if all slots are taken.
func (o *orphans) searchSoon() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.noteFailure()
	o.w.slots.interrupt()
	time.AfterFunc(orphanWait, o.w.slots.interrupt)
}

// beginRefill takes mu, and reports whether it did. While a search is owed, only the reader reads.
func (o *orphans) beginRefill() bool {
	if !o.mu.TryLock() {
		return false
	}
	if !o.failedAt.IsZero() {
		o.mu.Unlock()
		return false
	}
	return true
}

func (o *orphans) endRefill() { o.mu.Unlock() }

// read sends a read after the search that is due, and repeats both until the server answers.
func (o *orphans) read(ctx context.Context, l *link, command []any) (reply any, err error) {
	err = l.retry(ctx, func() (err error) {
		if err := o.search(ctx, l); err != nil {
			return err
		}
		reply, err = l.once(ctx, command...)
		o.mu.Lock()
		defer o.mu.Unlock()
		o.noteRead(err)
		return err
	})
	return reply, err
}

// search looks for orphans right after a failure, and again after orphanWait. It returns only
// errors that are worth a retry.
func (o *orphans) search(ctx context.Context, l *link) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.failedAt.IsZero() {
		return nil
	}
	last := time.Since(o.failedAt) >= orphanWait
	if o.searched && !last {
		return nil
	}
	known := map[string]bool{} // all messages of a read share its receipt
	for _, d := range o.w.slots.all() {
		known[d.receipt] = true
	}
	for _, s := range o.w.sources {
		if err := o.giveBack(ctx, l, s, known); o.w.retryable(err) {
			return err
		} else if err != nil {
			s.log.Warn("cannot look for messages whose reply was lost", "error", err)
			last = true
		}
	}
	o.searched = true
	if last {
		o.failedAt = time.Time{}
	}
	return nil
}

// giveBack ends the worker's deliveries in one stream whose receipts are not known. A waiting retry
// has no receipt, and IDLE leaves out those that are not due.
func (o *orphans) giveBack(ctx context.Context, l *link, s *source, known map[string]bool) error {
	var found []*delivery
	for start, more := "-", true; more; {
		reply, err := l.once(ctx, "xpending", s.stream, s.group, "IDLE", 1,
			start, "+", orphanPage, o.w.consumer, "WITHRECEIPTS")
		if err != nil {
			return err
		}
		rows := as[[]any](reply)
		more = len(rows) == orphanPage
		for _, row := range rows {
			var parts [5]any
			copy(parts[:], as[[]any](row))
			id, receipt := as[string](parts[0]), as[string](parts[4])
			start = "(" + id
			if receipt != "" && !known[receipt] {
				found = append(found, &delivery{source: s, id: id, receipt: receipt})
			}
		}
	}
	if len(found) == 0 {
		return nil
	}
	if _, err := l.once(ctx, deliveryCommand(giveBack, found)...); err != nil {
		return err
	}
	s.log.Info("gave back messages whose reply was lost", "count", len(found))
	return nil
}
