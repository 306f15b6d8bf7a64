package loop

import (
	"bytes"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/internal/errcode"
	"github.com/streamd/streamd/server/session"
)

const (
	// forwardBytes and forwardSteps bound what one client has under way at another node. Beyond it takes no input until all is answered.
	forwardBytes = 1 << 20
	forwardSteps = 4096
	// maxKeptSteps bounds forwarder.spareSteps.
	maxKeptSteps = 40
	// wholeBytes is the size up to which a reply is passed on when it is complete: one that breaks off can still be told as an error.
	wholeBytes = 64 << 10
	// maxTries bounds how often a command that was refused is offered again; leastPatience is the least time in which it is, whatever
	// cluster-hold-timeout says: for so long a node may not know yet who leads.
	maxTries      = 64
	leastPatience = 500 * time.Millisecond
	// waited is how long a refusal takes at least if the command had begun to wait for data.
	waited = 40 * time.Millisecond
)

// step is one of a client's requests at another node, or text that is to follow the replies to those before it.
type step struct {
	hop      executor.Hop
	from, to int    // the request: forwarder.text[from:to]; empty: this is text
	commands int    // in the request: more than one in a transaction
	missing  int    // replies that are still to come, one for each of them
	end      int64  // where it ends among the bytes put into the upstream; 0: it is not put
	refusal  []byte // refused, and to be offered again: with what
	ran      bool   // EXEC was carried out

	came  time.Time // from the client
	asked time.Time // when its timeout began, if it may wait for data
	since time.Time // of the first refusal
	tries int

	text    []byte
	answers int                 // replies in text
	spans   []session.ReplySpan // in text, where it tells of several shards
	index   uint64              // whose fate text waits for without spans
	local   bool                // the session has written text, so the executor has checked its errors
	marked  bool                // index is known: the round in which text was written has ended
}

func (st *step) isText() bool { return st.to == 0 }

// forwarder is what a client has at another node. Its steps are in the order of the client's requests:
//
//	text · refused requests · requests without their reply (from at on) · requests that are not sent (from next on)
//
// with text between them. The first to get a reply that is no refusal settles those before it: order is kept, nothing is sent again
// behind what came later. If all that was sent is refused, the steps go to retries and are offered to the gate again, one after the other,
// before anything else the client sends. Fields are guarded by the executor's lock.
type forwarder struct {
	c          *conn
	node       string
	addr       netip.AddrPort
	secure     bool // addr speaks TLS
	upstream   *upstreamConn
	steps      []step
	spareSteps []step // empty; the memory of earlier steps, for the next pipeline
	at, next   int
	open       int    // requests without their reply that were put into the upstream
	text       []byte // of all requests
	size       int64  // of it, as Node.Forwarding counts it
	held       int    // bytes of text steps

	partial []byte // of the reply under way, as long as none of it was shown
	shown   bool   // a part of it was

	retries   []step
	retryText []byte
	retrying  *step // offered to the gate right now
	retryAt   time.Time

	pumping bool      // in Loop.pumping
	waiting bool      // in Loop.waiting, for an upstream
	wanted  time.Time // since when; zero: it does not
}

// busy tells whether requests are under way: what the connection writes has to wait for their replies.
func (r *forwarder) busy() bool { return r != nil && (len(r.steps) > 0 || len(r.retries) > 0) }

// crowded tells whether so much is under way that the client's input has to wait.
func (r *forwarder) crowded() bool {
	return r != nil && len(r.steps) > 0 && (len(r.text)+r.held+r.c.s.W.Len() > forwardBytes || len(r.steps) > forwardSteps)
}

// answering tells whether replies are to come soon.
func (r *forwarder) answering() bool { return r != nil && r.open > 0 && !r.blocks() }

// blocks tells whether the first of them waits for data, perhaps for ever.
func (r *forwarder) blocks() bool {
	if !r.busy() {
		return false
	}
	for _, list := range [][]step{r.steps, r.retries} {
		for i := range list {
			if !list[i].isText() {
				return list[i].hop.Blocks
			}
		}
	}
	return false
}

