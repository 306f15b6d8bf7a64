package loop

import (
	"time"

	"github.com/streamd/streamd/resp"
)

// A write that this node forwards must not arrive long after its client has given up and sent it
// elsewhere, because its IDMP token may be forgotten by then. A process that was suspended may
// still have such writes in its own buffers and in the kernel's. So each write carries its time of
// arrival, from this machine's monotonic clock, and is refused if it is too old when it is about to
// be sent. Writes that the kernel has already taken cannot be stopped: TCP may deliver them some
// seconds later.

const errLate resp.Error = "TRYAGAIN this waited too long on its way to the leader of the shard; nothing was done"

// awayFor is how long a loop may go without looking at its sockets before it asks the kernel how
// old their input is.
const awayFor = 250 * time.Millisecond

// lateAfter returns the age at which a write is too old to be forwarded. This is a little longer
// than the time for which commands wait for a leader and are retried.
func (l *Loop) lateAfter() time.Duration { return l.patience() + leastPatience }

// begin records when a round began.
func (l *Loop) begin() {
	now := time.Now()
	if now.Sub(l.now) >= longSleep {
		l.poller.paused()
	}
	l.away = now.Sub(l.began) > awayFor
	l.began = now
}

// dateInput records when the input that was just read arrived, allowing for the time that it may
// have waited in the kernel.
func (c *conn) dateInput() {
	c.came = c.l.began
	if !c.l.away {
		return
	}
	c.came = c.came.Add(-silence(c.fd))
}

// stillWanted resets the arrival time of waiting input, because the client has just got replies.
// The input was waiting for these replies, not for a suspended process, so the client has not given
// up.
func (c *conn) stillWanted() {
	if !c.l.away {
		c.came = c.l.began
	}
}
