package loop

import (
	"bytes"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
)

// Some client libraries send a whole pipeline again if its first command gets an error such as
// TRYAGAIN. So after such an error, the writes that the client had sent after that command are
// refused as well. Otherwise they would be carried out twice.
//
// All input that arrives before the client can have read the error belongs to that pipeline. The
// server can only guess when the client has read it. It relies on two facts: the client's machine
// acknowledges the error, and a client that is writing a pipeline does not pause. So the error
// counts as read if input comes after a pause longer than a round trip. During that pause all
// output must have been acknowledged, and no request may have been incomplete. A client that never
// pauses does not wait for answers before it sends more. Its writes are accepted again after
// maxRefusalTime.
const (
	refusalPause   = 5 * time.Millisecond // shortest pause, to which two round trips are added
	maxRefusalTime = time.Second
)

// refusal is the state of refusing the writes of a connection.
type refusal struct {
	since time.Time // when the first write was refused; zero: none was
	last  time.Time // when the last input came or the last output left
	read  bool      // the client has read the error
	// fate is set if the log refused changes whose replies were written already. The replies were
	// replaced by this error.
	fate resp.Error
}

// noteRefused begins to refuse writes if the last command was refused with an error after which
// clients send the whole pipeline again. The caller holds the lock.
func (c *conn) noteRefused() {
	if c.s.Refused == "" || c.s.RefuseWrites {
		return
	}
	now := time.Now()
	c.s.RefuseWrites, c.refusal = true, refusal{since: now, last: now}
}

// refusedThere begins to refuse writes if another node has answered a forwarded command with an
// error after which clients send the whole pipeline again.
func (c *conn) refusedThere(line []byte) {
	if text, isError := bytes.CutPrefix(bytes.TrimSuffix(line, []byte("\r\n")), []byte("-")); isError && !c.s.RefuseWrites {
		if err := resp.Error(text); executor.SentAgain(err) {
			c.s.Refused = err
			c.noteRefused()
		}
	}
}

// heard records that input has arrived. It is called before the input is read. dry is true if no
// earlier input was left.
func (r *refusal) heard(c *conn, dry bool) {
	now := time.Now()
	if dry && c.waiting() == 0 && now.Sub(r.last) >= refusalPause+2*roundTrip(c.fd) {
		left, err := unacknowledged(c.fd)
		r.read = r.read || err == nil && left == 0
	}
	r.last = now
}

// acceptAgain ends the refusal of writes once the client has read the error, or after
// maxRefusalTime. It runs before commands are carried out. The caller holds the lock.
func (c *conn) acceptAgain() {
	if c.owes() && c.l.executor.Replicated() {
		c.releaseAll(c.settled) // the fate of earlier commands may be known by now
	}
	r := &c.refusal
	if r.fate != "" && !c.s.RefuseWrites {
		c.s.Refused = r.fate
		c.noteRefused()
		return
	}
	if !r.since.IsZero() && (r.read && !c.forwarder.busy() || time.Since(r.since) > maxRefusalTime) {
		c.s.Refused, c.s.RefuseWrites, c.refusal = "", false, refusal{}
	}
}
