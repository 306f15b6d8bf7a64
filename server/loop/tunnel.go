package loop

import (
	"bytes"
	"errors"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/server/session"
)

// maxLinger is how long a client may go on sending after the last reply.
const maxLinger = 5 * time.Second

// tunnel joins a client's socket to one that leads to the leader. Only its relay's goroutine uses it.
type tunnel struct {
	relay          *relay
	client, leader tunnelEnd
	node           string    // ClusterNode.ID of the leader; "": the tunnel only closes a socket
	deposed        time.Time // since when another node is the master; zero: none is
}

// tunnelEnd is one socket of a tunnel.
type tunnelEnd struct {
	fd     int // -1: closed
	tls    *tlsLayer
	unsent []byte    // from the other end
	events uint32    // that the poller watches
	heard  time.Time // of the last input, or of its end
	ended  bool      // no more input comes
	shut   bool      // no more output goes, so the other end's input is dropped
}

func (t *tunnel) event(ev event) {
	e, other := &t.client, &t.leader
	if int(ev.fd) != e.fd {
		e, other = other, e
	}
	if len(e.unsent) > 0 && ev.events&(writable|hungUp|broken) != 0 {
		t.keep(e, t.write(e, e.unsent))
	}
	if e.events&readable != 0 && ev.events&^writable != 0 {
		t.pass(e, other)
	}
	t.advance()
}

// pass reads from one end, and writes to the other.
func (t *tunnel) pass(from, to *tunnelEnd) {
	r := t.relay
	buffer := r.readBuffer(from)
	n, err := from.tls.receive(&r.scratch, from.fd, buffer)
	if err != nil && (errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EINTR)) {
		return
	}
	from.heard = r.now
	from.ended = n == 0 || from.tls.over()
	if rest := t.write(to, buffer[:n]); rest != nil {
		t.keep(to, bytes.Clone(rest))
	}
}

// write returns the part of b that has to wait for room in the socket, nil if there is none.
func (t *tunnel) write(e *tunnelEnd, b []byte) []byte {
	for len(b) > 0 && !e.shut {
		n, err := e.tls.send(&t.relay.scratch, e.fd, b)
		b = b[n:]
		switch {
		case err == nil, errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EAGAIN):
			return b
		default:
			e.shut = true
		}
	}
	return nil
}

func (t *tunnel) keep(e *tunnelEnd, unsent []byte) {
	t.relay.unsentBytes += len(unsent) - len(e.unsent)
	e.unsent = unsent
}

// shut tells the other side of e that no more comes.
func (t *tunnel) shut(e *tunnelEnd) {
	if !e.shut && e.fd >= 0 {
		e.tls.close(&t.relay.scratch, e.fd)
		_ = unix.Shutdown(e.fd, unix.SHUT_WR) // the other side may be gone
	}
	e.shut = true
	t.keep(e, nil)
}

// advance passes the end of each direction on, and tells the poller what the tunnel waits for.
func (t *tunnel) advance() {
	client, leader := &t.client, &t.leader
	if client.ended && len(leader.unsent) == 0 {
		t.shut(leader)
	}
	if leader.ended || client.shut {
		t.closeEnd(leader)
	}
	if leader.ended && len(client.unsent) == 0 {
		t.shut(client)
	}
	if client.ended && client.shut || t.watch(client, leader) != nil || t.watch(leader, client) != nil {
		t.close()
	}
}

// watch applies the back pressure: e is not read while the other end has unsent bytes.
func (t *tunnel) watch(e, other *tunnelEnd) error {
	var events uint32
	if !e.ended && len(other.unsent) == 0 {
		events = readable
	}
	if len(e.unsent) > 0 {
		events |= writable
	}
	before := e.events
	e.events = events
	return rewatch(t.relay.poller, e.fd, before, events)
}

func (t *tunnel) closeEnd(e *tunnelEnd) {
	t.keep(e, nil)
	if e.fd >= 0 {
		delete(t.relay.tunnels, e.fd)
		t.relay.poller.close(e.fd)
		e.heard = t.relay.now
	}
	*e = tunnelEnd{fd: -1, heard: e.heard, ended: true, shut: true}
}

func (t *tunnel) close() {
	t.closeEnd(&t.client)
	t.closeEnd(&t.leader)
	if t.node != "" {
		t.relay.node.Relayed.Add(-1)
	}
}

// review ends a tunnel for which no event will do so.
func (t *tunnel) review(cluster *session.Topology) {
	now := t.relay.now
	quiet := now.Sub(t.leader.heard)
	switch {
	case quiet < reviewEvery:
	case t.client.shut:
		left, _ := unacknowledged(t.client.fd)
		if quiet > maxLinger || left == 0 && now.Sub(t.client.heard) > reviewEvery {
			t.close()
		}
	case len(t.client.unsent) > 0:
		if quiet > stuckFor && (t.leader.ended || hasEnded(t.leader.fd) || t.lostLeader(cluster)) {
			t.close()
		}
	case t.lostLeader(cluster):
		// A reset drops the requests that the kernel would deliver after the client has repeated them.
		_ = unix.SetsockoptLinger(t.leader.fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
		t.closeEnd(&t.leader)
		t.advance()
	}
}

// lostLeader reports whether no more replies are to be expected. A former leader that still runs
// hangs up by itself, after its last reply.
func (t *tunnel) lostLeader(cluster *session.Topology) bool {
	if !cluster.InContact(t.node) {
		return true
	}
	at, master := cluster.Find(t.node), cluster.Master()
	if at == master || master < 0 && cluster.Healthy && !cluster.Shards[0].Lost {
		t.deposed = time.Time{}
		return false
	}
	if t.deposed.IsZero() || t.deposed.Before(t.leader.heard) {
		t.deposed = t.relay.now
	}
	return !cluster.Nodes[at].Connected || t.relay.now.Sub(t.deposed) > deposedPatience
}
