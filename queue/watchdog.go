package queue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

var errStuck = errors.New("the handler ignores its timeout")

// longRun is the time after which a job without a time limit is logged. Its heartbeats would keep a
// handler that hangs unnoticed.
const longRun = 15 * time.Minute

// watchdog carries out MaxStuck and CancelWhenCutOff, and logs long runs. It never waits for the
// network.
type watchdog struct {
	w     *worker
	stuck []*delivery // their handlers may still run, with or without their messages
}

func (dog *watchdog) run(ctx context.Context) {
	w := dog.w
	for sleep(ctx, min(w.heartbeatInterval(), 100*time.Millisecond)) {
		dog.stuck = slices.DeleteFunc(dog.stuck, func(d *delivery) bool { return d.returned.Load() })
		for _, d := range w.slots.running() {
			if int64(w.uptime()) >= d.longAt.Load() && d.run().deadline.IsZero() {
				d.longAt.Store(int64(Forever))
				d.log().Warn("job has run for 15 minutes, and has no time limit")
			}
			if d.stuckFor() > 0 {
				dog.watchStuck(d)
			} else if w.cancelWhenCutOff && d.run().ctx.Err() == nil && d.leaseIsOver(w.uptime()) {
				d.lose("the server was unreachable, or the process was paused or blocked")
			}
		}
		w.stuck.Store(int64(len(dog.stuck)))
	}
}

// watchStuck frees the slot of a stuck handler. The handler keeps its message for one VISIBILITY,
// so that no retry runs beside it, and its outcome counts.
func (dog *watchdog) watchStuck(d *delivery) {
	w := dog.w
	if !slices.Contains(dog.stuck, d) {
		dog.stuck = append(dog.stuck, d)
		n := len(dog.stuck)
		d.log().Error("handler is stuck", "stuck", n, "limit", *w.maxStuck)
		if n > *w.maxStuck {
			w.fail(fmt.Errorf("too many stuck handlers: %d still run after their timeout", n))
		}
		w.slots.vacate(d)
	}
	left := d.source.config.Load().visibility - d.stuckFor()
	if left <= 0 || d.lost.Load() || w.stopTimedOut.Load() || len(dog.stuck) > *w.maxStuck {
		o := d.outcomeOf(errStuck)
		if o.verb != deadLetter {
			o.delay = max(o.delay, left) // the handler may outlive a worker that stops
		}
		w.finish(d, o)
	}
}
