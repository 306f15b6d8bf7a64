package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// An inConn is a connection that another node made: it receives requests and sends answers. Its reader never waits for a group
// or a handler; what it answers itself leaves before it waits for more.
type inConn struct {
	wireConn
	net   *Net
	class connClass
	guest bool            // of no cluster: may only call what HandleOpen offers
	meant bool            // for this node: the other side knew whom it would find at the address
	known bool            // when it was taken it was a member's; set by enter, under Net.mu
	ctx   context.Context // ends with the connection; callerOf finds it
}

// A peerRequest is one of Raft's on its way through a group. It is used again when it was answered.
type peerRequest struct {
	conn    *inConn
	head    wireHead
	size    int
	answer  chan raft.RPCResponse // of one
	append  raft.AppendEntriesRequest
	stream  *snapshotStream // only for InstallSnapshot, which answers itself
	command any
}

// accepted handles a connection from the first byte to the last. It runs on a goroutine of its own.
func (n *Net) accepted(conn net.Conn, host string) {
	c, r, err := n.admit(conn)
	n.reception.leave(host)
	if err != nil {
		_ = conn.Close()
		if !errors.Is(err, io.EOF) && n.ctx.Err() == nil && n.complaints.due(host, err.Error()) {
			n.logger.Warn("a connection of a node was not taken", "from", conn.RemoteAddr().String(), "error", err)
		}
		return
	}
	if err := n.enter(c); err != nil {
		c.end(err)
		return
	}
	if c.known {
		n.cameBack(string(c.peer))
	}
	ctx, cancel := context.WithCancel(context.WithValue(n.ctx, callerKey{}, c))
	defer cancel()
	c.ctx = ctx
	switch c.class {
	case classSnapshot:
		err = c.snapshot(r)
	case classFiles:
		err = c.files(r)
	default:
		err = c.requests(r)
	}
	c.end(fmt.Errorf("%w: read: %w", ErrClosed, err))
	n.mu.Lock()
	delete(n.inbound, c)
	n.mu.Unlock()
	if c.known {
		n.parted(&c.wireConn)
	}
	if errors.Is(err, errWirePayload) || errors.Is(err, errWireChecksum) || errors.Is(err, errWireSize) || errors.Is(err, errWireVersion) {
		n.logger.Error("a node sent what cannot be understood", "node", string(c.peer), "class", c.class.String(), "error", err)
	}
}

// admit lets a stranger say who it is, in bounded time and space.
func (n *Net) admit(conn net.Conn) (*inConn, *wireReader, error) {
	if err := conn.SetDeadline(time.Now().Add(n.limits.HandshakeTimeout)); err != nil {
		return nil, nil, err
	}
	plain := conn
	defer context.AfterFunc(n.ctx, func() { _ = plain.Close() })()
	var name string
	var vouch vouching
	if n.options.TLS != nil {
		config, err := n.options.TLS.config(x509.ExtKeyUsageClientAuth)
		if err != nil {
			return nil, nil, err
		}
		secured := tls.Server(plain, config)
		if err := secured.HandshakeContext(n.ctx); err != nil {
			return nil, nil, fmt.Errorf("%w: %w", ErrHandshake, err)
		}
		if name, vouch, err = n.certified(secured); err != nil {
			return nil, nil, err
		}
		conn = secured
	}
	h, err := receive(conn, n.options.NodeID, *n.cluster.Load(), vouch)
	if err != nil {
		return nil, nil, err
	}
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return nil, nil, err
	}
	limit := n.frameLimit(h.class)
	c := &inConn{net: n, class: h.class, guest: h.cluster == "", meant: h.to != ""}
	c.wireConn = wireConn{conn: conn, self: n.options.NodeID, peer: []byte(h.from), name: name, limit: limit, queue: n.limits.QueueBytes}
	c.since, c.count = time.Now(), &n.traffic
	return c, newWireReader(hearing{conn, &c.wireConn}, limit), nil
}

// enter adds a connection to those that are known. It ends the node's former connection of the same class, except for transfers: a node connects
// again when it has lost the former one, which this side may not have noticed. The id of a guest or a stranger is unproven, so its connection
// displaces none, and neither does one that was made to an address instead of this node.
func (n *Net) enter(c *inConn) error {
	member := c.member() == nil
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return errNetClosed
	}
	for old := range n.inbound {
		if member && c.meant && old.meant && !old.guest && old.class == c.class && !c.class.transfers() && string(old.peer) == string(c.peer) {
			delete(n.inbound, old)
			old.end(fmt.Errorf("%w: the node has made a new connection", ErrClosed))
		}
	}
	if len(n.inbound) >= n.limits.Connections {
		return fmt.Errorf("%w: %d connections", ErrQueueFull, len(n.inbound))
	}
	n.inbound[c] = struct{}{}
	if c.known = member; member {
		delete(n.refused, string(c.peer))
	}
	return nil
}

// sweep ends the connection when the other side takes no answers, or has been silent for longer than a living node would be.
func (c *inConn) sweep(now time.Time, l *Limits) {
	if c.stuck(now, c.class.patience()*(l.PingAfter+l.PingTimeout)) {
		c.end(fmt.Errorf("%w: the peer takes no answers", ErrTimeout))
	}
	if !c.class.transfers() && c.silentFor(now) > 3*l.IdlePing {
		c.end(fmt.Errorf("%w: the peer is silent", ErrTimeout))
	}
}

