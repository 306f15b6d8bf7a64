package loop

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/session"
)

const (
	// leaderWait is how long a new client waits for a leader. A node that is cut off or still starts
	// gives up after isolatedWait, so that the client tries another.
	leaderWait   = 5 * time.Second
	isolatedWait = 500 * time.Millisecond
	leaderPoll   = 20 * time.Millisecond
	// maxPlacing bounds the clients for which a node looks for the leader at a time. After a failover
	// they all come at once, and would overflow the leader's tcp-backlog.
	maxPlacing = 200
)

var (
	errNoLeader  = errors.New("no leader is known")
	errAbandoned = errors.New("the client has given up, or the server stops")
)

// standalonePort takes the new clients of standalone-port to the leader.
type standalonePort struct {
	listener    *Listener
	node        *session.Node
	placing     turns
	descriptors int // for the clients of all ports

	ctx     context.Context // ends when the port closes
	cancel  context.CancelFunc
	running sync.WaitGroup

	toldFailure time.Time // guarded by the executor's lock
}

// ListenStandalone opens the addresses of standalone-port. It must be called before the loops run,
// and after ListenTLS. The clients of all ports may take so many descriptors.
func (ln *Listener) ListenStandalone(addrs []string, secure bool, descriptors int) (err error) {
	for _, addr := range addrs {
		if err := ln.listenTCP(addr, portKind{secure: secure, standalone: true}); err != nil {
			return err
		}
		ln.logger.Info("listening for clients without cluster support", "address", addr, "tls", secure)
	}
	node := ln.loops[0].node
	if len(addrs) == 0 || !node.Settings.ClusterEnabled() {
		return nil
	}
	p := &standalonePort{listener: ln, node: node, placing: make(turns, maxPlacing), descriptors: descriptors}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	ln.standalone = p
	for _, l := range ln.loops {
		if l.relay, err = startRelay(node, ln.logger); err != nil {
			return err
		}
	}
	return nil
}

// close lets the leader answer the requests that were relayed, and ends all connections.
func (p *standalonePort) close() {
	p.cancel()
	p.running.Wait()
	for _, l := range p.listener.loops {
		if r := l.relay; r != nil {
			l.relay = nil
			p.running.Go(r.close)
		}
	}
	p.running.Wait()
}

// lacksDescriptors reports whether the limit of open files allows no further client. A relayed one
// takes two. The caller holds the lock.
func (p *standalonePort) lacksDescriptors() bool {
	return p != nil && p.node.Clients.Count()+2*int(p.node.Relayed.Load()) >= p.descriptors
}

// servedHere reports whether this node is where the clients meet.
func (p *standalonePort) servedHere() bool {
	t := p.node.Topology.Load()
	return t.StandaloneMaster() == t.Self
}

// begin takes over a client that this node cannot serve now.
func (p *standalonePort) begin(c *conn, o origin) {
	p.node.Relayed.Add(1)
	c.came = time.Now()
	p.running.Go(func() {
		p.placing.begin()
		defer p.placing.end()
		if err := p.place(c, o); err != nil {
			p.giveUp(c, err)
			return
		}
		p.node.RelayFailure.Store(nil)
	})
}

// place gives c to its loop or to a relay, as soon as there is a leader. A resp.Error is meant for
// the client.
func (p *standalonePort) place(c *conn, o origin) error {
	for p.ctx.Err() == nil {
		t, patience := p.node.Topology.Load(), leaderWait
		err := errNoLeader
		switch master := t.StandaloneMaster(); {
		case master == t.Self:
			err = p.serveHere(c, &o)
		case master >= 0:
			err = p.relayTo(t, master, c, o)
		case !t.Healthy || t.Shards[0].Lost:
			patience = isolatedWait
		case t.Level < session.StandaloneLevel && (!t.MayRise() || !t.Rising() && time.Since(c.came) > isolatedWait):
			why := strings.TrimPrefix(t.MayLog(session.StandaloneLevel).Error(), "ERR This")
			return resp.Error("ERR standalone-port" + why)
		}
		_, refused := errors.AsType[resp.Error](err)
		if err == nil || refused || errors.Is(err, errAbandoned) || time.Since(c.came) > patience {
			return err
		}
		select {
		case <-time.After(leaderPoll):
		case <-p.ctx.Done():
		}
	}
	return errAbandoned
}

// abandoned reports whether the client has hung up after a wait. It may have repeated its commands
// since, so they must not run now.
func (c *conn) abandoned() bool {
	return hasEnded(c.fd) && max(time.Since(c.came), silence(c.fd)) > isolatedWait
}

