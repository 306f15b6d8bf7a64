package loop

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// netpoll lets a loop wait for its epoll descriptor in Go's network poller, where it keeps neither
// a thread nor a processor.
type netpoll struct {
	file *os.File // nil: not open
	raw  syscall.RawConn
}

// open gives Go's poller a duplicate of fd, because closing an os.File closes its descriptor.
func (p *netpoll) open(fd int) error {
	own, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("duplicate a descriptor: %w", err)
	}
	err = unix.SetNonblock(own, true) // Go's poller refuses blocking descriptors
	file := os.NewFile(uintptr(own), "epoll")
	if err == nil {
		err = file.SetDeadline(time.Time{}) // fails if the poller has not taken the descriptor
	}
	if err == nil {
		p.raw, err = file.SyscallConn()
	}
	if err != nil {
		return errors.Join(err, file.Close())
	}
	p.file = file
	return nil
}

// limit ends the next wait after timeout ms, or never if that is -1. It undoes interrupt.
func (p *netpoll) limit(timeout int) {
	var deadline time.Time
	if timeout > 0 {
		deadline = time.Now().Add(time.Duration(timeout) * time.Millisecond)
	}
	_ = p.file.SetReadDeadline(deadline) // open has checked that deadlines work
}

// interrupt ends the current or next wait. It may be called from any goroutine.
func (p *netpoll) interrupt() { _ = p.file.SetReadDeadline(time.Unix(1, 0)) }

// wait returns the number of events once s has any, or 0 when the wait was ended.
func (p *netpoll) wait(s *sleeper) (n int, err error) {
	failed := p.raw.Read(func(uintptr) bool {
		n, err = s.sleep(0)
		return n > 0 || err != nil
	})
	if failed != nil && !errors.Is(failed, os.ErrDeadlineExceeded) {
		return 0, failed
	}
	return n, err
}
