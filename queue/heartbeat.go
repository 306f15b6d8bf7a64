package queue

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"
)

// beatsPerKeepCheck makes about a minute.
const beatsPerKeepCheck = 60

// lease returns the shortest lease of the worker's groups.
func (w *worker) lease() time.Duration {
	shortest := Forever
	for _, s := range w.sources {
		shortest = min(shortest, s.config.Load().lease())
	}
	return shortest
}

// heartbeatInterval is at most a second, so that a worker soon learns of a lost delivery or a
// shorter VISIBILITY.
func (w *worker) heartbeatInterval() time.Duration {
	return max(min(w.lease()/4, time.Second), 5*time.Millisecond)
}

// sendHeartbeats keeps the deliveries alive, and refreshes the groups' options, until ctx ends.
func (w *worker) sendHeartbeats(ctx context.Context) {
	l := &link{w: w}
	defer l.close()
	for beat := 1; sleep(ctx, w.heartbeatInterval()); beat++ {
		l.timeout = min(max(w.lease()/4, minHeartbeatTimeout), maxHeartbeatTimeout)
		if err := w.heartbeat(ctx, l); err != nil && ctx.Err() == nil {
			w.fail(err)
		}
		// One stream at a time and no retries, so that the next heartbeat is not late.
		if turn := beat % max(beatsPerKeepCheck, len(w.sources)); turn < len(w.sources) {
			w.sources[turn].keeper.check(func(args ...any) (any, error) { return l.once(ctx, args...) })
		}
	}
}

func (w *worker) heartbeat(ctx context.Context, l *link) error {
	var configs []*redis.Cmd
	err := l.retry(ctx, func() (err error) {
		configs, err = w.extend(ctx, l)
		return err
	})
	if missing(err) {
		return errDeleted
	} else if err != nil {
		return err
	}
	w.answeredAt.Store(int64(w.uptime()))
	for i, s := range w.sources {
		if err := s.adopt(ctx, l, parseGroupConfig(configs[i].Val())); err != nil {
			return w.errorOf(s, err)
		}
	}
	return nil
}

// extend restarts the VISIBILITY of the deliveries, and cancels those that are lost. It fetches the
// options of each group in the same round trip.
func (w *worker) extend(ctx context.Context, l *link) (configs []*redis.Cmd, err error) {
	if _, err := l.client(ctx); err != nil { // this may take long, so it comes before the choice
		return nil, err
	}
	var batches batchesBySource
	for _, d := range w.slots.all() {
		if !d.lost.Load() {
			batches.add(d, 1)
		}
	}
	var commands [][]any
	for _, batch := range batches {
		commands = append(commands, deliveryCommand("EXTEND", batch))
	}
	for _, s := range w.sources {
		commands = append(commands, s.configCommand())
	}
	sentAt := w.uptime()
	replies, err := l.send(ctx, commands)
	if err != nil {
		return nil, err
	}
	for i, batch := range batches {
		for j, extended := range as[[]any](replies[i].Val()) {
			if d := batch[j]; extended != int64(0) {
				d.confirmedAt.Store(int64(sentAt))
			} else if !d.done.Load() { // else its outcome may have overtaken the heartbeat
				d.lose(w.likelyCause(d))
			}
		}
	}
	return replies[len(batches):], firstError(replies)
}

// likelyCause says why the server has ended a delivery.
func (w *worker) likelyCause(d *delivery) string {
	switch {
	case w.failedAt.Load() > d.confirmedAt.Load():
		return "the server was unreachable"
	case d.leaseIsOver(w.uptime()):
		return "the process was paused or blocked"
	}
	return "another client took or ended it"
}
