package peer

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// A pendingCall waits for an answer. Whoever takes it out of outConn.calls finishes it, so message has one writer and none
// after its owner gave up.
type pendingCall struct {
	done    chan error    // of one; not used by term requests and pings
	message any           // what the answer is decoded into
	within  time.Duration // the answer is to come, once the request has left
	kind    RPCKind

	until time.Time // guarded by outConn.mu, as is what follows
	end   int64     // of the request, among the bytes of the connection

	barrier *readBarrier // of a term request
	asked   uint64       // its sequence number
}

// An outConn is a connection that this node made: it sends requests and receives answers, many at a time.
type outConn struct {
	wireConn
	net   *Net
	calls map[uint32]*pendingCall // guarded by mu
	next  uint32                  // guarded by mu
	asked bool                    // a ping is under way; guarded by mu
}

// maxPendingCalls bounds the requests that wait for an answer on one connection.
const maxPendingCalls = 4096

// start sends a request. It registers before the first byte leaves.
func (c *outConn) start(kind RPCKind, group uint16, message any, p *pendingCall) (uint32, error) {
	c.mu.Lock()
	id, err := c.register(kind, group, message, p)
	if err != nil {
		c.mu.Unlock()
		return 0, err
	}
	c.flush()
	return id, nil
}

// register is start without a write. The caller holds mu.
func (c *outConn) register(kind RPCKind, group uint16, message any, p *pendingCall) (uint32, error) {
	if len(c.calls) >= maxPendingCalls {
		return 0, fmt.Errorf("%w: %d requests wait for an answer", ErrQueueFull, len(c.calls))
	}
	for c.next++; c.calls[c.next] != nil; c.next++ {
	}
	if err := c.put(wireHead{kind: kind, group: group, request: c.next}, message); err != nil {
		return 0, err
	}
	p.kind, p.until, p.end = kind, time.Now().Add(p.within), c.collected
	c.calls[c.next] = p
	return c.next, nil
}

// take ends the wait for an answer; nil if somebody else did.
func (c *outConn) take(id uint32) *pendingCall {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.calls[id]
	delete(c.calls, id)
	return p
}

// arrived is take for an answer that came: the peer has read the request, and all that was put before it.
func (c *outConn) arrived(id uint32) *pendingCall {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.heaviest != 0 && int32(id-c.heaviest) >= 0 { // ids grow, and begin again with 0
		c.heavy = false
	}
	p := c.calls[id]
	delete(c.calls, id)
	return p
}

// read receives answers until the connection ends. It runs on a goroutine of its own.
func (c *outConn) read(r *wireReader) {
	err := c.answers(r)
	c.mu.Lock()
	c.endLocked(fmt.Errorf("%w: read: %w", ErrClosed, err))
	why, calls := c.closed, c.calls
	c.calls = map[uint32]*pendingCall{}
	c.mu.Unlock()
	for _, p := range calls {
		p.finish(string(c.peer), 0, why)
	}
	c.net.parted(&c.wireConn)
}

func (c *outConn) answers(r *wireReader) error {
	keep := func(h wireHead) bool { return h.kind >= FirstCall }
	for {
		h, payload, err := r.next(keep)
		if err != nil {
			return err
		}
		c.count.receive(h)
		if !h.answer {
			return fmt.Errorf("%s is not an answer", h.kind)
		}
		p := c.arrived(h.request)
		if p == nil {
			continue // given up meanwhile
		}
		if p.kind != h.kind {
			err = fmt.Errorf("%s is answered with %s", p.kind, h.kind)
			p.finish(string(c.peer), 0, err)
			return err
		}
		if err := c.answer(p, payload); err != nil {
			return err
		}
	}
}

// answer hands a payload to who waits for it. An error is one of the connection.
func (c *outConn) answer(p *pendingCall, payload []byte) error {
	parse := wireParser{b: payload, from: c.peer}
	status := parse.u8()
	if parse.bad || status > answerRefused {
		p.finish(string(c.peer), 0, errWirePayload)
		return errWirePayload
	}
	if status == answerRefused {
		p.finish(string(c.peer), 0, fmt.Errorf("%w: %s", ErrRefused, printable(parse.b)))
		return nil
	}
	switch p.kind {
	case rpcPing:
		c.mu.Lock()
		c.asked = false
		c.mu.Unlock()
		return nil
	case rpcTerm:
		term := parse.u64()
		if parse.bad {
			p.finish(string(c.peer), 0, errWirePayload)
			return errWirePayload
		}
		p.finish(string(c.peer), term, nil)
		return nil
	}
	err := parse.decode(p.message)
	p.finish(string(c.peer), 0, err)
	return err
}

// finish tells who waits. The caller has taken p out of its connection's calls.
func (p *pendingCall) finish(peer string, term uint64, err error) {
	switch p.kind {
	case rpcPing:
	case rpcTerm:
		b := p.barrier
		b.answered(raft.ServerID(peer), p.asked, term, err)
		p.barrier = nil
		b.transport.net.pending.Put(p)
	default:
		p.done <- err
	}
}

// sweep ends requests that are out of time and finds out whether the peer is there at all: a ping is answered by its reader,
// however busy its groups are. What has not left cannot be answered, so its time has not begun: until then the write is judged, by whether
// it makes progress. It reports that the peer is silent, and never waits.
func (c *outConn) sweep(now time.Time, l *Limits, class connClass) (stuck bool) {
	silent := c.silentFor(now)
	longest := class.patience() * (l.PingAfter + l.PingTimeout)
	stuck = c.stuck(now, longest)
	var late []*pendingCall
	c.mu.Lock()
	patience := class.patienceWith(c.heavy && now.Sub(c.writeBegan) < longest)
	for id, p := range c.calls {
		if p.end > c.written {
			p.until = now.Add(p.within)
		}
		if now.Before(p.until) || p.kind == rpcPing && silent < patience*l.PingTimeout {
			continue
		}
		delete(c.calls, id)
		if p.kind == rpcPing {
			stuck = true
			continue
		}
		late = append(late, p)
	}
	if !c.asked && (silent > l.PingAfter && len(c.calls) > 0 || silent > l.IdlePing) {
		p := &pendingCall{within: patience * l.PingTimeout}
		if _, err := c.register(rpcPing, 0, nil, p); err == nil {
			c.asked = true
			if !c.writing {
				c.net.running.Go(func() { c.mu.Lock(); c.flush() })
			}
		}
	}
	if stuck {
		c.endLocked(errSilent)
	}
	c.mu.Unlock()
	for _, p := range late {
		p.finish(string(c.peer), 0, fmt.Errorf("%s: %w", p.kind, ErrTimeout))
	}
	return stuck
}

var errSilent = fmt.Errorf("%w: the peer is silent", ErrTimeout)

// printable makes a peer's text fit for a log line and an error.
func printable(b []byte) string {
	out := make([]byte, 0, len(b))
	for _, c := range b[:min(len(b), maxReasonBytes)] {
		if c < ' ' || c > '~' {
			c = '?'
		}
		out = append(out, c)
	}
	return string(out)
}

var errNotConnected = errors.New("not connected")
