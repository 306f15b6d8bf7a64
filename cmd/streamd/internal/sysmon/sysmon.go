// Package sysmon keeps Go's monitor thread from waking many times during each sync of a node.
//
// That thread looks for blocked system calls, every 10 ms in a busy program. But once it has seen
// all processors idle, it starts again at 20 µs. A node is idle between any two replicated writes,
// so the monitor causes half of its context switches.
//
// A processor does not count as idle while its goroutine sleeps in the kernel. So while syncs are
// frequent, a Damper adds a processor and sleeps on it. Nothing but speed depends on this, and the
// monitor still takes the processor from a call that a stalled disk blocks.
package sysmon

import (
	"os"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// Syncs are frequent if there are burstSyncs of them within burstTime. With fewer, the naps
	// would cost more than they save.
	burstSyncs = 16
	burstTime  = 100 * time.Millisecond
	// linger is how long a Damper goes on after a burst. Changing the number of processors stops
	// all goroutines for a moment, so it must be rare.
	linger = time.Second
	// napMS is below the 10 ms after which the monitor takes a goroutine's processor.
	napMS = 8
)

// Damper slows the monitor down while syncs are frequent. A process has one at most.
type Damper struct {
	nap func()

	mu     sync.Mutex // guards the fields below
	syncs  int        // number of syncs since began
	began  time.Time
	until  time.Time // when run ends, unless another burst comes
	active bool      // run has a goroutine
}

// New returns a Damper. It does nothing if GOMAXPROCS is set in the environment, or while Go has
// only one processor, which the monitor must take from a sync at once.
func New() *Damper { return &Damper{nap: nap} }

func nap() {
	_, _ = unix.Poll(nil, napMS) // a signal may end it early
	runtime.Gosched()
}

// Synced counts a sync. It may be called from any goroutine.
func (d *Damper) Synced() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.syncs++
	if d.syncs < burstSyncs {
		return
	}
	now := time.Now()
	if now.Sub(d.began) <= burstTime {
		d.until = now.Add(linger)
		if !d.active && os.Getenv("GOMAXPROCS") == "" && runtime.GOMAXPROCS(0) > 1 {
			d.active = true
			go d.run()
		}
	}
	d.syncs, d.began = 0, now
}

func (d *Damper) run() {
	runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1)
	for !d.expire() {
		d.nap()
	}
}

// expire gives the processor back if the last burst is long ago, and reports whether it did.
func (d *Damper) expire() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Now().Before(d.until) {
		return false
	}
	runtime.SetDefaultGOMAXPROCS()
	d.active = false
	return true
}
