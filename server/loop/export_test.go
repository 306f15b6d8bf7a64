package loop

import (
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// RefusalPause is the shortest pause after which input may be an answer to a refusal.
const RefusalPause = refusalPause

// MaxRefusalTime is the time after which a refusal ends in any case.
const MaxRefusalTime = maxRefusalTime

// Unacknowledged is how many bytes that were written to a socket the other side has not taken.
func Unacknowledged(fd int) (int, error) { return unacknowledged(fd) }

// WatchRests returns how many replies of the loop's connections go on; gone is called for each once nothing holds what it is
// written from. Under the executor's lock, and only while none of them can go on.
func (l *Loop) WatchRests(gone func()) int {
	n := 0
	for c := range l.conns.all {
		for _, at := range c.later {
			n++
			runtime.SetFinalizer(at.gap.Rest, func(any) { gone() })
		}
	}
	return n
}

// AwaitReports lets the goroutines of a portable poller report n sockets, as epoll does at once. It
// gives up after a second, because the loop may have taken some reports already.
func (l *Loop) AwaitReports(n int) {
	p, ok := l.poller.(sizedSockets).poller.(*portable)
	if !ok {
		return
	}
	for range 1000 { // a pause of the machine counts once
		<-time.After(time.Millisecond)
		p.mu.Lock()
		reported := len(p.stirred)
		p.mu.Unlock()
		if reported >= n {
			return
		}
	}
}

// SendBufferBytes is the SO_SNDBUF of the tests' unix sockets, which Linux doubles. The default of a
// machine may be a few KiB or many MiB. Tests need 64 KiB to fit into a socket, and 1 MiB not to.
const SendBufferBytes = 104 << 10

// sizeSocket applies SendBufferBytes to a unix socket, and leaves other sockets alone.
func sizeSocket(fd int) error {
	local, err := unix.Getsockname(fd)
	if _, ok := local.(*unix.SockaddrUnix); !ok {
		return err
	}
	return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, SendBufferBytes)
}

// SizeSockets makes a loop that has not started apply SendBufferBytes to its unix sockets.
func (l *Loop) SizeSockets() { l.poller = sizedSockets{l.poller} }

type sizedSockets struct{ poller }

func (s sizedSockets) add(fd int, events uint32) error {
	if err := sizeSocket(fd); err != nil {
		return err
	}
	return s.poller.add(fd, events)
}

// DivertAlarms makes a loop that has not started call set instead of setting its alarm.
func (l *Loop) DivertAlarms(set func(due time.Time)) { l.poller = divertedAlarms{l.poller, set} }

type divertedAlarms struct {
	poller
	set func(due time.Time)
}

func (d divertedAlarms) alarm(now time.Time, wait time.Duration) { d.set(now.Add(wait)) }
