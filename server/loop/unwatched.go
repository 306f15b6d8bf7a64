package loop

import (
	"errors"
	"io"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// Unwatched returns a TCP connection whose reads and writes bypass Go's scheduler on Linux. They
// never block: Go waits until the socket is ready, and the call itself only copies. Ordinary calls
// would each wake the scheduler's monitor thread, which watches for blocking calls. This matters on
// an idle node, which does little but send and receive heartbeats. A connection that is not TCP is
// returned unchanged.
func Unwatched(conn net.Conn) net.Conn {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return conn
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return conn
	}
	return &unwatched{tcp, raw}
}

type unwatched struct {
	net.Conn
	raw syscall.RawConn
}

// maxCopyBytes is the most that one call copies. During the call the processor does nothing else,
// and cannot even respond to the garbage collector's requests.
const maxCopyBytes = 64 << 10

// Read implements io.Reader.
func (c *unwatched) Read(b []byte) (n int, err error) {
	if len(b) == 0 {
		return 0, nil
	}
	outside := c.raw.Read(func(fd uintptr) bool {
		n, err = persist(receive, int(fd), b[:min(len(b), maxCopyBytes)])
		return !errors.Is(err, unix.EAGAIN)
	})
	switch {
	case outside != nil:
		return 0, outside
	case err != nil:
		return 0, c.failed("read", err)
	case n == 0:
		return 0, io.EOF
	}
	return n, nil
}

// Write implements io.Writer.
func (c *unwatched) Write(b []byte) (n int, err error) {
	outside := c.raw.Write(func(fd uintptr) bool {
		for n < len(b) && err == nil {
			var sent int
			sent, err = persist(send, int(fd), b[n:min(len(b), n+maxCopyBytes)])
			n += sent
		}
		if errors.Is(err, unix.EAGAIN) {
			err = nil
			return false
		}
		return true
	})
	if outside != nil {
		return n, outside
	}
	if err != nil {
		err = c.failed("write", err)
	}
	return n, err
}

// persist repeats a call that was interrupted by a signal.
func persist(call func(int, []byte) (int, error), fd int, b []byte) (n int, err error) {
	for {
		if n, err = call(fd, b); !errors.Is(err, unix.EINTR) {
			return n, err
		}
	}
}

// failed returns an error in the form of package net.
func (c *unwatched) failed(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}
