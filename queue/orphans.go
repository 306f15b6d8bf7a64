package queue

import (
	"context"
	"errors"
	"maps"
	"net"
	"sync"
	"time"
)

const (
	// A read may stay blocked at the server after its connection has broken, but not for orphanWait.
	orphanWait = time.Second
	orphanPage = 1000
	// A message that the network cannot carry would be read first for ever, and block all others.
	// Such a network falls silent, so the message is left to VISIBILITY after maxSilences. A
	// connection that is cut says little about the message, and does not count.
	maxSilences = 3
	// Only a message that was alone in its reply is left. To find it, reads begin again with one
	// message. Their limit doubles with each reply, and ends beyond maxReadLimit.
	maxReadLimit = 1024
	// Messages that went to other workers stay in orphans.losses until it has this size.
	maxLosses = 10_000
)

// orphans gives back the messages of reads whose replies were lost. They would otherwise fail an
// attempt after VISIBILITY, without having run.
type orphans struct {
	w *worker

	// mu guards the fields below. A refill holds it, so that no search takes its messages for orphans.
	mu        sync.Mutex
	failedAt  time.Time // of the last read that failed; zero: no search is owed
	searched  bool      // once since then
	silent    bool      // that read timed out
	alone     bool      // it asked for one message
	losses    map[streamID]loss
	readLimit int // 0: none
}

type streamID struct{ stream, id string }

// loss counts the silences of a message since it last arrived.
type loss struct {
	silences int
	left     string // the receipt of the delivery that is left to VISIBILITY
}

// noteRead notes the result of a read, which asked for one message if alone. The caller holds mu.
func (o *orphans) noteRead(reply any, err error, alone bool) {
	if err != nil && o.w.retryable(err) {
		o.failedAt = time.Now()
		o.searched = false
		o.silent = isSilence(err)
		o.alone = alone
		o.readLimit = 0 // unless the search finds suspects
	}
	if reply != nil {
		o.readLimit *= 2
	}
	if o.readLimit > maxReadLimit {
		o.readLimit = 0
	}
	if len(o.losses) == 0 {
		return
	}
	for _, s := range o.w.sources {
		for _, entry := range entriesOf(reply, s.stream) {
			if parts := as[[]any](entry); len(parts) > 0 {
				delete(o.losses, streamID{s.stream, as[string](parts[0])})
			}
		}
	}
}

func isSilence(err error) bool {
	var failure net.Error
	return errors.As(err, &failure) && failure.Timeout()
}

// beginRefill takes mu, and reports whether it did. While a search is owed, only the reader reads.
func (o *orphans) beginRefill() bool {
	if !o.mu.TryLock() {
		return false
	}
	if !o.failedAt.IsZero() || o.readLimit > 0 {
		o.mu.Unlock()
		return false
	}
	return true
}

func (o *orphans) endRefill() { o.mu.Unlock() }

// read sends a read after the search that is due, and repeats both until the server answers.
func (o *orphans) read(ctx context.Context, l *link, command []any) (reply any, err error) {
	count := as[int](command[maxCountAt])
	err = l.retry(ctx, func() (err error) {
		if err := o.search(ctx, l); err != nil {
			return err
		}
		command[maxCountAt] = o.limit(count)
		reply, err = l.once(ctx, command...)
		o.mu.Lock()
		defer o.mu.Unlock()
		o.noteRead(reply, err, command[maxCountAt] == 1)
		return err
	})
	return reply, err
}

// limit returns how many messages a read may ask for, if there is room for count.
func (o *orphans) limit(count int) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.readLimit > 0 {
		return min(count, o.readLimit)
	}
	return count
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
	if o.losses == nil || len(o.losses) > maxLosses {
		o.losses = map[streamID]loss{}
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
			if receipt != "" && !known[receipt] && o.mayGiveBack(s, id, receipt) {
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
	if o.silent {
		o.countSilence(s, found)
	}
	s.log.Info("gave back messages whose reply was lost", "count", len(found))
	return nil
}

// mayGiveBack reports false for a delivery that is left to VISIBILITY, and warns once of each.
func (o *orphans) mayGiveBack(s *source, id, receipt string) bool {
	key := streamID{s.stream, id}
	lost := o.losses[key]
	if o.alone && o.silent && lost.silences >= maxSilences && lost.left != receipt {
		lost.left = receipt
		o.losses[key] = lost
		s.log.Warn("message never arrives, and is left to VISIBILITY", "id", id)
	}
	return lost.left != receipt
}

// countSilence also forgets the suspects that were not in this reply. Otherwise each later silence
// among them would shrink the reads again.
func (o *orphans) countSilence(s *source, found []*delivery) {
	again := map[streamID]bool{}
	for _, d := range found {
		key := streamID{s.stream, d.id}
		again[key] = true
		lost := o.losses[key]
		lost.silences++
		o.losses[key] = lost
		if lost.silences >= maxSilences {
			o.readLimit = 1
		}
	}
	maps.DeleteFunc(o.losses, func(key streamID, lost loss) bool {
		return key.stream == s.stream && !again[key] && lost.left == ""
	})
}
