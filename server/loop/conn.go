package loop

import (
	"errors"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/session"
)

const (
	// smallInput is what a connection may keep of a read buffer without giving it back: ten thousand clients that send a byte
	// each must not hold ten thousand buffers.
	smallInput = 1 << 10
	// pushCost is how many bytes of a turn a message to another client takes: it takes as long
	// as to parse and answer so many.
	pushCost = 16
)

// conn is one connection. Fields are the loop's own unless said otherwise.
type conn struct {
	l      *Loop
	fd     int
	s      *session.Session // guarded by the executor's lock
	tls    *tlsLayer        // nil: it is not encrypted
	remote string
	local  string

	in         []byte // received, not yet consumed: in[start:]
	start      int
	growing    bool                   // a goroutine makes in larger,
	grown      atomic.Pointer[[]byte] // and leaves it here
	starved    bool                   // in may not grow, so nothing is read until input is consumed or skipped
	skipping   bool                   // the request under way is passed over: the process has no memory for it, or
	tooLarge   bool                   // it is too large for the log
	staging    bool                   // the arguments of the request under way are written to the log: in must not change
	lastInput  int32                  // bytes that in held when it was given back, at most widestBuffer
	largeBytes int                    // what the executor counts for in, see countLarge
	came       time.Time              // since when the newest of it may have waited
	parser     resp.Parser
	forwarder  *forwarder // its commands at other nodes; nil: it never had any
	refusal    refusal
	// retryParser reads commands that are offered to the gate again.
	retryParser resp.Parser

	chunk                    // what is sent next
	queue      []chunk       // what follows it; the next three are sums over it
	queueText  int           // bytes of text
	queueKeeps int           // laterKeeps
	queueLater int           // replies that go on
	made       int64         // bytes of pieces not yet in the statistics
	unasked    int           // by how much the replies that wait are larger than their requests were
	copiedTo   session.Place // the end of the last shared text that was copied: the next one is referred to (putShared)
	softSince  time.Time     // when the output grew past the soft limit; zero: it is not past it
	stuckAt    int           // bytes in the full socket when they were last seen to change, -1: it was written to since
	stuck      time.Time     // and when that was
	bulkSince  int64         // the Loop.turn in which it came into Loop.bulk
	letSend    int64         // it published: it goes on when all in Loop.bulk came there in this turn or later

	lag         lag
	outputBytes int  // unsent bytes that the memory watch counts
	joinedBytes int  // text in the gaps of the replies that go on
	hasShared   bool // some unsent text may be shared
	afterWrite  bool // a write was answered or forwarded since all output was last sent

	events      uint32 // what the poller was last told to watch
	readable    bool   // the poller said so
	queued      bool   // in ready or pending
	eof         bool
	ending      bool // the client sends no more, but was starved before all its input was read
	backlog     bool // has more input than a round carries out: none is read
	wantOut     bool // the socket is full
	deaf        bool // takes no input: the server has it wait, and much has come or it is starved
	unread      bool // a reply goes on: until it is made to its end, only what exceeds aheadBytes is carried out
	held        bool // in Loop.held
	unsolicited bool // what waits to be sent are messages, and no reply
	inBulk      bool // in Loop.bulk
	slow        bool // in Loop.slow
	loads       bool // the reply waits for the disk
	going       bool // in Loop.going
	closing     bool // close once out is sent
	sentinel    bool // connected to sentinel-port
	standalone  bool // connected to standalone-port, here or at another node
	seeksMaster bool // Session.SeeksMaster after the last command, for use without the lock
	replyLost   bool // see settled

	// Guarded by the executor's lock.
	dirty               bool   // in Loop.dirty
	foreign             bool   // another loop's round has written here, and calls Seal when it is over
	resuming            bool   // in Loop.resumed
	parked              bool   // a command waits: execute nothing
	closed              bool   // written by the loop alone, which may read it without the lock
	closeNow            bool   // drop output and close
	reason              string // why it is being closed; "" the client did
	queryLen, queryFree int    // for CLIENT LIST

	newcomer *newcomer // nil unless a relay's greeting may come; guarded by the lock too

	// What waits to be sent, for CLIENT LIST: the loop tells it when that changes.
	shownText, shownChunks atomic.Int64
}

// Flush is session.Conn's.
func (c *conn) Flush() {
	if !c.l.running && !c.foreign {
		c.foreign = c.l.executor.Foreign(c)
	}
	if c.dirty || c.closed {
		return
	}
	c.dirty = true
	c.l.dirty = append(c.l.dirty, c)
	if !c.l.running {
		c.l.Wake()
	}
}

