package main

import (
	"errors"
	"log/slog"
	"math"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/streamd/streamd/server/settings"
)

const (
	// memoryEvery is how often the limit is read again, because it can change while a container
	// runs.
	memoryEvery = 10 * time.Second
	// heapShare is the percentage of the limit that Go's heap may use before garbage is collected
	// at any cost. The rest is for the kernel's socket buffers, and for stacks.
	heapShare = 90
)

// givenHeapLimit is GOMEMLIMIT. It can only lower the limit, because the budget of memory relies on
// collections before the container is full.
var givenHeapLimit = debug.SetMemoryLimit(-1)

// fitMemory makes Go's garbage collector keep the process within the memory of its container or
// machine. By default the collector waits until the heap has doubled since its last run, and the
// system might kill the process before then. limit returns the size of that memory, or 0 if it is
// unknown. end stops the periodic check of the limit.
func fitMemory(logger *slog.Logger) (limit func() int64, end func()) {
	var maxCount atomic.Int64
	cgroup, system := keepingLast(memlimit.FromCgroup), keepingLast(memlimit.FromSystem)
	look := func() {
		now := readMemoryLimit(cgroup, system)
		if before := maxCount.Swap(now); now == before {
			return
		}
		logger.Info("memory limit", "bytes", now)
		debug.SetMemoryLimit(min(givenHeapLimit, heapLimit(now)))
	}
	look()
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		tick := time.NewTicker(memoryEvery)
		defer tick.Stop()
		for {
			select {
			case <-stop:
				return
			case <-tick.C:
				look()
			}
		}
	}()
	return maxCount.Load, func() {
		close(stop)
		<-stopped
	}
}

// applyDisableTHP turns off transparent huge pages, unless disable-thp is no. To form a huge page,
// the kernel refills memory that the heap has given back, and no budget sees that. Child processes
// inherit the change, so tools that run the user's programs must not call it.
func applyDisableTHP(st *settings.Settings, logger *slog.Logger) {
	if value, _ := st.Get("disable-thp"); value == "no" {
		return
	}
	if err := disableHugePages(); err != nil {
		logger.Warn("cannot turn off transparent huge pages: if the kernel uses them, set GODEBUG=disablethp=1", "err", err)
	}
}

// keepingLast returns a source that repeats its last limit when a read fails, as it does while the
// process has no free file descriptor.
func keepingLast(read memlimit.Provider) memlimit.Provider {
	var last uint64
	return func() (uint64, error) {
		switch n, err := read(); {
		case err == nil:
			last = n
		case errors.Is(err, memlimit.ErrNoLimit):
			last = 0
		}
		return last, nil
	}
}

// limitHeap is fitMemory for a tool. It looks once, and returns how much the heap may use.
func limitHeap() int64 {
	limit := heapLimit(readMemoryLimit(memlimit.FromCgroup, memlimit.FromSystem))
	debug.SetMemoryLimit(min(givenHeapLimit, limit))
	return limit
}

// heapLimit returns how much Go's heap may use if the process may use limit.
func heapLimit(limit int64) int64 {
	if limit == 0 {
		return math.MaxInt64
	}
	return limit / 100 * heapShare
}

// readMemoryLimit returns the lowest limit that the sources report, 0 if none reports one.
func readMemoryLimit(sources ...memlimit.Provider) (least int64) {
	for _, read := range sources {
		n, err := read()
		if err == nil && n > 0 && n < math.MaxInt64 && (least == 0 || int64(n) < least) {
			least = int64(n)
		}
	}
	return least
}
