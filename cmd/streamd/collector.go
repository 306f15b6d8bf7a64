package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// By default Go collects garbage when the heap has doubled. This suits heaps that take long to
// scan, but entries lie in blocks without pointers. So the program allows garbage in proportion to
// the work of a collection, and never more than Go would.
const (
	defaultGCPercent = 100
	minGCPercent     = 7
	minGarbage       = 32 << 20
	garbagePerScan   = 4 // bytes of garbage for each byte that a collection has to scan

	// tuneRetryDelay is the time between two attempts while the server reads its snapshot.
	tuneRetryDelay = 50 * time.Millisecond
)

// gcPercent returns the collector's setting for a heap with so many live bytes, and so many bytes
// that may contain pointers.
func gcPercent(live, scanned uint64) int {
	garbage := max(minGarbage, garbagePerScan*scanned)
	return int(min(max(100*garbage/max(live, 1), minGCPercent), defaultGCPercent))
}

// tuneCollector adjusts the garbage collector after each of its runs, until end is called. It does
// nothing if the user has set GOGC.
func tuneCollector() (end func()) {
	if os.Getenv("GOGC") != "" {
		return func() {}
	}
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		var again <-chan time.Time
		for collected := nextCollection(); ; {
			select {
			case <-stop:
				debug.SetGCPercent(defaultGCPercent)
				return
			case <-collected:
				collected = nextCollection()
			case <-again:
			}
			if !adjustCollector() {
				again = time.After(tuneRetryDelay)
			}
		}
	}()
	return func() {
		close(stop)
		<-stopped
	}
}

// nextCollection returns a channel that is closed after the next run of the garbage collector.
// Unlike a timer, it does not wake an idle server.
func nextCollection() <-chan struct{} {
	collected := make(chan struct{})
	runtime.AddCleanup(new(*byte), func(c chan struct{}) { close(c) }, collected)
	return collected
}

// adjustCollector fits the collector's setting to the heap. It reports false and changes nothing
// while the server has raised the setting to read its snapshot.
func adjustCollector() bool {
	s := []metrics.Sample{{Name: "/gc/gogc:percent"}, {Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"}}
	metrics.Read(s)
	if s[0].Value.Uint64() > defaultGCPercent {
		return false
	}
	now, want := int(s[0].Value.Uint64()), gcPercent(s[1].Value.Uint64(), s[2].Value.Uint64())
	if max(now-want, want-now) > now/8 { // each change stops all goroutines for a moment
		debug.SetGCPercent(want)
	}
	return true
}