func (c *inConn) requests(r *wireReader) error {
	keep := func(h wireHead) bool {
		return h.kind == RPCAppendEntries && c.class == classBulk || h.kind >= FirstCall
	}
	r.beforeLarge = c.makeRoom
	for {
		if !r.buffered() {
			c.mu.Lock()
			c.flush()
		}
		h, payload, err := r.next(keep)
		if err != nil {
			return err
		}
		c.count.receive(h)
		if h.answer {
			return fmt.Errorf("%w: an answer that nobody waits for", errWirePayload)
		}
		if err := c.dispatch(h, payload); err != nil {
			return err
		}
	}
}

// dispatch hands one request on. An error is the connection's end.
func (c *inConn) dispatch(h wireHead, payload []byte) error {
	switch {
	case h.kind == rpcPing:
		return c.collect(h, nil)
	case h.kind >= FirstCall && c.class == classCall:
		c.call(h, payload)
		return nil
	case h.kind == rpcTerm && c.class == classControl:
		return c.collect(h, c.net.currentTerm(h.group))
	case h.kind == RPCAppendEntries && (c.class == classControl || c.class == classBulk):
		return c.entries(h, payload)
	case c.class == classControl:
		return c.control(h, payload)
	}
	return fmt.Errorf("%w: %s on a %s connection", errWirePayload, h.kind, c.class)
}

// currentTerm returns what a term request is answered with. Reading the term changes nothing and takes no turn in Raft's
// main goroutine: see readBarrier.
func (n *Net) currentTerm(group uint16) any {
	if t := (*n.groups.Load())[group]; t != nil {
		if r := t.bound.Load(); r != nil {
			return &termMessage{r.CurrentTerm()}
		}
	}
	return ErrNoGroup
}

// ErrNoGroup answers a request for a group that this node does not have, or has not opened yet.
var ErrNoGroup = errors.New("the group is not on this node")

func (c *inConn) entries(h wireHead, payload []byte) error {
	q := c.net.received.Get().(*peerRequest)
	p := wireParser{b: payload, from: c.peer}
	if err := p.decode(&q.append); err != nil {
		return fmt.Errorf("%s: %w", h.kind, err)
	}
	a := &q.append
	if !c.isPeer(&a.RPCHeader) || string(a.Leader) != string(c.peer) || len(a.Entries) > 0 && c.class != classBulk {
		return fmt.Errorf("%w: %s in another node's name, or on a wrong connection", errWirePayload, h.kind)
	}
	if t := c.net.Transport(h.group); t != nil {
		if answer := t.answerBusy(a); answer != nil {
			q.release(c.net)
			return c.collect(h, answer)
		}
	}
	q.conn, q.head, q.size, q.command = c, h, len(payload), a
	if refused := c.hand(q, nil); refused != nil {
		return c.collect(h, refused)
	}
	return nil
}

func (c *inConn) control(h wireHead, payload []byte) error {
	q := c.net.received.Get().(*peerRequest)
	q.conn, q.head, q.size = c, h, len(payload)
	var header *raft.RPCHeader
	candidate := &c.peer
	switch h.kind {
	case RPCRequestVote:
		m := &raft.RequestVoteRequest{}
		q.command, header, candidate = m, &m.RPCHeader, &m.Candidate
	case RPCRequestPreVote:
		m := &raft.RequestPreVoteRequest{}
		q.command, header = m, &m.RPCHeader
	case RPCTimeoutNow:
		m := &raft.TimeoutNowRequest{}
		q.command, header = m, &m.RPCHeader
	default:
		return fmt.Errorf("%w: %s on a %s connection", errWirePayload, h.kind, c.class)
	}
	p := wireParser{b: payload, from: c.peer}
	if err := p.decode(q.command); err != nil {
		return fmt.Errorf("%s: %w", h.kind, err)
	}
	if !c.isPeer(header) || string(*candidate) != string(c.peer) {
		return fmt.Errorf("%w: %s in another node's name", errWirePayload, h.kind)
	}
	if refused := c.hand(q, nil); refused != nil {
		return c.collect(h, refused)
	}
	return nil
}

// isPeer reports whether a message is from the node that this connection is of: no node speaks for another.
func (c *inConn) isPeer(h *raft.RPCHeader) bool {
	return string(h.ID) == string(c.peer) && string(h.Addr) == string(c.peer)
}

// hand gives a request to its group, or says why it was not taken.
func (c *inConn) hand(q *peerRequest, data io.Reader) error {
	n := c.net
	t := (*n.groups.Load())[q.head.group]
	err := ErrNoGroup
	if t != nil {
		err = nil
		if n.options.Refuse != nil {
			err = n.options.Refuse(q.head.group, string(c.peer), q.head.kind)
		}
		if err == nil {
			err = t.take(q, data)
		}
	}
	if err != nil {
		q.release(n)
	}
	return err
}

// release makes q ready for another request. Nobody refers to it any more.
func (q *peerRequest) release(n *Net) {
	q.conn, q.command, q.stream, q.append = nil, nil, nil, raft.AppendEntriesRequest{}
	n.received.Put(q)
}

// collect adds an answer to those that are sent before the reader waits again.
func (c *inConn) collect(h wireHead, message any) error {
	h.answer = true
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.put(h, message)
}

// reply sends an answer now. Whatever prevents it ends the connection, so that the other side does not wait in vain.
func (c *inConn) reply(h wireHead, message any) {
	h.answer = true
	c.mu.Lock()
	err := c.put(h, message)
	if errors.Is(err, errWireSize) {
		err = c.put(h, err)
	}
	if err != nil {
		c.endLocked(err)
	}
	c.flush()
}
