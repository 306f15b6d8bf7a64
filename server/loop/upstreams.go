package loop

import (
	"time"
)

// The upstreams of a loop: who gets one, and what becomes of those that are of no use. A loop has its own; only their number is shared.

// deadFor is how long nobody tries to reach a node that somebody has just tried to: many clients want to.
const deadFor = 20 * time.Millisecond

// maxSecureDials bounds the encrypted connections that a loop is making to one node. Hundreds of
// handshakes at once would all miss dialTimeout. Further clients take the first that become idle.
const maxSecureDials = 64

// upstreamFor gives r an upstream to its node, or has it wait for one. Under the lock.
func (l *Loop) upstreamFor(r *forwarder) bool {
	x := l.idleUpstream(r)
	if x == nil {
		if time.Since(l.deadAt[r.node]) < deadFor {
			r.broken(errDialTimeout)
			return false
		}
		if r.secure && l.secureDials[r.node] >= maxSecureDials {
			r.wait()
			return false
		}
		counter, limit := &l.node.Forwarding.Connections, l.settings.ForwardConnections()
		if counter.Load() >= limit && len(l.idleUpstreams) > 0 {
			oldest := l.idleUpstreams[0]
			l.idleUpstreams = l.idleUpstreams[1:]
			oldest.close()
		}
		if counter.Add(1) > limit {
			counter.Add(-1)
			r.wait()
			return false
		}
		x = l.dial(r.node, r.addr, r.secure)
	}
	x.r, r.upstream, r.wanted = r, x, time.Time{}
	x.deposed = time.Time{}
	return true
}

func (l *Loop) upstreamsUsedUp() bool {
	return l.node.Forwarding.Connections.Load() >= l.settings.ForwardConnections()
}

// idleUpstream takes the best idle upstream to the node of r: one that is as its session wants it, else the one used last.
func (l *Loop) idleUpstream(r *forwarder) *upstreamConn {
	best := -1
	for i := len(l.idleUpstreams) - 1; i >= 0; i-- {
		x := l.idleUpstreams[i]
		if x.node != r.node || x.safe != r.secure || x.failed != nil {
			continue
		}
		if x.db == r.c.s.DB && x.resp3 == r.c.s.W.RESP3 && (x.user == "" || x.user == r.c.s.User) {
			best = i
			break
		}
		if best < 0 {
			best = i
		}
	}
	if best < 0 {
		return nil
	}
	x := l.idleUpstreams[best]
	l.idleUpstreams = append(l.idleUpstreams[:best], l.idleUpstreams[best+1:]...)
	return x
}

// wait has r wait for an upstream.
func (r *forwarder) wait() {
	now := time.Now()
	if r.wanted.IsZero() {
		r.wanted = now
	}
	if !r.waiting {
		r.waiting = true
		r.c.l.waiting = append(r.c.l.waiting, r)
		r.c.l.node.Forwarding.Waiting.Add(1)
		r.c.l.poller.alarm(now, upstreamEvery)
	}
}

// forwardRound does for clients with commands at other nodes what is to be done in each round: replies are taken, ends of connections
// noticed, and what waited gets its turn. Under the lock.
func (l *Loop) forwardRound() {
	for _, x := range l.heard {
		x.deliver()
	}
	clear(l.heard)
	l.heard = l.heard[:0]
	l.checkUpstreams()
	for len(l.failing) > 0 {
		failing := l.failing
		l.failing = nil
		for _, x := range failing {
			l.lost(x)
		}
	}
	l.retryDelayed()
	l.retryWaiting()
}

// lost ends an upstream that failed.
func (l *Loop) lost(x *upstreamConn) {
	r, why := x.r, x.failed
	for i, other := range l.idleUpstreams {
		if other == x {
			l.idleUpstreams = append(l.idleUpstreams[:i], l.idleUpstreams[i+1:]...)
			break
		}
	}
	if !x.connected {
		if l.deadAt == nil {
			l.deadAt = make(map[string]time.Time)
		}
		l.deadAt[x.node] = time.Now()
	}
	x.noteTLSFailure()
	x.close()
	if r != nil && r.upstream == x {
		r.broken(why)
	}
}