// hear reads on for a client that has caught up, or that may not read before it has written all.
func (r *forwarder) hear() {
	if r != nil && r.upstream != nil && (r.c.waiting() <= stallBytes/2 || !r.c.mustRead()) {
		r.upstream.hear()
	}
}

// needForwarder returns the connection's forwarder, which it makes at the first call.
func (c *conn) needForwarder() *forwarder {
	if c.forwarder == nil {
		c.forwarder, c.l.forwards = &forwarder{c: c}, true
		c.s.Shares = false // what it is sent may have to wait behind a reply from elsewhere
	}
	return c.forwarder
}

// forward takes a request that is to go to another node.
func (c *conn) forward(args [][]byte) {
	r := c.needForwarder()
	h := c.l.executor.Hop()
	if r.upstream != nil && r.upstream.node != h.Node {
		r.leave() // idle, but watched keys
	}
	r.node, r.addr, r.secure = h.Node, h.Addr, h.TLS
	c.afterWrite = c.afterWrite || h.Writes
	r.setAside()
	c.Flush() // it gets its release point, and pump is called
	st := step{hop: *h, from: len(r.text), commands: max(len(h.Batch), 1), came: c.came}
	st.hop.Batch = nil
	if h.Batch == nil {
		r.text = appendArgs(r.text, args)
	}
	for _, args := range h.Batch {
		r.text = appendArgs(r.text, args)
	}
	st.to, st.missing = len(r.text), st.commands
	if r.retrying != nil {
		st.came, st.asked, st.since, st.tries = r.retrying.came, r.retrying.asked, r.retrying.since, r.retrying.tries
	}
	r.count(int64(st.to - st.from))
	if r.steps == nil {
		r.steps = r.spareSteps
	}
	if r.steps = append(r.steps, st); cap(r.steps) > cap(r.spareSteps) && cap(r.steps) <= maxKeptSteps {
		r.spareSteps = r.steps[:0]
	}
	r.pumpSoon()
}

// setAside makes what the session has written a step.
func (r *forwarder) setAside() {
	s := r.c.s
	if s.W.Len() == 0 {
		return
	}
	r.steps = append(r.steps, step{text: s.W.Buf, local: true, answers: s.Answers, spans: slices.Clone(s.ReplySpans)})
	r.held += len(s.W.Buf)
	s.W.Buf, s.Answers, s.ReplySpans = r.c.l.outBuffer(), 0, s.ReplySpans[:0]
}

// count adds to what is under way in all.
func (r *forwarder) count(n int64) {
	r.size += n
	r.c.l.node.Forwarding.Bytes.Add(n)
}

func appendArgs(dst []byte, args [][]byte) []byte {
	dst = append(strconv.AppendInt(append(dst, '*'), int64(len(args)), 10), '\r', '\n')
	for _, arg := range args {
		dst = append(strconv.AppendInt(append(dst, '$'), int64(len(arg)), 10), '\r', '\n')
		dst = append(append(dst, arg...), '\r', '\n')
	}
	return dst
}

// pumpSoon has pump called at the end of the round.
func (r *forwarder) pumpSoon() {
	if !r.pumping {
		r.pumping = true
		r.c.l.pumping = append(r.c.l.pumping, r)
	}
}

