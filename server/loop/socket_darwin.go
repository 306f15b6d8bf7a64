package loop

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

const (
	keepIdleOption = unix.TCP_KEEPALIVE
	// pollEnd asks poll(2) whether the other side has ended, even if there is unread input.
	pollEnd = unix.POLLHUP
)

// GiveUpAfter makes the kernel close a connection if sent data is not acknowledged within timeout.
func GiveUpAfter(fd int, timeout time.Duration) error {
	return os.NewSyscallError("setsockopt TCP_RXT_CONNDROPTIME",
		unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_RXT_CONNDROPTIME, int(timeout.Seconds())))
}

// unacknowledged returns how many bytes of output the kernel still has.
func unacknowledged(fd int) (int, error) {
	return unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_NWRITE)
}

// roundTrip returns the kernel's estimate of the round trip time, 0 for sockets within this
// machine.
func roundTrip(fd int) time.Duration {
	info, err := unix.GetsockoptTCPConnectionInfo(fd, unix.IPPROTO_TCP, unix.TCP_CONNECTION_INFO)
	if err != nil {
		return 0
	}
	return time.Duration(info.Srtt) * time.Millisecond
}