// checkUpstreams ends what is out of time.
func (l *Loop) checkUpstreams() {
	if len(l.upstreams) == 0 {
		return
	}
	now := time.Now()
	if now.Sub(l.lookedAt) < upstreamEvery {
		l.poller.alarm(now, upstreamEvery)
		return
	}
	l.lookedAt = now
	l.poller.alarm(now, upstreamEvery)
	// Clients of other loops may want the places. Those of this one take what is idle here.
	wanted := l.node.Forwarding.Waiting.Load() > 0 && l.upstreamsUsedUp()
	for len(l.idleUpstreams) > 0 && (wanted || now.Sub(l.idleUpstreams[0].since) > keepIdle) {
		x := l.idleUpstreams[0]
		l.idleUpstreams = l.idleUpstreams[1:]
		x.close()
	}
	for _, x := range l.upstreams {
		switch {
		case x.r == nil:
		case x.lostLeader(now):
			x.fail(errDeposed)
		case !x.connected || len(x.greet) > 0 && x.id == 0:
			if now.Sub(x.since) > dialTimeout {
				x.fail(errDialTimeout)
			}
		case x.r.open > 0 || x.watching || len(x.greet) > 0:
			x.checkDeposed(now)
		}
	}
}

// lostLeader reports whether the shard of the commands under way has another leader, while their node
// is disconnected and sends no more replies.
func (x *upstreamConn) lostLeader(now time.Time) bool {
	t, u := x.l.node.Topology.Load(), &x.r.c.s.Upstream
	if t == nil || u.Pending == 0 || u.Shard >= len(t.Shards) {
		return false
	}
	if x.events&readable == 0 { // replies may wait in the socket for a slow client
		x.heard = now
	}
	at, leader := t.Find(x.node), t.Shards[u.Shard].Leader
	return at >= 0 && !t.Nodes[at].Connected && leader >= 0 && leader != at && now.Sub(x.heard) >= upstreamEvery
}

// checkDeposed gives up a node that was deposed, or is not heard of, and does not say what became of what it was sent.
func (x *upstreamConn) checkDeposed(now time.Time) {
	if t := x.l.node.Topology.Load(); t != nil {
		if at := t.Find(x.node); at >= 0 && t.Leads(at) {
			x.deposed = time.Time{}
			return
		}
	}
	patience := deposedPatience
	if x.r.blocks() {
		patience = deposedBlock
	}
	switch {
	case x.deposed.IsZero():
		x.deposed = now
	case now.Sub(x.deposed) > patience:
		x.fail(errDeposed)
	}
}

// retryDelayed resumes the clients whose refused commands have waited long enough.
func (l *Loop) retryDelayed() {
	if len(l.delayed) == 0 {
		return
	}
	now, kept := time.Now(), l.delayed[:0]
	for _, r := range l.delayed {
		switch wait := r.retryAt.Sub(now); {
		case r.c.closed || len(r.retries) == 0:
		case wait > 0:
			kept = append(kept, r)
			l.poller.alarm(now, wait)
		default:
			r.c.look()
		}
	}
	clear(l.delayed[len(kept):])
	l.delayed = kept
}

// retryWaiting gives upstreams to those who wait for one, in their order, and sends those away who did for too long.
func (l *Loop) retryWaiting() {
	if len(l.waiting) == 0 {
		return
	}
	now, list, none := time.Now(), l.waiting, false
	l.waiting = nil
	l.node.Forwarding.Waiting.Add(-int64(len(list)))
	for _, r := range list {
		switch r.waiting = false; {
		case r.c.closed || r.upstream != nil || len(r.steps) == 0:
		case now.Sub(r.wanted) > l.patience():
			r.giveUp()
		case none:
			r.wait()
		default:
			r.pump()
			none = r.waiting && l.upstreamsUsedUp()
		}
	}
}

// giveUp answers what could not be sent for want of an upstream.
func (r *forwarder) giveUp() {
	r.wanted = time.Time{}
	for i := range r.steps {
		if st := &r.steps[i]; !st.isText() {
			r.final(st, errManyUpstreams)
		}
	}
	r.flow()
	r.done()
}

// pump puts what clients sent to other nodes in this round into their upstreams. Under the lock.
func (l *Loop) pump() {
	for len(l.pumping) > 0 {
		list := l.pumping
		l.pumping = nil
		for _, r := range list {
			if r.pumping = false; !r.c.closed {
				r.pump()
			}
		}
	}
}

// writeUpstreams sends what was put into upstreams.
func (l *Loop) writeUpstreams() {
	for _, x := range l.writing {
		x.writes = false
		x.write()
	}
	clear(l.writing)
	l.writing = l.writing[:0]
}

// fillUpstreams reads what other nodes answered.
func (l *Loop) fillUpstreams() {
	for _, x := range l.heard {
		x.fill()
	}
}

// closeUpstreams ends all of them.
func (l *Loop) closeUpstreams() {
	for _, x := range l.upstreams {
		x.close()
	}
	l.idleUpstreams = nil
}
