package loop

import (
	"errors"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

const (
	// keepOut is the largest output buffer that is kept for reuse.
	keepOut = 64 << 10
	// stuckFor is how long a client may take nothing of a reply that goes on.
	stuckFor = time.Minute
	// sentBytes is how many bytes of replies a round sends before it limits each connection to its
	// next chunk. Otherwise a fast reader with a large backlog could keep the round going.
	sentBytes = 2 << 20
	// bulkBytes bounds what Loop.catchUp sends in one round, because other clients wait meanwhile.
	bulkBytes = 256 << 10
	// sendCost is how many bytes could be sent in the time that a call of the kernel takes.
	sendCost = 4 << 10
)

// doubt replaces the replies of a round that was not logged. Under the lock.
func (c *conn) doubt() {
	c.s.W.Rewind(0)
	c.s.DropShared()
	c.s.ReplySpans = c.s.ReplySpans[:0]
	for range c.s.Answers {
		c.s.W.Error(shard.ErrInDoubt)
	}
}

// take moves what is in the session's writer to the output, to leave once index is settled. Under the lock.
func (c *conn) take(index uint64) {
	c.afterWrite = c.owesWrite()
	c.s.AnswersWrite = false
	c.takeShared(index)
	if c.forwarder.busy() {
		if c.forwarder.seal(index); len(c.forwarder.steps) > 0 {
			c.forwarder.keep(index)
			return
		}
	}
	w := &c.s.W
	if len(w.Buf) == 0 || c.closed {
		c.s.Answers = 0
		return
	}
	if len(c.s.ReplySpans) > 0 {
		c.Seal(index)
	}
	var rest []byte
	var spans []session.ReplySpan
	var later []part
	if len(w.Gaps) > 0 {
		rest, spans = c.behind()
		later = split(w)
	}
	text, answers := w.Buf, c.s.Answers
	w.Buf, c.s.Answers = nil, 0
	c.put(text, true, index, answers, c.s.ReplySpans)
	c.s.ReplySpans = c.s.ReplySpans[:0]
	if later != nil {
		c.putLater(later)
	}
	if len(rest) > 0 {
		c.put(rest, true, index, 0, spans)
	}
}

// takeShared takes what other connections send as well. Under the lock.
func (c *conn) takeShared(index uint64) {
	if len(c.s.Shared) == 0 {
		return
	}
	for i := range c.s.Shared {
		at := &c.s.Shared[i]
		if !at.Known {
			at.Index = index
		}
		if !c.closed {
			c.putShared(at)
		}
	}
	c.s.DropShared()
}

// emit adds bytes to the output that are not in the session's writer, because they wait for another index or come from another node.
// They wait for what their spans say, for index if they have none. Under the lock.
func (c *conn) emit(b []byte, index uint64, answers int, spans []session.ReplySpan) {
	if len(b) > 0 && answers > 0 && !c.closed && c.hidesReply(b) {
		index, spans = lostIndex, nil
	}
	c.emitAsItIs(b, index, answers, spans)
}

// emitAsItIs is emit for bytes that may have a script's own error, which no failover has caused.
func (c *conn) emitAsItIs(b []byte, index uint64, answers int, spans []session.ReplySpan) {
	if len(b) == 0 || c.closed {
		return
	}
	c.put(b, false, index, answers, spans)
	if !c.overLimit() {
		c.noteSlow()
		c.l.sending = append(c.l.sending, c)
	}
}

// offer sends replies at once. Messages wait for their turn in Loop.catchUp, because one may go to thousands of clients.
func (c *conn) offer() {
	if c.unsolicited {
		c.sendLater()
	} else {
		c.write()
	}
}

// sendLater asks for a turn of Loop.catchUp.
func (c *conn) sendLater() {
	if !c.inBulk {
		c.inBulk, c.bulkSince = true, c.l.turn
		c.l.bulk = append(c.l.bulk, c)
	}
}

// catchUp sends messages, and output to clients that were slow to read. It stops after bulkBytes
// and leaves the rest to the next rounds, so that other clients need not wait for all of it.
func (l *Loop) catchUp() {
	l.turn++
	l.sent = sentBytes // each connection gets its next chunk only, to which more messages are added meanwhile
	if len(l.bulk) == 0 {
		return
	}
	i := 0
	for ; i < len(l.bulk) && l.sent < sentBytes+bulkBytes; i++ {
		c := l.bulk[i]
		c.inBulk = false
		if c.write(); !c.closed {
			c.rearm()
		}
	}
	l.bulk = slices.Delete(l.bulk, 0, i)
}

// mustLetSend reports whether messages that the client published still wait for their turn. A client that publishes faster than the loop sends
// would otherwise fill the memory.
func (c *conn) mustLetSend() bool {
	return len(c.l.bulk) > 0 && c.l.bulk[0].bulkSince < c.letSend
}

// write sends what may leave. A connection held by the log, or by a full socket, is tried again when that changes.
func (c *conn) write() {
	if c.closed {
		return
	}
	if !c.wantOut {
		c.writeChunks()
	}
	c.caughtUp()
}

func (c *conn) writeChunks() {
	for {
		for c.sent < len(c.out) {
			if c.release(c.settled); c.free == c.sent {
				if c.replyLost {
					c.hangUp()
				} else if !c.held {
					c.held = true
					c.l.held = append(c.l.held, c)
				}
				return
			}
			if !c.writeOnce() {
				return
			}
		}
		if !c.shared {
			c.l.recycle(c.out)
		}
		c.out, c.sent, c.free, c.shared = nil, 0, 0, false
		if len(c.later) > 0 {
			c.goOn()
			return
		}
		if len(c.queue) == 0 {
			break
		}
		if c.next(); c.l.sent >= sentBytes {
			c.sendLater()
			return
		}
	}
	if c.closing && !c.forwarder.busy() {
		c.hangUp()
	}
}

// writeOnce gives the socket what it takes of the first chunk, and reports whether it may take more.
func (c *conn) writeOnce() (more bool) {
	c.l.writes++
	n, err := c.tls.send(&c.l.scratch, c.fd, c.out[c.sent:c.free])
	c.l.sent += sendCost
	if n > 0 {
		c.sent += n
		c.l.sent += n
		if !c.refusal.since.IsZero() {
			c.refusal.last = time.Now()
		}
		c.forwarder.hear()
	}
	switch {
	case err == nil, errors.Is(err, unix.EINTR):
		return true
	case errors.Is(err, unix.EAGAIN):
		c.wantOut, c.stuckAt = true, -1
		c.l.laggards.add(c)
		c.rearm()
	default:
		c.hangUp()
	}
	return false
}

// overLimit closes a connection whose output grew past its limit. Under the lock.
func (c *conn) overLimit() bool {
	if c.closed || c.closeNow {
		return true
	}
	size := c.counted()
	if int64(size) <= c.l.settings.SafeOutput() {
		return false
	}
	class, over := c.l.settings.OutputOver(c.s.Type(), c.s.Authenticated, size)
	if over {
		c.dropSlow("output buffer limit of class " + class + " reached (client-output-buffer-limit)")
	}
	return over
}

func (c *conn) dropSlow(reason string) {
	c.l.node.Stats.OutputLimitClosed++
	c.Close(reason, true)
}

// overSoft tells whether the waiting output is past the soft limit of the connection's class, and for how many seconds it may
// be. Under the lock.
func (c *conn) overSoft() (seconds int64, over bool) {
	size := int64(c.counted())
	if size <= c.l.settings.SafeOutput() {
		return 0, false
	}
	limit := c.l.settings.OutputLimit(c.s.Type())
	return limit.SoftSeconds, limit.Soft > 0 && size > limit.Soft
}

// noteSlow has a connection looked after whose output grew past its soft limit, whose reply goes
// on, or that is starved. The caller holds the lock.
func (c *conn) noteSlow() {
	_, over := c.overSoft()
	if c.slow && !over {
		c.softSince = time.Time{}
	}
	if c.slow || c.closed || !over && !c.goesOn() && !c.starved {
		return
	}
	c.slow, c.softSince, c.stuckAt = true, time.Time{}, -1
	if over {
		c.softSince = time.Now()
	}
	c.l.slow = append(c.l.slow, c)
}

// checkSlow closes the connections that have been past their soft limit for too long, and those that take nothing of a reply that goes on:
// what it is written from is held as long. Under the lock, about once a second.
func (l *Loop) checkSlow() {
	if len(l.slow) == 0 {
		return
	}
	now := time.Now()
	if now.Sub(l.slowChecked) < slowEvery {
		return
	}
	l.slowChecked = now
	kept := l.slow[:0]
	for _, c := range l.slow {
		seconds, over := c.overSoft()
		switch {
		case !over:
			c.softSince = time.Time{}
		case c.softSince.IsZero():
			c.softSince = now
		}
		if c.starved && !l.executor.Memory().ProcessFull() {
			c.look() // the end of the client may be behind its unread input
		}
		switch c.slow = false; {
		case c.closed:
		case over && now.Sub(c.softSince) > time.Duration(seconds)*time.Second:
			c.dropSlow("output was past the soft limit for too long (client-output-buffer-limit)")
		case c.isStuck(now):
			c.dropSlow("nothing of a long reply was taken for a minute")
		case over || c.goesOn() || c.starved:
			c.slow = true
			kept = append(kept, c)
		}
	}
	clear(l.slow[len(kept):])
	l.slow = kept
}

// isStuck tells whether the client has taken no byte for stuckFor while a reply goes on, and sent none. The socket says so: one with a
// large buffer is reported writable only after much was taken. The reply to a write may wait for ever
// unless it reads an image, because it then retains only its own size.
func (c *conn) isStuck(now time.Time) bool {
	if !c.wantOut || !c.goesOn() || c.owesWrite() && !c.readsImage() {
		c.stuckAt = -1
		return false
	}
	if c.came.After(c.stuck) {
		c.stuck = c.came
	}
	if left, err := unacknowledged(c.fd); err != nil || left != c.stuckAt {
		c.stuckAt, c.stuck = left, now
	}
	return now.Sub(c.stuck) > stuckFor
}
