package loop

import (
	"bytes"
	"math"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/shard"
)

// A client of standalone-port loses its connection instead of getting the error of a failover. The
// executor handles its own errors. This file handles those of forwarding, and the end of the socket.

// lostIndex is the log index of a reply before which the connection ends, see conn.settled.
const lostIndex = math.MaxUint64

// hidesReply reports whether the connection has to end before this reply. It then runs no further
// command. The caller holds the lock.
func (c *conn) hidesReply(reply []byte) bool {
	if !c.standalone || reply[0] != '-' {
		return false
	}
	line, _, _ := bytes.Cut(reply[1:], []byte("\r\n"))
	err := resp.Error(line)
	if !executor.OfFailover(err) && err != errAhead {
		return false
	}
	if err == errManyUpstreams {
		c.reason = string(err) // the operator has to act
	}
	c.s.CloseAfter = true
	return true
}

// outwaitOverload keeps the retries of a command from running out while the refusal is only back
// pressure.
func (r *forwarder) outwaitOverload(st *step, refusal []byte) {
	if r.c.standalone && bytes.HasPrefix(refusal[1:], []byte(shard.ErrOverloaded)) {
		r.c.stillWanted()
		st.came = r.c.came
		st.since = time.Time{}
		st.tries = min(st.tries, maxTries/2)
	}
}

// linger lets the relay close the socket of a dismissed client. If the loop did so while requests
// still arrive, the kernel would reset the connection and drop the last replies.
func (c *conn) linger() {
	if !c.standalone || c.l.relay == nil || c.eof || !c.s.Dismissed && !c.replyLost && !c.l.draining {
		return
	}
	fd, err := unix.FcntlInt(uintptr(c.fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return
	}
	c.l.poller.remove(c.fd) // epoll would go on reporting the duplicate
	c.l.relay.add(&tunnel{client: tunnelEnd{fd: fd}, leader: tunnelEnd{fd: -1, ended: true}})
}
