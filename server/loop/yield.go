package loop

import (
	"runtime"
	"sync/atomic"
	"time"
	_ "unsafe" // for go:linkname
)

// Go's watcher thread takes the processor from a goroutine that has not called the scheduler for
// 10 ms, even while it sleeps in the kernel. The watcher then wakes some fifty times in a row, at
// the price of 4 % of the CPU. So a loop calls the scheduler before that happens.
const (
	// yieldEvery is how often a loop makes the cheap call. The loop may then sleep for the rest of
	// the 10 ms.
	yieldEvery = 2 * time.Millisecond
	// giveWayEvery is how often a loop lets all other goroutines run where processors are scarce.
	giveWayEvery = 8 * time.Millisecond
)

// runningLoops counts the loops of all servers in the process.
var runningLoops atomic.Int32

// spareProcessor reports whether Go has a processor besides those that the loops may occupy.
func spareProcessor() bool { return int(runningLoops.Load()) < runtime.GOMAXPROCS(0) }

// goyield is runtime.Gosched for the goroutines of this processor alone. Unlike Gosched it wakes no
// other thread, and the caller does not move to one. Go keeps it for programs that link to it
// (go.dev/issue/67401).
//
//go:linkname goyield runtime.goyield
func goyield()

// yielder calls Go's scheduler for a loop.
type yielder struct {
	clustered bool // commands pass through many goroutines, which compete for the processors
	last      time.Time
}

// yield calls the scheduler if that is due.
func (y *yielder) yield(now time.Time) {
	switch since := now.Sub(y.last); {
	case since < yieldEvery:
	case !y.clustered && spareProcessor():
		y.last = now
		goyield()
	case since >= giveWayEvery:
		y.last = now
		runtime.Gosched()
	}
}
