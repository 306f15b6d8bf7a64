package loop

import (
	"testing"
	"time"

	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/session"
)

// asking returns a client of l that has a request for another node.
func asking(l *Loop) *forwarder {
	c := &conn{l: l}
	c.s = &session.Session{Conn: c, Local: true}
	c.forwarder = &forwarder{c: c, node: "b", text: []byte("x"), steps: []step{{hop: executor.Hop{Node: "b", DB: -1}, to: 1, commands: 1, missing: 1}}}
	c.s.Upstream.Pending = 1
	return c.forwarder
}

// TestWhoGotAnUpstreamDoesNotWait: a client that got an upstream connection in the middle of a
// round is not sent away with the clients that still wait for one.
func TestWhoGotAnUpstreamDoesNotWait(t *testing.T) {
	own, _ := partedConn(t)
	l := own.l
	l.lock()
	defer l.unlock()
	l.node.Forwarding.Connections.Store(l.settings.ForwardConnections())
	first, served, last := asking(l), asking(l), asking(l)
	for _, r := range []*forwarder{first, served, last} {
		r.wait()
	}
	served.upstream, served.open, served.wanted = &upstreamConn{l: l, r: served}, 1, time.Time{}
	l.retryWaiting()
	if len(served.steps) != 1 || served.steps[0].isText() {
		t.Errorf("a request that was sent is answered %q", served.c.out)
	}
	if len(l.waiting) != 2 || l.waiting[0] != first || l.waiting[1] != last || !first.waiting || served.waiting || !last.waiting {
		t.Errorf("%d wait; want the first and the last, in their order", len(l.waiting))
	}
}

// TestGreetingOfTheDeposedIsNotWaitedFor: an idle upstream that logs in for its next client is
// given up, like one with commands under way, if its node no longer leads and is silent.
func TestGreetingOfTheDeposedIsNotWaitedFor(t *testing.T) {
	own, _ := partedConn(t)
	l := own.l
	l.lock()
	defer l.unlock()
	r := asking(l)
	r.upstream = &upstreamConn{l: l, r: r, node: "b", id: 1, connected: true, greet: []byte("h")}
	l.upstreams = map[int]*upstreamConn{0: r.upstream}
	l.checkUpstreams()
	if r.upstream.deposed.IsZero() {
		t.Fatal("nobody notices that its node leads nothing")
	}
	l.lookedAt, r.upstream.deposed = time.Time{}, time.Now().Add(-2*deposedPatience)
	if l.checkUpstreams(); r.upstream.failed != errDeposed {
		t.Errorf("failed with %v, want %v", r.upstream.failed, errDeposed)
	}
}

// TestIdleUpstreamsAreForOtherLoopsToo: a loop gives up an idle upstream if a client of another
// loop needs one and the node is at its limit of connections.
func TestIdleUpstreamsAreForOtherLoopsToo(t *testing.T) {
	own, _ := partedConn(t)
	l, node := own.l, own.l.node
	other := &Loop{executor: l.executor, node: node, settings: l.settings, poller: stillPoller{}}
	l.lock()
	defer l.unlock()
	node.Forwarding.Connections.Store(l.settings.ForwardConnections())
	x := &upstreamConn{l: other, fd: -1, node: "b", since: time.Now()}
	other.upstreams, other.idleUpstreams = map[int]*upstreamConn{0: x}, []*upstreamConn{x}
	if other.checkUpstreams(); x.closed {
		t.Fatal("closed though nobody waits")
	}
	r := asking(l)
	r.pump()
	other.lookedAt = time.Time{}
	if other.checkUpstreams(); !r.waiting || !x.closed {
		t.Errorf("waiting %v, the idle line closed %v", r.waiting, x.closed)
	}
	r.c.closed = true
	if l.retryWaiting(); node.Forwarding.Waiting.Load() != 0 {
		t.Error("one that is gone still waits")
	}
}

// TestSlowClientLosesNoUpstreamEvent: an upstream whose socket is full is not read while its client
// is behind. It goes on sending its request, and is read again when the client has caught up.
func TestSlowClientLosesNoUpstreamEvent(t *testing.T) {
	for name, steps := range map[string][]func(*upstreamConn){
		"the socket fills first":     {(*upstreamConn).write, (*upstreamConn).fill},
		"the client is behind first": {(*upstreamConn).fill, (*upstreamConn).write},
	} {
		eachPoller(t, func(p *pollerRig) {
			own, _ := partedConn(p.t)
			own.l.poller = p.p
			r := asking(own.l)
			x := &upstreamConn{l: own.l, r: r, fd: p.ours, connected: true, events: readable | halfEnded}
			r.upstream = x
			x.out = make([]byte, 1<<20)
			r.c.out = make([]byte, 2*stallBytes)
			for _, step := range steps {
				step(x)
			}
			if x.events != writable {
				p.t.Errorf("%s: events %#x are watched while the client is behind", name, x.events)
			}
			r.c.out = nil
			r.hear()
			if x.events != readable|halfEnded|writable {
				p.t.Errorf("%s: events %#x are watched after the client has caught up", name, x.events)
			}
		})
	}
}

// TestHandshakeLeavesThePoller: the handshake works on a duplicate of the socket. If the poller
// still watched the original, it would report that without end.
func TestHandshakeLeavesThePoller(t *testing.T) {
	store, _ := storeFor(t)
	eachPoller(t, func(p *pollerRig) {
		ours, theirs := socketPair(p.t)
		defer p.p.close(theirs)
		if err := p.p.add(ours, readable|writable); err != nil {
			p.t.Fatal(err)
		}
		l := &Loop{poller: p.p, certs: store, turns: make(turns, 1)}
		l.shakes.wake = func() {}
		defer l.shakes.close()
		x := &upstreamConn{l: l, fd: ours}
		x.shakeHands()
		p.quiet()
	})
}
