package loop

import (
	"errors"
	"os"
	"syscall"
	"time"
)

// Go takes the processor from a thread that has slept in the kernel for 10 ms. When that thread
// comes back, Go's watcher thread wakes some sixty times in a row. At 80 commands a second this
// would take eight times the CPU of the commands. So after one long sleep a loop waits in Go's
// network poller, where the watcher sleeps on. Such a wait costs more than a sleep in the kernel,
// so the loop goes back there when commands come densely again.
const (
	// longSleep is the shortest sleep that begins or prolongs a lull.
	longSleep = 8 * time.Millisecond
	// lullWaits is how many shorter sleeps in a row end a lull. Their extra cost is about that of the
	// watcher's wakes at the end of one lull and the beginning of the next.
	lullWaits = 128
)

// lull is a time with pauses between commands.
type lull struct {
	file *os.File // a duplicate of the epoll descriptor, in Go's poller; nil: there is no lull
	raw  syscall.RawConn
	left int // short sleeps until the lull ends
}

// end takes the descriptor out of Go's poller, which would otherwise wake a thread for each event.
func (l *lull) end() {
	if l.file != nil {
		_ = l.file.Close()
	}
	*l = lull{}
}

// rest is wait on a single server.
func (s *sleeper) rest(timeout int) (n int, err error) {
	l, began := &s.lull, time.Since(started)
	if l.file == nil {
		n, err = s.sleep(timeout)
	} else {
		n, err = s.doze(timeout)
	}
	switch {
	case time.Since(started)-began >= longSleep:
		if l.file == nil {
			// Without a descriptor to spare, the loop goes on sleeping in the kernel.
			l.file, l.raw, _ = pollable(s.fd)
		}
		l.left = lullWaits
	case l.file != nil:
		if l.left--; l.left > 0 {
			break
		}
		// Without an idle processor, Go takes the loop's even during short sleeps.
		if l.left = lullWaits; spareProcessor() {
			l.end()
		}
	}
	return n, err
}

// started lets rest read only the monotonic clock.
var started = time.Now()

// doze waits in Go's poller.
func (s *sleeper) doze(timeout int) (n int, err error) {
	if file := s.lull.file; timeout > 0 {
		_ = file.SetReadDeadline(time.Now().Add(time.Duration(timeout) * time.Millisecond))
		defer func() { _ = file.SetReadDeadline(time.Time{}) }()
	}
	failed := s.lull.raw.Read(func(uintptr) bool {
		n, err = s.look()
		return n > 0 || err != nil
	})
	if failed != nil && !errors.Is(failed, os.ErrDeadlineExceeded) {
		return 0, failed
	}
	return n, err
}
