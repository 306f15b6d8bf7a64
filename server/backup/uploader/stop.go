package uploader

import (
	"context"
	"time"
)

const (
	// flushWithin is how long a shutdown waits for the target. The next start, or the next leader,
	// uploads the rest.
	flushWithin = 2 * time.Second
	closeWithin = 5 * time.Second
	// Nodes that stop together get in each other's way, so they try several times.
	stopTries = 4
	stopPause = 50 * time.Millisecond
)

// Flush uploads all shards of which this node has a replica. A node calls it before it retires,
// because the others may lose their majority with it.
func (u *Uploader) Flush() {
	u.within(flushWithin, func(ctx context.Context) { _ = u.lastRound(ctx, true) }) // Close reports errors
}

// Close uploads the last changes of the shards that this node leads, and ends the Uploader. The
// server has stopped answering, and its log is still open.
func (u *Uploader) Close() {
	u.closing.Store(true)
	u.within(closeWithin, func(ctx context.Context) {
		if led, _ := u.led(); led == 0 {
			return
		}
		u.awaitFirstBases(ctx, closeWithin/2)
		if err := u.lastRound(ctx, false); err != nil && !refused(err) && !passing(err) {
			u.Logger.Warn("the last changes are not in the backup; the next start uploads them", "err", err)
		}
	})
	u.cancel()
	u.within(0, func(context.Context) { u.running.Wait() })
	u.Target.Close()
}

// within runs work for a limited time. It abandons work that does not return when its context ends,
// as on a hanging mount.
func (u *Uploader) within(limit time.Duration, work func(context.Context)) {
	ctx, cancel := context.WithTimeout(u.ctx, limit)
	defer cancel()
	done := make(chan struct{})
	go func() {
		defer close(done)
		work(ctx)
	}()
	select {
	case <-done:
	case <-time.After(limit + time.Second):
	}
}

func (u *Uploader) lastRound(ctx context.Context, copies bool) error {
	pause(ctx, time.Millisecond) // a moment has only the frames of earlier milliseconds
	p := pass{copies: copies, stopMS: u.nowMS()}
	for try := 1; ; try++ {
		if err := u.round(ctx, p); err == nil || refused(err) || try == stopTries || !pause(ctx, stopPause) {
			return err
		}
	}
}

// pause waits, and reports whether ctx is still alive.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
