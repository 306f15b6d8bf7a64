package loop

import (
	"errors"
	"os"
	"syscall"
	"time"
)

// Go takes the processor from a thread that has slept in the kernel for 10 ms. When that thread
// comes back, Go's watcher thread wakes some sixty times in a row. At 80 commands a second this
// would take fifteen times the CPU of the commands. So after one long sleep a loop waits in Go's
// network poller, where it keeps no processor. Such a wait costs more than a sleep in the
// kernel, so the loop goes back there when commands come densely again.
const (
	// lullEvents is how many events without a long sleep end a lull. Their extra cost is about that
	// of the watcher's wakes after a sleep in the kernel.
	lullEvents = 128
	// shortestDoze is the shortest timeout for which a loop waits in Go's poller.
	shortestDoze = 500 * time.Millisecond
)

// lull is a time with pauses between commands.
type lull struct {
	file *os.File // a duplicate of the epoll descriptor, in Go's poller; nil: there is no lull
	raw  syscall.RawConn
	left int // events until the lull ends
}

// begin gives the descriptor fd to Go's poller. If that fails, as it does when the process has no
// descriptor to spare, the loop goes on sleeping in the kernel.
func (l *lull) begin(fd int) {
	if file, raw, err := pollable(fd); err == nil {
		l.file, l.raw = file, raw
	}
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
	if s.watch == nil && s.lull.file == nil {
		s.lull.begin(s.fd)
	}
	s.lull.left = lullEvents
}

// rest is wait during a lull.
func (s *sleeper) rest(timeout int) (n int, err error) {
	if timeout >= 0 && int64(timeout) < shortestDoze.Milliseconds() {
		n, err = s.sleep(timeout)
	} else {
		n, err = s.doze(timeout)
	}
	l := &s.lull
	if l.left -= n; l.left > 0 {
		return n, err
	}
	// Without an idle processor, Go takes the loop's even during short sleeps.
	if l.left = lullEvents; spareProcessor() {
		l.end()
	}
	return n, err
}

// doze waits in Go's poller.
func (s *sleeper) doze(timeout int) (n int, err error) {
	var deadline time.Time
	if timeout > 0 {
		deadline = time.Now().Add(time.Duration(timeout) * time.Millisecond)
	}
	_ = s.lull.file.SetReadDeadline(deadline) // pollable has checked that deadlines work
	failed := s.lull.raw.Read(func(uintptr) bool {
		n, err = s.look()
		return n > 0 || err != nil
	})
	if failed != nil && !errors.Is(failed, os.ErrDeadlineExceeded) {
		return 0, failed
	}
	return n, err
}