// pump puts the requests that are not sent into the upstream, together.
func (r *forwarder) pump() {
	if r.next == len(r.steps) || r.refused() {
		return
	}
	if r.upstream == nil && !r.c.l.upstreamFor(r) {
		return
	}
	x := r.upstream
	if r.open == 0 {
		x.prepare(r.c.s) // an upstream that is kept for watched keys may not be as the session is now
	}
	if len(x.greet) > 0 {
		return // what it says may be that it takes nothing
	}
	if r.refuseUnsent() {
		return
	}
	if x.out == nil {
		x.out = r.c.l.outBuffer()
	}
	for ; r.next < len(r.steps); r.next++ {
		st := &r.steps[r.next]
		if st.isText() {
			continue
		}
		x.out = append(x.out, r.text[st.from:st.to]...)
		x.put += int64(st.to - st.from)
		st.end = x.put
		if st.tries++; st.tries > 1 {
			r.c.l.node.Stats.ForwardRetries++
		}
		if r.open++; r.open == 1 {
			r.at = r.next
		}
		if st.hop.Blocks && st.asked.IsZero() {
			st.asked = time.Now()
		}
		x.watching = x.watching && !st.hop.Exec || st.hop.Watches
	}
	r.c.s.Upstream.ID = x.id
	r.c.s.Upstream.Blocked = r.blocks()
	x.flush()
}

// refuseUnsent refuses the writes that are not sent and must not be any more: they came too long ago, or something before them was refused, and
// the client knows. It reports whether that leaves nothing to send.
func (r *forwarder) refuseUnsent() bool {
	left, dropped, patience := false, false, r.c.l.lateAfter()
	for i := r.next; i < len(r.steps); i++ {
		switch st := &r.steps[i]; {
		case st.isText():
		case st.hop.Writes && time.Since(st.came) > patience:
			r.final(st, errLate)
			dropped = true
		case st.hop.Writes && r.c.s.RefuseWrites:
			r.final(st, r.c.s.Refused)
			dropped = true
		default:
			left = true
		}
	}
	if !dropped {
		return false
	}
	if r.flow(); len(r.steps) == 0 {
		r.done()
	}
	return !left
}

// refused tells whether something was, and is to be offered again.
func (r *forwarder) refused() bool {
	for i := range r.steps[:min(r.at, len(r.steps))] {
		if r.steps[i].refusal != nil {
			return true
		}
	}
	return false
}

// answer takes a piece of the reply to the first request without one.
func (r *forwarder) answer(piece []byte, first, done bool) {
	st := &r.steps[r.at]
	if st.missing > 1 {
		if first && piece[0] == '-' && st.refusal == nil && passing(piece) {
			st.refusal = bytes.Clone(piece) // EXEC will be answered EXECABORT
		}
		if done {
			st.missing--
		}
		return
	}
	own := false
	if first && piece[0] == '-' && st.hop.Script {
		piece, own = cutScriptMark(piece)
	}
	if first && piece[0] == '-' && !own {
		if r.refuse(st, piece) {
			return
		}
		if r.c.seeksMaster && done && bytes.HasPrefix(piece, []byte("-MOVED ")) {
			piece = []byte("-" + errUnreachable + "\r\n")
		}
		r.c.refusedThere(piece)
	}
	st.refusal = nil
	if first {
		r.settle(r.at)
		st = &r.steps[r.at]
		st.ran = st.hop.Exec && piece[0] == '*' && piece[1] != '-'
	}
	switch {
	case st.hop.Silent:
	case own:
		r.c.emitAsItIs(piece, 0, 1, nil)
	default:
		r.show(piece, done)
	}
	if done {
		r.finish()
	}
}

// cutScriptMark removes errcode.ScriptMark from an error, and reports whether it was there.
func cutScriptMark(line []byte) ([]byte, bool) {
	rest, marked := bytes.CutPrefix(line[1:], []byte(errcode.ScriptMark))
	if !marked {
		return line, false
	}
	return append([]byte{'-'}, rest...), true
}

// passing tells whether a reply says that nothing was done because of who leads at the moment.
func passing(line []byte) bool { return errcode.Has(errcode.Of(line), errcode.Passes) }

