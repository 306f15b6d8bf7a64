package executor

import (
	"cmp"
	"context"
	"fmt"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// clientConn takes the place of a connection for a Client. It does for one session what a loop does
// for many.
type clientConn struct {
	ex    *Executor
	news  chan struct{} // tells carryOut that there is something to do
	ended chan struct{} // closed under the lock when the session is over

	// The executor's lock guards the fields below.
	s       *session.Session
	from    string
	request [][]byte // command to offer to the gate; nil: it was carried out, or waits for data
	parked  bool     // request must not be offered before Resume
	own     bool     // the client itself, not a loop, has begun the present round
	foreign bool     // a loop's round wrote the reply, and calls Seal when it ends
	seen    int      // number of log failures that were reported to this client, see EndRound

	cond func() bool // condition for request, see Client.doIf
}

const errNeedsConnection resp.Error = "ERR this command needs a connection on which more than one reply can be sent"

// clientPiece is the size at or above which a reply is built without the lock.
const clientPiece = 48 << 10

// inProcess is the address of a Client whose ClientOptions.From is empty.
const inProcess = "in-process:0"

func newClientConn(ex *Executor, o ClientOptions) *clientConn {
	c := &clientConn{ex: ex, news: make(chan struct{}, 1), ended: make(chan struct{}), from: cmp.Or(o.From, inProcess)}
	c.s = &session.Session{Conn: c, Local: o.Local, InProcess: true, DB: o.DB}
	c.s.W.RESP3, c.s.W.Piece = o.RESP3, clientPiece
	ex.Lock()
	defer ex.Unlock()
	if ex.stopping {
		close(c.ended)
		return c
	}
	ex.node.Join(c.s)
	if o.Certificate != "" {
		ex.node.LoginByCertificate(c.s, o.Certificate)
	}
	if o.Trusted {
		c.s.Rights, c.s.Authenticated, c.s.Unseen = nil, true, true
	}
	if o.User != "" {
		ex.node.ActAs(c.s, o.User) // otherwise the client must AUTH if a password is set
	}
	return c
}

// answer is a reply that waits until its changes are known to be committed or lost.
type answer struct {
	text    []byte
	gaps    []resp.Gap
	waits   []Wait
	changes bool  // the reply's command may have changed the shards
	fate    error // set if the fate is known already, because the round was not logged
	last    bool  // the session ends with this reply
}

// carryOut offers a command to the gate until it is done, and returns the reply.
func (c *clientConn) carryOut(ctx context.Context, args []string) (r answer, err error) {
	request := make([][]byte, len(args))
	for i, arg := range args {
		request[i] = []byte(arg)
	}
	for done := false; ; request = nil {
		if r, done, err = c.round(request); done || err != nil {
			return r, err
		}
		select {
		case <-c.news:
		case <-c.ended:
			return r, ErrClientClosed
		case <-ctx.Done():
			return c.giveUp(ctx.Err())
		}
	}
}

// round is this client's equivalent of a loop's round. It carries out request, or retries the last
// command if the gate has asked for a retry. Then it commits the frame and takes the reply, if
// there is one.
func (c *clientConn) round(request [][]byte) (r answer, done bool, err error) {
	ex := c.ex
	ex.Lock()
	defer ex.Unlock()
	defer ex.abortAtPanic()
	switch {
	case c.over() && request != nil:
		return r, false, fmt.Errorf("%w: %w", ErrNotDone, ErrClientClosed)
	case c.over():
		return r, false, ErrClientClosed
	}
	ex.InRound(true)
	c.own = true
	if request != nil {
		c.request, c.parked, c.seen = request, false, ex.shards[0].Failures()
	}
	ex.BeginBatch()
	if c.request != nil && !c.parked {
		c.execute()
	}
	ex.EndBatch()
	index, doubt := ex.EndRound(&c.seen)
	ex.keepMessages(index)
	done = c.s.W.Len() > 0
	if done {
		r = c.take(index, doubt)
	} else if c.s.CloseAfter {
		c.end()
	}
	c.own = false
	ex.InRound(false)
	return r, done, nil
}

// execute offers the request to the gate. The caller holds the lock.
func (c *clientConn) execute() {
	if c.cond != nil && !c.cond() {
		c.s.W.Int(0)
		c.request = nil
		return
	}
	if spec, err := c.ex.table.Find(c.request); err == nil && spec.Traits.Has(command.Pushes) {
		c.ex.reject(c.s, spec, errNeedsConnection)
		c.request = nil
		return
	}
	out := c.ex.Execute(c.s, c.request)
	c.parked = out == Again || out == Parked
	if out != Again {
		c.request = nil
	}
}

// take removes the reply from the session and returns it. The caller holds the lock.
func (c *clientConn) take(index uint64, doubt bool) answer {
	s := c.s
	c.ex.Seal(s, index)
	r := answer{text: s.W.Buf, gaps: s.W.Gaps, last: s.CloseAfter}
	for i := range s.ReplySpans {
		r.waits = append(r.waits, WaitsOf(&s.ReplySpans[i])...)
		r.changes = r.changes || s.ReplySpans[i].Changes
	}
	if doubt {
		r.fate = shard.ErrInDoubt
	}
	s.W.Buf, s.W.Gaps, s.Answers, s.ReplySpans = nil, nil, 0, nil
	return r
}

// giveUp ends the wait of a command whose caller has gone. The error is ErrNotDone if nothing was
// carried out.
func (c *clientConn) giveUp(why error) (answer, error) {
	c.ex.Lock()
	defer c.ex.Unlock()
	undone := c.ex.endWait(c.s) || c.request != nil
	c.request, c.parked = nil, false
	if c.s.W.Len() > 0 { // the command was served just now
		undone = false
		c.take(0, false)
	}
	if undone {
		why = fmt.Errorf("%w: %w", ErrNotDone, why)
	}
	return answer{}, why
}

// settle waits until a reply may leave, and returns it.
func (c *clientConn) settle(ctx context.Context, r answer) ([]byte, error) {
	for known := r.fate != nil; !known; {
		more := c.ex.settled.next()
		if known, r.fate = Combine(c.ex.Settled, r.waits, r.changes); known {
			break
		}
		select {
		case <-more:
		case <-c.ended:
			return nil, ErrClientClosed
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	if c.over() {
		return nil, ErrClientClosed // after CLIENT KILL the client gets no more replies
	}
	if r.fate != nil {
		w := resp.Writer{}
		w.Error(r.fate)
		return w.Buf, nil
	}
	var text []byte
	err := bundles.Catch(func() error {
		text = r.whole()
		return nil
	})
	return text, err
}

// whole returns the text of the reply with its gaps filled.
func (r *answer) whole() []byte {
	if len(r.gaps) == 0 {
		return r.text
	}
	w, from := resp.Writer{}, 0
	for _, gap := range r.gaps {
		w.Raw(r.text[from:gap.At])
		from, w.RESP3 = gap.At, gap.RESP3
		for gap.Rest.Append(&w, clientPiece) {
		}
	}
	w.Raw(r.text[from:])
	return w.Buf
}

// over reports whether the session has ended.
func (c *clientConn) over() bool {
	select {
	case <-c.ended:
		return true
	default:
		return false
	}
}

// end ends the session. The caller holds the lock.
func (c *clientConn) end() {
	if !c.over() {
		close(c.ended)
	}
}

// hangUp ends the session and removes it from the server.
func (c *clientConn) hangUp() {
	c.ex.Lock()
	defer c.ex.Unlock()
	c.end()
	c.ex.Drop(c.s)
}

func (c *clientConn) tell() {
	select {
	case c.news <- struct{}{}:
	default: // a notice is pending already
	}
}

// Seal implements Sealed.
func (c *clientConn) Seal(index uint64) {
	c.foreign = false
	c.ex.Seal(c.s, index)
}

// Flush implements session.Conn.
func (c *clientConn) Flush() {
	if !c.own && !c.foreign {
		c.foreign = c.ex.Foreign(c)
	}
	c.tell()
}

// Room implements session.Conn.
func (c *clientConn) Room() []byte { return nil }

// Resume implements session.Conn.
func (c *clientConn) Resume() {
	c.parked = false
	c.tell()
}

// Close implements session.Conn.
func (c *clientConn) Close(_ string, now bool) {
	c.s.CloseAfter = true
	if now {
		c.end()
	}
	c.tell()
}

// RemoteAddr implements session.Conn.
func (c *clientConn) RemoteAddr() string { return c.from }

// LocalAddr implements session.Conn.
func (c *clientConn) LocalAddr() string { return inProcess }

// FD implements session.Conn.
func (c *clientConn) FD() int { return -1 }

// Buffers implements session.Conn.
func (c *clientConn) Buffers() session.Buffers { return session.Buffers{} }