// Room is session.Conn's.
func (c *conn) Room() []byte {
	c.s.W.Piece = c.l.output.limit(pieceBytes)
	if !c.l.running || c.closed {
		return nil // the buffers are of the loop's goroutine
	}
	return c.l.outBuffer()
}

// Resume is session.Conn's.
func (c *conn) Resume() {
	c.parked = false
	if c.resuming || c.closed {
		return
	}
	c.l.wrote(&c.s.W)
	c.resuming = true
	c.l.resumed = append(c.l.resumed, c)
	if !c.l.running {
		c.l.Wake()
	}
}

// Close is session.Conn's.
func (c *conn) Close(reason string, now bool) {
	if c.closed {
		return
	}
	if c.reason == "" {
		c.reason = reason
	}
	c.s.CloseAfter = true
	c.closeNow = c.closeNow || now
	c.parked = true
	c.l.closing = append(c.l.closing, c)
	if !c.l.running {
		c.l.Wake()
	}
}

// RemoteAddr is session.Conn's.
func (c *conn) RemoteAddr() string { return c.remote }

// LocalAddr is session.Conn's.
func (c *conn) LocalAddr() string { return c.local }

// FD is session.Conn's.
func (c *conn) FD() int { return c.fd }

// Buffers is session.Conn's. The figures of the input are those of the connection's last round.
func (c *conn) Buffers() session.Buffers {
	return session.Buffers{Query: c.queryLen, QueryFree: c.queryFree, Output: int(c.shownText.Load()), Chunks: int(c.shownChunks.Load())}
}

// fill reads what the socket has, up to one buffer and mostRead.
func (c *conn) fill() {
	if !c.readable || c.eof || c.closing || c.closed || c.backlog || c.growing || c.staging {
		return
	}
	if c.in == nil && (c.lastInput <= readBytes || c.skipping || !c.grow(int(c.lastInput))) {
		c.in = c.l.buffer()
	}
	if !c.makeRoom() {
		return
	}
	c.readable, c.starved = false, false
	if !c.refusal.since.IsZero() {
		c.refusal.heard(c, len(c.in) == 0)
	}
	c.l.reads++
	into := c.in[len(c.in):min(len(c.in)+mostRead, cap(c.in))]
	n, err := c.tls.receive(&c.l.scratch, c.fd, into)
	switch {
	case n > 0:
		c.in = c.in[:len(c.in)+n]
		c.dateInput()
		if c.tls.over() { // the poller may never say so
			c.eof = true
			c.rearm()
		}
	case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.EINTR):
	default:
		c.eof = true
		c.rearm()
	}
}

// makeRoom leaves at least half a buffer of room after what is unconsumed. A large request, or many that wait, grow the
// buffer as their bytes arrive, by doubling; a length that was only announced allocates nothing. Many bytes move only when as
// many were consumed, so the work grows with the input and not with its square. It reports whether the room is there: much
// takes a while, and a starved connection gets none.
func (c *conn) makeRoom() bool {
	if left := len(c.in) - c.start; c.start >= left || left < readBytes {
		c.in = c.in[:copy(c.in, c.in[c.start:])]
		c.start = 0
	}
	if cap(c.in)-len(c.in) >= readBytes/2 {
		return true
	}
	if cap(c.in) < readBytes {
		return c.grow(readBytes)
	}
	c.starved = c.exceedsLog() || !c.grow(c.nextSize())
	return !c.starved && !c.growing
}