// refuse notes that st was refused with an error, so that it can be offered again. It reports whether it will.
func (r *forwarder) refuse(st *step, line []byte) bool {
	if st.hop.Exec && st.refusal != nil && bytes.HasPrefix(line, []byte("-EXECABORT")) {
		line = st.refusal
	}
	if bytes.HasPrefix(line, []byte("-MOVED")) {
		r.renew(st)
	}
	r.outwaitOverload(st, line)
	switch {
	case !passing(line), r.c.s.RefuseWrites && st.hop.Writes:
		return false
	case st.hop.Watched:
		r.final(st, nil) // watched keys are watched on this connection: nobody knows whether they change before another gets there
	case st.hop.Blocks && st.hop.Marks && (bytes.HasPrefix(line, []byte("-MOVED")) || time.Since(st.asked) > waited):
		r.final(st, resp.ErrUnblockedRole) // it must not skip what came while it waited
	case r.expired(st):
		return false
	default:
		st.refusal = bytes.Clone(line)
	}
	r.open--
	r.advance()
	return true
}

// expired tells whether st was offered for long enough. It notes when that began.
func (r *forwarder) expired(st *step) bool {
	if st.since.IsZero() {
		st.since = time.Now()
	}
	return st.tries >= maxTries || time.Since(st.since) > r.c.l.patience()
}

// patience is for how long a command that was refused is offered again.
func (l *Loop) patience() time.Duration { return max(l.settings.HoldTimeout(), leastPatience) }

// final makes st a text: an error, or with nil what EXEC answers when watched keys have changed, and CLIENT UNBLOCK when nobody waits.
func (r *forwarder) final(st *step, err error) {
	w := resp.Writer{RESP3: r.c.s.W.RESP3}
	if st.hop.Watches {
		r.c.s.Upstream.Watches, r.c.s.WatchDirty = false, true
	}
	switch {
	case st.hop.Silent:
	case err != nil:
		w.Error(err)
		r.c.l.node.Stats.Error(w.LastError.Code())
	case st.hop.Names:
		w.Int(0)
	default:
		w.NullArray()
	}
	r.finalText(st, w.Buf)
}

func (r *forwarder) finalText(st *step, text []byte) {
	r.count(-int64(st.to - st.from))
	r.c.s.Upstream.Pending--
	*st = step{text: text, marked: true}
	if r.c.refusedThere(text); len(text) > 0 {
		st.answers = 1
		r.held += len(text)
	}
}

// settle gives the requests before place n that were refused their errors: something behind them was carried out.
func (r *forwarder) settle(n int) {
	for i := range r.steps[:n] {
		if st := &r.steps[i]; st.refusal != nil {
			text := st.refusal
			if st.hop.Silent {
				text = nil
			}
			r.finalText(st, text)
		}
	}
	r.flow()
}

// show passes a piece of the first request's reply on.
func (r *forwarder) show(piece []byte, done bool) {
	if !r.shown && (!done || len(r.partial) > 0) {
		r.partial = append(r.partial, piece...)
		if !done && len(r.partial) < wholeBytes {
			return
		}
		piece = r.partial
	}
	answers := 0
	if !r.shown {
		answers = 1
	}
	r.shown = !done
	r.c.emit(piece, 0, answers, nil)
	r.partial = nil
}

// finish ends the first request.
func (r *forwarder) finish() {
	st, s := &r.steps[r.at], r.c.s
	if st.ran && st.hop.DB >= 0 {
		s.DB = st.hop.DB
	}
	if st.hop.DB >= 0 {
		r.upstream.db = -1
	}
	r.count(-int64(st.to - st.from))
	s.Upstream.Pending--
	s.LastMS = r.c.l.node.Host.NowMS()
	*st = step{marked: true} // a text without text
	r.open--
	r.advance()
}

// advance goes to the next request without a reply, after one has got its. If there is none, what was refused is offered again.
func (r *forwarder) advance() {
	for r.at < r.next && (r.steps[r.at].isText() || r.steps[r.at].refusal != nil) {
		r.at++
	}
	r.flow()
	s := r.c.s
	switch {
	case len(r.steps) == 0:
		r.done()
	case r.open == 0 && r.refused():
		r.again()
	case r.open == 0:
		r.pumpSoon()
	}
	s.Upstream.Blocked = r.open > 0 && r.blocks()
	if r.c.eof {
		r.c.look() // what is left may wait for data, which nobody is to get
	}
}

