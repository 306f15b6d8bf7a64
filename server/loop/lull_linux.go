package loop

import "time"

// Go takes the processor from a thread that has slept in the kernel for 10 ms. When that thread
// comes back, Go's sysmon thread wakes some sixty times in a row. At 80 commands a second this
// would take fifteen times the CPU of the commands. So after one long sleep a loop waits in Go's
// network poller, where it keeps no processor. Such a wait costs more than a sleep in the kernel,
// so the loop goes back there when commands arrive frequently again.
const (
	// lullEvents is the number of events without a long sleep that ends a lull. The extra cost of
	// these events about equals that of sysmon's wakeups after one sleep in the kernel.
	lullEvents = 128
	// shortestDoze is the shortest timeout for which a loop waits in Go's poller.
	shortestDoze = 500 * time.Millisecond
)

// lull is a time with pauses between commands.
type lull struct {
	netpoll     // open during the lull
	left    int // events until the lull ends
}

// end takes the descriptor out of Go's poller, which would otherwise wake a thread for each event.
func (l *lull) end() {
	if l.file != nil {
		_ = l.file.Close()
	}
	*l = lull{}
}

// paused begins a lull on a single server, or prolongs it.
func (s *sleeper) paused() {
	if s.parking.file == nil && s.lull.file == nil {
		_ = s.lull.open(s.fd) // without a spare descriptor, the loop goes on sleeping in the kernel
	}
	s.lull.left = lullEvents
}

// rest replaces wait during a lull.
func (s *sleeper) rest(timeout int) (n int, err error) {
	if timeout >= 0 && int64(timeout) < shortestDoze.Milliseconds() {
		n, err = s.sleep(timeout)
	} else {
		s.lull.limit(timeout)
		n, err = s.lull.wait(s)
	}
	l := &s.lull
	l.left -= n
	if l.left > 0 {
		return n, err
	}
	// If no processor is idle, Go takes the loop's processor even during short sleeps.
	l.left = lullEvents
	if spareProcessor() {
		l.end()
	}
	return n, err
}
