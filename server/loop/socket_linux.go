package loop

import (
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// read calls read(2); n is 0 with an error.
func read(fd int, p []byte) (n int, err error) { return call(unix.SYS_READ, fd, p, 0) }

// write calls write(2); n is 0 with an error.
func write(fd int, p []byte) (n int, err error) { return call(unix.SYS_WRITE, fd, p, 0) }

// receive and send do what read and write do. They are for sockets, where they avoid the kernel's
// file system layer.
func receive(fd int, p []byte) (n int, err error) { return call(unix.SYS_RECVFROM, fd, p, 0) }
func send(fd int, p []byte) (n int, err error) {
	return call(unix.SYS_SENDTO, fd, p, unix.MSG_NOSIGNAL)
}

// call makes a system call with the arguments descriptor, buffer, length, flags, and no address.
func call(number uintptr, fd int, p []byte, flags uintptr) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	n, _, errno := syscall.Syscall6(number, uintptr(fd), uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)), flags, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

func accept(fd int) (int, unix.Sockaddr, error) {
	return unix.Accept4(fd, unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
}

// newSocket returns a TCP socket that never blocks.
func newSocket(family int) (fd int, err error) {
	return unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
}

const (
	keepIdleOption = unix.TCP_KEEPIDLE
	// pollEnd asks poll(2) whether the other side has ended, even if there is unread input.
	pollEnd = halfEnded
)

// GiveUpAfter makes the kernel close a connection if sent data is not acknowledged within timeout.
func GiveUpAfter(fd int, timeout time.Duration) error {
	return os.NewSyscallError("setsockopt TCP_USER_TIMEOUT",
		unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(timeout.Milliseconds())))
}

// acknowledge makes the kernel acknowledge received data at once. Otherwise the kernel would wait
// for output to carry the acknowledgement, and a client that waits for the acknowledgement before
// it sends more would lose 40 ms.
func acknowledge(fd int) { _ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_QUICKACK, 1) }

// unpaced turns off pacing for connections within the machine. Such connections have no congestion,
// but on systems that use BBR by default each reply would wait for a timer.
func unpaced(fd int) { _ = unix.SetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, "reno") }

// maxUnsentBytes bounds the output that waits in a socket for a client that does not read. The
// kernel would take 4 MiB for each, and charge them to the container. Bytes in flight come on top,
// so a long link keeps its speed.
const maxUnsentBytes = 256 << 10

// limitUnsent applies maxUnsentBytes to a TCP socket.
func limitUnsent(fd int) {
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsentBytes)
}

// unacknowledged returns how many bytes of output the kernel still has.
func unacknowledged(fd int) (int, error) { return unix.IoctlGetInt(fd, unix.TIOCOUTQ) }

// roundTrip returns the kernel's estimate of the round trip time, 0 for sockets within this
// machine.
func roundTrip(fd int) time.Duration {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return 0
	}
	return time.Duration(info.Rtt) * time.Microsecond
}

// silence returns how long ago the newest input came, 0 for sockets within this machine.
func silence(fd int) time.Duration {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return 0
	}
	return time.Duration(info.Last_data_recv) * time.Millisecond
}
