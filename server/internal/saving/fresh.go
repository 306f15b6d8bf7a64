package saving

import (
	"context"
	"errors"
)

// Fresh returns when a snapshot that began after the call is complete. Unlike the other methods it
// takes the host's lock itself, and clients are served meanwhile.
func (v *Saver) Fresh(ctx context.Context) error {
	v.host.Lock()
	defer v.host.Unlock()
	if err := v.await(ctx); err != nil {
		return err
	}
	switch {
	case v.host.Stopping():
		return errors.New("the server is closing")
	case v.host.Shards()[0].Machine.Source().Partial:
		return errors.New("the server is still copying the keys of its source")
	case !v.running:
		if err := v.start(true); err != nil { // as a rewrite, which does not warn about bundles
			return err
		}
	}
	if err := v.await(ctx); err != nil {
		return err
	}
	return v.lastErr
}

// Final writes a last snapshot, unless the newest one has all changes. It takes the host's lock.
// The server runs no more commands. Errors are logged, and lose nothing: the log has all changes.
func (v *Saver) Final(ctx context.Context) {
	v.host.Lock()
	defer v.host.Unlock()
	v.wantSave, v.wantRewrite, v.final = false, false, true
	if v.await(ctx) != nil || v.running || !v.host.Shards()[0].Logged() {
		return
	}
	if log := v.options.Log; log != nil && log.Snapshot().Index == log.Written() {
		return
	}
	if v.start(true) == nil {
		_ = v.await(ctx) // closing the shards aborts the snapshot
	}
}

// await releases the lock until the current snapshot has ended.
func (v *Saver) await(ctx context.Context) error {
	if done := v.Running(); done != nil {
		v.host.Unlock()
		defer v.host.Lock()
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}
