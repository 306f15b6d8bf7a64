package main

import (
	"os"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// lookEvery is how often the load is checked. A burst of load may therefore run on a single
	// processor for up to this long.
	lookEvery = 100 * time.Millisecond
	// calmFor is how long the load must be low before one processor is enough.
	calmFor = 2 * time.Second
	// busyShare and calmShare are loads, in processors. Above busyShare all processors are used;
	// below calmShare one is enough.
	busyShare, calmShare = 0.9, 0.7
)

// fitProcessors makes Go use one processor while a node of a cluster has little to do. A write
// passes through a dozen goroutines. With more processors each step may wake another thread, which
// costs more than the work itself. calm reports whether one processor is used now. end restores the
// normal number.
func fitProcessors() (calm func() bool, end func()) {
	var one atomic.Bool
	if os.Getenv("GOMAXPROCS") != "" {
		return one.Load, func() {}
	}
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		defer runtime.SetDefaultGOMAXPROCS()
		tick := time.NewTicker(lookEvery)
		defer tick.Stop()
		p := processors{since: time.Now(), used: processorTime()}
		for {
			select {
			case <-stop:
				return
			case now := <-tick.C:
				before := p.one
				p.one = p.few(now, processorTime())
				one.Store(p.one)
				switch {
				case p.one == before:
				case p.one:
					runtime.GOMAXPROCS(1)
				default:
					runtime.SetDefaultGOMAXPROCS()
				}
			}
		}
	}()
	return one.Load, func() {
		close(stop)
		<-stopped
	}
}

// processors decides whether one processor is enough.
type processors struct {
	one   bool
	calm  time.Duration // how long the load has been low
	since time.Time     // time of the last check
	used  time.Duration // processor time that the process had used at the last check
}

// few reports whether one processor is enough. used is the total processor time so far.
func (p *processors) few(now time.Time, used time.Duration) bool {
	passed := now.Sub(p.since)
	share := float64(used-p.used) / float64(max(passed, 1))
	p.since, p.used = now, used
	switch {
	case share > busyShare:
		p.calm = 0
		return false
	case share < calmShare:
		p.calm += passed
	default:
		p.calm = 0
	}
	return p.one || p.calm >= calmFor
}

// processorTime returns the processor time that this process has used.
func processorTime() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
