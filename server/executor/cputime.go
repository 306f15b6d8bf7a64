package executor

import (
	"syscall"
	"time"
)

const (
	// minCPUMeasured is how long a command must take for the slow log to report its processor
	// time, as in Redis.
	minCPUMeasured = 10 * time.Millisecond
	// cpuReadEvery limits how often the processor time is read before commands, because each
	// reading is a system call. Work that was done since the reading counts for the command too.
	cpuReadEvery = minCPUMeasured / 2
)

// cpuClock gives the slow log an upper bound for the processor time of a command
// (off-cpu-tracking). It reads the time of the whole process, because a goroutine may move to
// another thread.
type cpuClock struct {
	used time.Duration // processor time at the last reading; 0: there was none
	next time.Duration // uptime at which the next reading is due
}

// readCPU keeps the last reading fresh. It is called before commands that may take long, so quick
// ones pay nothing.
func (t *timing) readCPU() {
	if c := &t.cpu; t.clock.uptime >= c.next && t.node.Settings.OffCPUTracking() {
		c.used, c.next = processTime(), t.clock.uptime+cpuReadEvery
	}
}

// cpuSince returns an upper bound for the processor time of a command that has just ended, 0 if it
// is not measured. The argument before is a reading from before the command; took is the duration
// of the command.
func (t *timing) cpuSince(before, took time.Duration) time.Duration {
	if took < minCPUMeasured || !t.node.Settings.OffCPUTracking() {
		return 0
	}
	now := processTime()
	if now == 0 {
		return 0
	}
	return min(max(now-before, time.Microsecond), took)
}

// processTime returns the processor time of all threads of the process, or 0 if the system does not
// report it.
func processTime() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