// execute carries out the requests received, under the lock.
func (c *conn) execute() {
	if c.closed {
		return
	}
	if c.newcomer != nil && !c.s.CloseAfter {
		c.takeGreeting()
	}
	if (c.eof || c.ending) && c.mayAbandon() {
		c.abandon()
		return
	}
	c.queryLen, c.queryFree = len(c.in)-c.start, cap(c.in)-len(c.in)
	c.s.FollowerReads.InputEnd = c.s.NetIn + int64(c.queryLen)
	if c.s.W.Buf == nil {
		c.s.W.Buf = c.l.outBuffer()
	}
	c.s.W.Piece = c.l.output.limit(pieceBytes)
	c.account()
	c.acceptAgain()
	if c.mustFollow() {
		c.followLeader()
	}
	turn, bytes := c.l.executor.BeginTurn(), 0
	c.backlog, c.unread = false, false
	maxUnread := c.l.output.limit(maxUnasked)
	for ahead := 1; !c.parked && !c.s.CloseAfter; ahead-- {
		begins := len(c.s.W.Gaps) > 0
		if begins || c.goesOn() && c.mustRead() || c.unasked > maxUnread && c.mayWait() {
			c.unread = true
			if begins && !c.mustRead() {
				c.look() // a reply that goes on is the last of its round
			}
			break
		}
		if turn.OverWith(bytes, len(c.l.ready)) || c.l.executor.FrameFull() || c.mustLetSend() {
			c.l.pending = append(c.l.pending, c)
			c.queued = true
			c.backlog = len(c.in)-c.start >= readBytes
			break
		}
		if c.forwarder.crowded() {
			c.parked = true // until all is answered
			break
		}
		if ahead == 0 && c.start < len(c.in) {
			ahead = c.lookAhead()
		}
		n, more := c.one()
		bytes += n
		if !more {
			break
		}
	}
	if w := &c.s.W; len(w.Buf) == 0 {
		c.l.recycle(w.Buf) // what waits may do so for long
		w.Buf = nil
	} else if len(w.Buf) >= smallOutput || len(w.Gaps) > 0 {
		c.l.wrote(w)
	}
	if c.forwarder != nil {
		c.forwarder.unwatch()
	}
	if c.eof && !c.queued && !c.unread && !c.waitsBriefly() && !c.forwarder.busy() {
		c.Close("", false) // half-closed: what it sent is carried out and answered
	}
	c.afterExecute()
}

// waitsBriefly reports whether a command is parked that a half-closed connection still gets answered.
func (c *conn) waitsBriefly() bool { return c.s.Task.Loads() || c.s.FollowerReads.Waiting }

// mayAbandon reports whether a connection that ends may give up what it waits for.
func (c *conn) mayAbandon() bool {
	if c.s.CloseAfter || c.s.Task.Prepares() || c.waitsBriefly() {
		return false
	}
	waitsHere := c.parked && !c.forwarder.busy()
	return waitsHere || c.forwarder.blocks()
}

// one parses and carries out one request; more is false when the input is used up or the connection must wait. cost is the
// bytes read and written: what a round grants to one connection.
func (c *conn) one() (cost int, more bool) {
	if c.forwarder != nil && len(c.forwarder.retries) > 0 {
		return c.retryOne()
	}
	if c.skipping {
		return c.skipOne()
	}
	limits := c.l.settings.Limits(c.s.Authenticated)
	args, n, err := c.parser.ParseIn(&c.l.argBuffer, c.in[c.start:], limits)
	if err != nil {
		c.protocolError(err)
		return 0, false
	}
	if n == 0 {
		return 0, c.start < len(c.in) && c.refuseUnfinished()
	}
	if len(args) == 0 {
		c.start += n
		return n, true
	}
	c.s.NetIn += int64(n)
	c.l.node.Stats.NetIn += int64(n)
	before, pushed := c.s.W.Len(), c.l.node.Pushed()
	if cap(c.in) > widestBuffer {
		c.s.Input = cap(c.in)
	}
	out := c.l.executor.Execute(c.s, args)
	c.s.Input, c.staging = 0, c.s.Task.Prepares()
	if c.s.Refused != "" {
		c.noteRefused()
	}
	grown := c.s.W.Len() - before
	cost = n + grown
	if pushed = c.l.node.Pushed() - pushed; pushed > 0 {
		c.letSend = c.l.turn + 1
		cost += pushCost * int(pushed)
	}
	c.unasked = max(c.unasked+grown-n, 0)
	if grown > 0 {
		c.Flush()
	}
	if out != executor.Forward && c.forwarder != nil {
		c.forwarder.unwatch() // what follows must not find its watches
	}
	if out == executor.Again {
		c.s.NetIn -= int64(n) // it is parsed again
		c.l.node.Stats.NetIn -= int64(n)
		c.parked = true
		return 0, false
	}
	if out == executor.Forward {
		c.forward(args)
		c.start += n
		return cost, true
	}
	if c.start += n; c.s.InputKept {
		c.leaveInput()
	}
	switch out {
	case executor.Parked:
		c.parked = true
		c.keepRequest(args, n)
	case executor.Closing:
		c.Close("", false)
	}
	if c.overLimit() {
		return cost, false
	}
	return cost, out == executor.Done
}

func (c *conn) protocolError(err error) {
	if errors.Is(err, resp.ErrHTTP) {
		c.Close(c.l.tellHTTP(err), true)
		return
	}
	c.s.W.Error(err)
	c.s.Answers++
	c.Flush()
	c.Close("protocol error: "+err.Error(), false)
}