func (p *standalonePort) serveHere(c *conn, o *origin) error {
	if c.abandoned() {
		return errAbandoned
	}
	c.l.executor.Lock()
	defer c.l.executor.Unlock()
	if !p.servedHere() {
		return errNoLeader
	}
	p.node.Relayed.Add(-1) // or c would count twice
	if refusal := p.listener.mayConnect(c, o.loopback); refusal != "" {
		p.node.Relayed.Add(1)
		return refusal
	}
	c.join(o)
	return nil
}

func (p *standalonePort) relayTo(t *session.Topology, master int, c *conn, o origin) error {
	n := &t.Nodes[master]
	port, secure, err := n.RelayPort(p.node.Settings, o.secure)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(p.ctx, leaderWait)
	defer cancel()
	p.running.Go(func() {
		p.awaitSuccessor(ctx, n.ID)
		cancel()
	})
	dialer := net.Dialer{KeepAlive: -1}
	socket, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(n.IP, strconv.Itoa(port)))
	if err != nil {
		return err
	}
	defer func() { _ = socket.Close() }() // the relay gets its own descriptor
	defer context.AfterFunc(ctx, func() { _ = socket.SetDeadline(time.Unix(1, 0)) })()
	o.relay = t.Nodes[t.Self].ID
	layer, err := greetLeader(c.l, socket, secure, o.greeting(t, master))
	if err != nil {
		return fmt.Errorf("leader %s: %w", socket.RemoteAddr(), err)
	}
	if c.abandoned() {
		return errAbandoned
	}
	fd, err := detach(socket)
	if err != nil {
		return err
	}
	tune(fd, p.node.Settings, socket.RemoteAddr().(*net.TCPAddr).IP.IsLoopback())
	limitUnread(fd)
	c.l.relay.add(&tunnel{client: tunnelEnd{fd: c.fd, tls: c.tls}, leader: tunnelEnd{fd: fd, tls: layer}, node: n.ID})
	return nil
}

// limitUnread bounds the replies that wait in the socket from the leader while a client stalls. The
// kernel would take megabytes for each, and charge them to the container. Only a long link needs
// them for its speed.
func limitUnread(fd int) {
	const longLink, maxUnreadBytes = 10 * time.Millisecond, 192 << 10
	if roundTrip(fd) < longLink {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, maxUnreadBytes)
	}
}

// awaitSuccessor returns when ctx ends, or when the master with this id has a successor. A frozen
// leader still accepts connections.
func (p *standalonePort) awaitSuccessor(ctx context.Context, id string) {
	for {
		select {
		case <-time.After(leaderPoll):
		case <-ctx.Done():
			return
		}
		if t := p.node.Topology.Load(); t.Master() >= 0 && t.Nodes[t.Master()].ID != id {
			return
		}
	}
}

// greetLeader sends the greeting, and waits for its answer. The layer is nil without TLS.
func greetLeader(l *Loop, socket net.Conn, secure bool, greeting []byte) (layer *tlsLayer, err error) {
	if secure {
		config := l.certs.Client().Clone()
		config.ServerName = relayServerName
		layer = &tlsLayer{wire: tlsWire{socket: socket, turns: l.turns}}
		layer.conn = tls.Client(&layer.wire, config)
		socket = layer.conn
		l.turns.begin()
		defer l.turns.end()
	}
	if _, err := socket.Write(greeting); err != nil {
		return nil, err
	}
	line, err := bufio.NewReader(socket).ReadSlice('\n') // nothing follows before the client's first request
	if err != nil {
		return nil, err
	}
	text := strings.TrimSpace(string(line[1:]))
	switch {
	case line[0] == '-' && text != string(errNotMaster):
		return nil, resp.Error(text)
	case text != "OK":
		return nil, errors.New(text)
	case secure:
		layer.wire.socket, layer.wire.turns = nil, nil
	}
	return layer, nil
}

// giveUp closes a connection that has found no leader. Only a refusal is sent: clients retry after a
// closed connection, but not after an error.
func (p *standalonePort) giveUp(c *conn, err error) {
	p.node.Relayed.Add(-1)
	refusal, _ := errors.AsType[resp.Error](err)
	c.closeUnserved(refusal)
	if errors.Is(err, errAbandoned) {
		return
	}
	c.l.executor.Lock()
	defer c.l.executor.Unlock()
	p.node.Stats.ConnectionsRejected++
	reason := fmt.Sprintf("%.200s", err)
	p.listener.tell(&p.toldFailure, "standalone-port cannot relay a client: "+reason, c.remote)
	if refusal == "" && !errors.Is(err, errNoLeader) {
		p.node.RelayFailure.Store(&session.RelayFailure{Reason: reason, AtMS: p.node.Host.NowMS()})
	}
}

// hasEnded reports whether the other side of a socket has hung up, even behind unread input.
func hasEnded(fd int) bool {
	fds := []unix.PollFd{{Fd: int32(fd), Events: pollEnd}}
	n, err := unix.Poll(fds, 0)
	return err == nil && n > 0
}
