package main

import (
	"os"
	"runtime"
	"sync"
	"time"
)

// spareFor is how long the spare processor is kept after background work ends. The delay exists
// because changing GOMAXPROCS briefly stops all goroutines.
const spareFor = time.Second

// spareProcessor gives Go more processors than the machine has while there is background work.
// Otherwise this work and the garbage collector could use all processors. Go's scheduler takes a
// processor away only after 10 to 20 ms, and clients would wait that long. With a spare processor
// the kernel decides which thread runs, and it knows that background work has a low priority.
type spareProcessor struct {
	mu    sync.Mutex // guards the fields below, and the number of processors
	works int        // how many background tasks are running
	added bool
}

// begin is passed as server.Options.Beside.
func (p *spareProcessor) begin() (end func()) {
	if os.Getenv("GOMAXPROCS") != "" {
		return func() {}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.works++; !p.added {
		p.added = true
		runtime.GOMAXPROCS(withSpare(runtime.GOMAXPROCS(0)))
	}
	return p.end
}

// withSpare returns the GOMAXPROCS to use instead of n. It avoids 2, 3 and 6. The garbage collector
// uses a quarter of the processors, and with these counts it gets its share as time slices on each
// processor. An event loop queued behind such a slice waits for up to a quarter of the whole
// collection.
func withSpare(n int) int {
	if n == 5 {
		return 7
	}
	return max(n+1, 4)
}

func (p *spareProcessor) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.works--; p.works == 0 {
		time.AfterFunc(spareFor, p.remove)
	}
}

// remove removes the spare processor, unless there is background work again.
func (p *spareProcessor) remove() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.works == 0 && p.added {
		p.added = false
		runtime.SetDefaultGOMAXPROCS()
	}
}