// tellHTTP returns the reason to log, at most once a minute: a web page can make a browser try without end.
func (l *Loop) tellHTTP(err error) string {
	now := time.Now()
	if now.Sub(*l.toldHTTP) < time.Minute {
		return ""
	}
	*l.toldHTTP = now
	return "protocol error: " + err.Error() + "; further ones are not logged for a minute"
}

// afterExecute keeps what is unconsumed, or gives the buffer back.
func (c *conn) afterExecute() {
	c.seeksMaster = c.s.SeeksMaster()
	if c.sentinel && len(c.in)-c.start+c.counted() > sentinelBufferBytes {
		c.Close("too much input or output waits at sentinel-port", true)
	}
	if int64(len(c.in)-c.start) > c.l.settings.QueryBufferLimit() {
		c.l.node.Stats.QueryLimitClosed++
		c.Close("query buffer limit reached (client-query-buffer-limit)", true)
	}
	if c.parked && c.s.Blocks() && !c.mayKeepInput() {
		c.dropInput()
	}
	switch rest := c.in[c.start:]; {
	case len(rest) == 0:
		c.lastInput = int32(min(len(c.in), widestBuffer))
		if cap(c.in) > widestBuffer { // what is kept for the next command must not keep all of this
			c.l.argBuffer = resp.Room{}
			c.l.executor.LetGo()
			c.l.executor.Memory().Released(cap(c.in))
		}
		c.l.release(c.in)
		c.in, c.start = nil, 0
	case len(rest) <= smallInput && cap(c.in) >= readBytes:
		kept := append([]byte(nil), rest...)
		c.l.release(c.in)
		c.in, c.start = kept, 0
	}
	c.countLarge()
	c.queryLen, c.queryFree = len(c.in)-c.start, cap(c.in)-len(c.in)
	c.forwarder.hear() // it may have sent so much meanwhile that its replies are read on
	if c.starved {
		c.starved = c.parked || c.unread
		c.noteSlow()
	}
	// A client that waits for data is read on: behind what it sent may be its end, and then it is to get none.
	if deaf := c.starved || c.parked && !c.s.Blocks() && (c.staging || !c.mustRead()); deaf != c.deaf && !c.closed {
		c.deaf = deaf
		c.rearm()
	}
}

// idle reports whether a round would find nothing to do for the connection. Most clients send
// nothing while their command waits.
func (c *conn) idle() bool {
	return c.start == len(c.in) && !c.eof && !c.deaf && !c.skipping && c.forwarder == nil
}

// look has the connection looked at in the next round.
func (c *conn) look() {
	if !c.queued && !c.closed {
		c.queued = true
		c.l.pending = append(c.l.pending, c)
	}
}

// rearm tells the poller what the connection waits for: input no more once it ended or does not matter, since that would be reported
// it again and again.
func (c *conn) rearm() {
	var events uint32
	if !c.eof && !c.closing && !c.l.draining && !c.growing && !c.staging && (!c.starved || !c.ending) {
		events = halfEnded
		if !c.deaf {
			events |= readable
		}
	}
	if c.wantOut {
		events |= writable
	}
	if events == c.events {
		return
	}
	c.events = events
	c.l.poller.change(c.fd, events)
}

// hangUp closes from outside the lock.
func (c *conn) hangUp() {
	c.l.lock()
	c.shut()
	c.l.unlock()
}

// shut closes the connection at once and forgets the session. Under the lock.
func (c *conn) shut() {
	if c.closed {
		return
	}
	c.closed = true
	c.forwarder.end()
	c.account()
	c.s.W.Rewind(0)
	c.s.DropShared()
	c.l.executor.Memory().Released(c.s.Memory())
	c.l.executor.Drop(c.s)
	c.l.conns.remove(c)
	c.tls.close(&c.l.scratch, c.fd)
	c.linger()
	c.l.poller.close(c.fd)
	c.l.release(c.in)
	c.in, c.start = nil, 0
	c.countLarge()
	c.dropOutput()
	if c.reason == "" {
		c.reason = c.tls.trouble()
	}
	if c.reason != "" {
		c.l.logger.Info("client closed", "id", c.s.ID, "addr", c.remote, "reason", string(resp.Error(c.reason).Safe()))
	}
}

// abandon ends a client that hung up while its command waited: nothing is delivered to the dead. What it was answered before is
// sent first. Under the lock.
func (c *conn) abandon() {
	if !c.owes() {
		c.shut()
		return
	}
	c.l.executor.EndWait(c.s)
	c.forwarder.end()
	c.Close("", false)
}
