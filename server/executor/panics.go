package executor

import (
	"fmt"
	"runtime/debug"
	"time"

	"github.com/streamd/streamd/server/machine"
)

// maxCause bounds how many characters of a panic's text are stored with a key on hold.
const maxCause = 500

// Guard gives the machine of a shard its list of keys on hold. From then on, a panic in timed work
// puts the key on hold and ends the process. Guard is called before the machine gets its data.
func (o *Options) Guard(shard int, m *machine.Machine) {
	if o.Holds == nil {
		return
	}
	now := o.Clock
	if now == nil {
		now = time.Now
	}
	m.SetHolds(o.Holds.Of(shard))
	m.Panicked = func(reason any, keys []machine.Hold) {
		for i := range keys {
			keys[i].Cause, keys[i].SinceMS = fmt.Sprintf("%.*s", maxCause, fmt.Sprint(reason)), now().UnixMilli()
		}
		err := o.Holds.Add(shard, keys)
		for _, h := range keys {
			about := o.Logger.With("db", h.DB, "key", o.Node.Settings.ForLog(h.Key), "work", h.Work)
			if err != nil {
				about.Error("the timed work of a key has panicked, and the key cannot be put on hold", "err", err)
			} else {
				about.Error("the timed work of a key has panicked; the next start puts the key on hold")
			}
		}
		o.Abort(reason, debug.Stack())
	}
}

// abortAtPanic ends the process at a panic, while the lock is still held. Functions that change the
// state defer it after Unlock. Otherwise other goroutines would get the lock and see a half-done
// op, and an HTTP handler would even recover.
func (ex *Executor) abortAtPanic() {
	if ex.options.Abort == nil {
		return
	}
	if reason := recover(); reason != nil {
		ex.options.Abort(reason, debug.Stack())
	}
}
