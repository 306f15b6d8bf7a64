package queue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

var errStuck = errors.New("the handler ignores its timeout")

// watchdog carries out MaxStuck and CancelWhenCutOff. It never waits for the network.
type watchdog struct {
	w     *worker
	stuck []*delivery // abandoned; their handlers may still run
}

func (dog *watchdog) run(ctx context.Context) {
	w := dog.w
	for sleep(ctx, min(w.heartbeatInterval(), 100*time.Millisecond)) {
		dog.stuck = slices.DeleteFunc(dog.stuck, func(d *delivery) bool { return d.returned.Load() })
		for _, d := range w.slots.running() {
			if deadline, ok := d.ctx.Deadline(); ok && time.Since(deadline) > lastWait {
				dog.abandon(d)
			} else if w.cancelWhenCutOff && d.ctx.Err() == nil && d.leaseIsOver(w.uptime()) {
				d.lose("the server was unreachable, or the process was paused or blocked")
			}
		}
	}
}

// abandon fails the attempt of a stuck handler, and frees its slot.
func (dog *watchdog) abandon(d *delivery) {
	dog.stuck = append(dog.stuck, d)
	n := len(dog.stuck)
	d.log().Error("handler is stuck", "stuck", n, "limit", *dog.w.maxStuck)
	if n > *dog.w.maxStuck {
		dog.w.fail(fmt.Errorf("too many stuck handlers: %d still run after their timeout", n))
	}
	dog.w.finish(d, d.outcomeOf(errStuck))
}
