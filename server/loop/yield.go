package loop

import (
	"runtime"
	"sync/atomic"
	"time"
)

// yieldEvery is how often a busy loop lets other goroutines run. After 10 ms Go would take the
// processor away by itself, which costs more.
const yieldEvery = 8 * time.Millisecond

// runningLoops counts the loops of all servers in the process.
var runningLoops atomic.Int32

// spareProcessor reports whether Go has a processor besides those that the loops may occupy.
func spareProcessor() bool { return int(runningLoops.Load()) < runtime.GOMAXPROCS(0) }

// yielder calls Go's scheduler for a loop.
type yielder struct{ last time.Time }

// yield calls the scheduler if that is due.
func (y *yielder) yield(now time.Time) {
	if now.Sub(y.last) >= yieldEvery {
		y.last = now
		runtime.Gosched()
	}
}
