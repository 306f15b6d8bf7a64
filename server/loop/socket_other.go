//go:build darwin || freebsd

package loop

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// receive calls read(2); n is 0 with an error.
func receive(fd int, p []byte) (n int, err error) {
	n, err = unix.Read(fd, p)
	return max(n, 0), err
}

// send calls write(2); n is 0 with an error. On a closed connection Go turns the signal into the
// error EPIPE, for all descriptors but standard output and error.
func send(fd int, p []byte) (n int, err error) {
	n, err = unix.Write(fd, p)
	return max(n, 0), err
}

func write(fd int, p []byte) (n int, err error) { return send(fd, p) }

func accept(fd int) (int, unix.Sockaddr, error) {
	var from unix.Sockaddr
	fd, err := ownSocket(func() (nfd int, err error) {
		nfd, from, err = unix.Accept(fd)
		return nfd, err
	})
	return fd, from, err
}

// newSocket returns a TCP socket that never blocks.
func newSocket(family int) (fd int, err error) {
	return ownSocket(func() (int, error) { return unix.Socket(family, unix.SOCK_STREAM, 0) })
}

// ownSocket opens a non-blocking socket with open. No child process inherits it.
func ownSocket(open func() (int, error)) (fd int, err error) {
	syscall.ForkLock.RLock()
	if fd, err = open(); err == nil {
		unix.CloseOnExec(fd)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return -1, err
	}
	if err = unix.SetNonblock(fd, true); err != nil {
		_ = unix.Close(fd)
		return -1, err
	}
	return fd, nil
}

// acknowledge does nothing. Only Linux delays acknowledgements for long.
func acknowledge(int) {}

// unpaced does nothing. Only Linux applies TCP pacing to connections within the machine.
func unpaced(int) {}

// limitUnsent does nothing. These systems have small send buffers, and no containers to charge.
func limitUnsent(int) {}

// silence returns 0, as if the newest input had just come, because these systems do not report its
// age.
func silence(int) time.Duration { return 0 }
