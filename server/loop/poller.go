package loop

import "time"

// poller tells a loop which of its sockets are ready. Only the loop may call its methods, except
// for wake.
type poller interface {
	// add begins to watch a socket for events, and change replaces these events. The end of the
	// connection, or an error on it, is always reported. Events are repeated until their cause is
	// gone.
	add(fd int, events uint32) error
	change(fd int, events uint32)
	// remove stops watching a socket until it is added again. close closes a socket, watched or
	// not; its number may be used again when close returns. A socket that was added must not be
	// closed in any other way.
	remove(fd int)
	close(fd int)
	// wait returns the sockets that are ready. It waits timeout ms at most, or for ever if that is
	// -1. The list is valid until the next call.
	wait(timeout int) ([]event, error)
	// paused may be called after a wait that took at least longSleep. The call is only an
	// optimization.
	paused()
	// wake ends the present wait, or the next one. It may be called from any goroutine.
	wake()
	// alarm makes a wait end after the given time at the latest.
	alarm(now time.Time, wait time.Duration)
	// free releases the poller's resources. wake must not be called any more.
	free()
}

// rewatch changes the events of a socket. One without events is not watched at all, or its end would
// be reported again and again.
func rewatch(p poller, fd int, before, events uint32) error {
	switch {
	case events == before:
	case events == 0:
		p.remove(fd)
	case before == 0:
		return p.add(fd, events)
	default:
		p.change(fd, events)
	}
	return nil
}

// event reports the state of a socket, as a combination of the constants below.
type event struct {
	events uint32
	fd     int32
}

// The events of a socket, with the numbers of poll(2) and epoll.
const (
	readable  = 0x1
	writable  = 0x4
	broken    = 0x8    // the connection has an error
	hungUp    = 0x10   // the connection has ended in both directions
	halfEnded = 0x2000 // the other side sends no more
)

// longSleep is the shortest wait that counts as a pause between commands.
const longSleep = 8 * time.Millisecond
