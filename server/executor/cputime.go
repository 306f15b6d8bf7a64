package executor

import (
	"syscall"
	"time"
)

const (
	// leastCPUMeasured is how long a command must take for the slow log to tell its processor time,
	// as in Redis.
	leastCPUMeasured = 10 * time.Millisecond
	// cpuReadEvery bounds how often the processor time is read before commands: it is a system
	// call.
	cpuReadEvery = time.Millisecond
)

// cpuClock tells the slow log how long a command has computed at most (off-cpu-tracking). It reads
// the time of the whole process, because a goroutine may go on in another thread.
type cpuClock struct {
	used time.Duration // processor time at the last reading; 0: there was none
	next time.Duration // age of the executor from which on it is read again
}

// readCPU keeps the last reading fresh. It is called before commands that may take long, so quick
// ones pay nothing.
func (ex *Executor) readCPU() {
	if c := &ex.timing.cpu; ex.age >= c.next && ex.node.Settings.OffCPUTracking() {
		c.used, c.next = processTime(), ex.age+cpuReadEvery
	}
}

// cpuSince returns an upper bound for the processor time of a command that has just ended, 0 if it
// is not measured. before is a reading from before the command, and took its duration.
func (ex *Executor) cpuSince(before, took time.Duration) time.Duration {
	if took < leastCPUMeasured || !ex.node.Settings.OffCPUTracking() {
		return 0
	}
	now := processTime()
	if now == 0 {
		return 0
	}
	return min(max(now-before, time.Microsecond), took)
}

// processTime returns how long all threads of the process have computed, 0 if the system does not
// tell.
func processTime() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
