package loop

import (
	"time"

	"golang.org/x/sys/unix"
)

const (
	keepIdleOption = unix.TCP_KEEPIDLE
	// pollEnd asks poll(2) whether the other side has ended, even if there is unread input.
	pollEnd = unix.POLLRDHUP

	maxUnackTime = 68         // TCP_MAXUNACKTIME: seconds
	fionWrite    = 0x40046677 // FIONWRITE: bytes in the send queue
)

// GiveUpAfter makes the kernel close a connection if sent data is not acknowledged within timeout.
// FreeBSD before 14 does not support the option; GiveUpAfter returns no error then.
func GiveUpAfter(fd int, timeout time.Duration) error {
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, maxUnackTime, int(timeout.Seconds()))
	return nil
}

// unacknowledged returns how many bytes of output the kernel still has.
func unacknowledged(fd int) (int, error) { return unix.IoctlGetInt(fd, fionWrite) }

// roundTrip returns maxRefusalTime, because this system does not report the round trip time. So a
// client never counts as having read an error before maxRefusalTime is over.
func roundTrip(int) time.Duration { return maxRefusalTime }
