package loop

import (
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// sleeper waits for an epoll descriptor, or until it is woken.
//
// On a busy single server the loop sleeps in the kernel, because hardly any other goroutine runs;
// see lull for one that is not busy. On a node of a cluster a command passes through several
// goroutines. There the loop parks like any other goroutine, and Go wakes it when a connection is
// ready. So one thread can carry a command all the way. A loop with a thread of its own would have
// to be woken by another thread, and would have to wake other threads in turn.
type sleeper struct {
	fd     int
	events []unix.EpollEvent
	woken  atomic.Bool // wake was called, and the loop has not noticed yet

	wakefd  int     // on a single server: an eventfd, which fd watches too
	lull    lull    // on a single server
	parking netpoll // open on a node of a cluster
}

// open makes the sleeper wait for fd.
func (s *sleeper) open(fd int, clustered bool) (err error) {
	s.fd, s.events, s.wakefd = fd, make([]unix.EpollEvent, maxEvents), -1
	if clustered {
		return s.parking.open(fd)
	}
	if s.wakefd, err = unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC); err != nil {
		return fmt.Errorf("eventfd: %w", err)
	}
	return unix.EpollCtl(fd, unix.EPOLL_CTL_ADD, s.wakefd, &unix.EpollEvent{Events: readable, Fd: int32(s.wakefd)})
}

func (s *sleeper) close() {
	if s.parking.file != nil {
		_ = s.parking.file.Close() // nothing was written
		return
	}
	s.lull.end()
	_ = unix.Close(s.wakefd)
}

// wake ends a wait. It may be called from any goroutine.
func (s *sleeper) wake() {
	switch {
	case !s.woken.CompareAndSwap(false, true):
	case s.parking.file != nil:
		s.parking.interrupt()
	default:
		one := [8]byte{1}
		_, _ = write(s.wakefd, one[:]) // a full counter wakes the loop, too
	}
}

// heard resets wakefd after it became readable.
func (s *sleeper) heard() {
	var counter [8]byte
	_, _ = read(s.wakefd, counter[:])
	s.woken.Store(false)
}

// wait returns the number of events. It waits timeout ms at most, or for ever if that is -1.
func (s *sleeper) wait(timeout int) (n int, err error) {
	switch {
	case s.lull.file != nil:
		n, err = s.rest(timeout)
	case timeout == 0:
		n, err = s.sleep(0)
	case s.parking.file != nil:
		n, err = s.park(timeout)
	default:
		n, err = s.sleep(timeout)
	}
	if err != nil && errors.Is(err, unix.EINTR) {
		err = nil
	}
	return max(n, 0), err
}

// sleep waits in the kernel.
func (s *sleeper) sleep(timeout int) (int, error) {
	n, _, errno := syscall.Syscall6(unix.SYS_EPOLL_PWAIT, uintptr(s.fd),
		uintptr(unsafe.Pointer(&s.events[0])), uintptr(len(s.events)), uintptr(timeout), 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

// park waits as a goroutine, not in the kernel.
func (s *sleeper) park(timeout int) (int, error) {
	defer s.woken.Store(false) // the next round serves all wakes up to here
	s.parking.limit(timeout)
	if s.woken.Load() { // the call of limit may have undone an interrupt
		return s.sleep(0)
	}
	return s.parking.wait(s)
}