// flow lets text go that nothing is in front of any more.
func (r *forwarder) flow() {
	n := 0
	for ; n < len(r.steps) && r.steps[n].isText() && r.steps[n].marked; n++ {
		st := &r.steps[n]
		r.held -= len(st.text)
		if st.local {
			r.c.emitAsItIs(st.text, st.index, st.answers, st.spans)
		} else {
			r.c.emit(st.text, st.index, st.answers, st.spans)
		}
		*st = step{}
	}
	r.steps = r.steps[n:]
	r.at, r.next = max(r.at-n, 0), max(r.next-n, 0)
	if len(r.steps) == 0 {
		r.steps, r.at, r.next = nil, 0, 0
		r.forget()
	}
}

// forget drops the text of requests, when there are none.
func (r *forwarder) forget() {
	r.count(-r.size)
	if cap(r.text) > wholeBytes {
		r.text = nil
	}
	r.text = r.text[:0]
}

// done ends the forwarder's work, for now: everything is answered.
func (r *forwarder) done() {
	u := &r.c.s.Upstream
	u.Pending, u.Fence, u.Blocked = 0, false, false
	if len(r.retries) == 0 {
		u.Hint = ""
	}
	if x := r.upstream; x != nil && (!x.watching || !u.Watches) {
		r.leave()
	}
	if r.c.parked && !r.c.s.Waits() { // or it waits for something here
		r.c.stillWanted()
		r.c.Resume()
	}
	if r.c.eof {
		r.c.look() // its client has got all that it is to get
	}
}

// leave gives the upstream back.
func (r *forwarder) leave() {
	if x := r.upstream; x != nil {
		r.upstream = nil
		if r.open > 0 {
			x.close()
		} else {
			x.rest()
		}
	}
	r.c.s.Upstream.ID = 0
}

// unwatch gives the upstream back if it is kept for watched keys that are not watched any more.
func (r *forwarder) unwatch() {
	if r.upstream != nil && r.upstream.watching && !r.c.s.Upstream.Watches && !r.busy() {
		r.leave()
	}
}

// seal notes what the texts of the round that ended wait for. Some may be offered again already.
func (r *forwarder) seal(index uint64) {
	for _, list := range [][]step{r.steps, r.retries} {
		for i := range list {
			if st := &list[i]; st.isText() && !st.marked {
				r.c.seal(st, index)
			}
		}
	}
}

// keep takes what the session wrote in the round that ended and that has to wait for replies, and notes what it waits for.
func (r *forwarder) keep(index uint64) {
	if s := r.c.s; s.W.Len() > 0 {
		pushes := s.Answers == 0 && !r.shown
		r.setAside()
		last := len(r.steps) - 1
		if st := &r.steps[last]; pushes { // they may be between any two replies
			r.c.seal(st, index)
			r.c.emit(st.text, index, 0, st.spans)
			r.held -= len(st.text)
			r.c.l.recycle(st.text)
			r.steps[last] = step{}
			r.steps = r.steps[:last]
		} else {
			r.c.seal(st, index)
		}
	}
	if r.flow(); len(r.steps) == 0 && len(r.retries) == 0 {
		r.done()
	}
}

// seal notes what a text waits for that was written in the round that ended.
func (c *conn) seal(st *step, index uint64) {
	st.index, st.marked = index, true
	if len(st.spans) > 0 {
		st.spans = c.l.executor.SealSpans(st.spans, len(st.text), st.answers, index)
	}
}

// end forgets everything, when the client's connection ends: who waits there for data is not to get any.
func (r *forwarder) end() {
	if r == nil {
		return
	}
	r.steps, r.retries, r.retryText, r.at, r.next = nil, nil, nil, 0, 0
	r.forget()
	if x := r.upstream; x != nil && x.watching {
		r.upstream = nil
		x.close()
	}
	r.leave()
	r.open = 0
}
