package queue

import (
	"context"
	"errors"
	"slices"
)

// sendHeartbeats keeps the running deliveries alive, and refreshes the group's options, until ctx
// ends.
func (w *worker) sendHeartbeats(ctx context.Context) {
	l := &link{w: w}
	defer l.close()
	for sleep(ctx, w.config.Load().heartbeatInterval()) {
		if err := errors.Join(w.extend(ctx, l), w.refreshConfig(ctx, l)); err != nil && ctx.Err() == nil {
			w.fail(err)
		}
	}
}

// extend restarts the VISIBILITY of the running deliveries, and cancels those that are lost.
func (w *worker) extend(ctx context.Context, l *link) error {
	batch := slices.DeleteFunc(w.running(), func(d *delivery) bool {
		return d.ctx.Err() != nil && !errors.Is(context.Cause(d.ctx), ErrStopped)
	})
	if len(batch) == 0 {
		return nil
	}
	reply, err := l.do(ctx, w.deliveryCommand("EXTEND", batch)...)
	for i, extended := range as[[]any](reply) {
		if extended == int64(0) {
			batch[i].cancel(ErrLost)
		}
	}
	return err
}
