package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/internal/aligned"
)

// Limits bound what other nodes and strangers can make this node hold, and how long it waits. Zero means the default.
type Limits struct {
	FrameBytes    int // one frame of entries
	AppendBytes   int // beyond it, further entries wait for the next AppendEntries
	CallBytes     int // one call's request or answer
	QueueBytes    int // collected for sending on one connection
	GroupRequests int // that wait for one group, whoever sent them
	GroupBytes    int // their size
	CallsRunning  int // handlers at a time
	Connections   int // accepted
	Handshakes    int // accepted and not known yet

	RequestTimeout   time.Duration // of one of Raft's requests
	DialTimeout      time.Duration // with the handshake
	HandshakeTimeout time.Duration // of one who dialed this node
	SnapshotStall    time.Duration // without progress of a snapshot
	PingAfter        time.Duration // of silence while something is unanswered
	PingTimeout      time.Duration // then the connection is given up
	IdlePing         time.Duration // of silence otherwise
	HeartbeatDelay   time.Duration // between two batches of heartbeats
	HandoverTimeout  time.Duration // of a request to take over; Raft takes no entries meanwhile
}

func (l *Limits) fill() {
	for _, d := range []struct {
		field *int
		value int
	}{
		{&l.FrameBytes, 64 << 20}, {&l.AppendBytes, 4 << 20}, {&l.CallBytes, 4 << 20}, {&l.QueueBytes, 32 << 20},
		{&l.GroupRequests, 64}, {&l.GroupBytes, 128 << 20}, {&l.CallsRunning, 256}, {&l.Connections, 1024}, {&l.Handshakes, 64},
	} {
		if *d.field <= 0 {
			*d.field = d.value
		}
	}
	for _, d := range []struct {
		field *time.Duration
		value time.Duration
	}{
		{&l.RequestTimeout, 10 * time.Second}, {&l.DialTimeout, 2 * time.Second}, {&l.HandshakeTimeout, 3 * time.Second},
		{&l.SnapshotStall, 30 * time.Second}, {&l.PingAfter, 400 * time.Millisecond}, {&l.PingTimeout, 800 * time.Millisecond},
		{&l.IdlePing, 15 * time.Second}, {&l.HeartbeatDelay, 15 * time.Millisecond},
		{&l.HandoverTimeout, time.Second},
	} {
		if *d.field <= 0 {
			*d.field = d.value
		}
	}
}

const (
	// controlFrameBytes is the limit of what is not entries, calls or snapshots.
	controlFrameBytes = 64 << 10
	// sweepEvery is how exact timeouts are.
	sweepEvery = 250 * time.Millisecond
	// callHeadBytes is what a frame may have beyond the payload it carries.
	callHeadBytes = 64
)

// Options are what a Net is made of. Required: NodeID, Listener, Dial, Resolve.
type Options struct {
	NodeID    string
	ClusterID string // empty: not known yet, see SetCluster
	Listener  net.Listener
	Dial      func(ctx context.Context, address string) (net.Conn, error)
	TLS       *TLS // nil: connections are plain and nobody is authenticated
	// Vouch tells whether a node whose certificate has a name may have an id: nil if so, ErrStranger if nothing is known of the id.
	// Required with TLS. What it says may change: see Review. It must not call the Net.
	Vouch func(id, name string) error
	// Resolve returns the address of a node. What it does not know is dialed by the address that Raft has for it.
	Resolve func(id raft.ServerID) (address string, ok bool)
	// Refuse may refuse a request of Raft's before its group sees it: for a group without state that was not told to join.
	Refuse func(group uint16, from string, kind RPCKind) error
	// HealthCall is the kind of call by which nodes ask each other how they are: Messages counts it with the pings.
	HealthCall RPCKind
	// PeerDown is told of nodes whose process seems to have ended, perhaps more than once. It must not wait, and may be nil.
	PeerDown func(id string)
	// Reported returns the term and the commit index that a node has lately told of its replica of a
	// group, or zeros. It must not wait. If it is nil, no request rests (rest.go).
	Reported func(id string, group uint16) (term, commit uint64)
	// OpenFile opens a file that a member fetches (FileConn), or returns ErrNoFile. It may be nil.
	OpenFile func(name []byte) (io.ReadCloser, error)
	Logger   *slog.Logger
	Limits   Limits
}

// Net is this node's end of the connections between nodes, for all groups.
type Net struct {
	options Options
	limits  Limits
	logger  *slog.Logger
	cluster atomic.Pointer[string]
	groups  atomic.Pointer[map[uint16]*Transport] // replaced whole, under mu

	ctx        context.Context // ends at Close
	cancel     context.CancelFunc
	running    sync.WaitGroup // all goroutines
	pending    sync.Pool      // *pendingCall
	received   sync.Pool      // *peerRequest
	traffic    traffic
	heartbeats heartbeats
	slots      chan struct{} // one for each handler that runs

	reception  reception
	complaints complaints

	mu       sync.Mutex // guards what follows
	closed   bool
	links    map[linkKey]*link
	inbound  map[*inConn]struct{}
	refused  map[string]bool // nodes whose last answer was that they take no connections, and that were not heard of since
	handlers map[RPCKind]handler
}

// NewNet checks the options and starts the goroutines that watch timeouts and certificates. Serve accepts connections.
func NewNet(o Options) (*Net, error) {
	switch {
	case !ValidName(o.NodeID):
		return nil, fmt.Errorf("node id %q: letters, digits, - and _ only, at most %d", o.NodeID, MaxNameBytes)
	case o.ClusterID != "" && !ValidName(o.ClusterID):
		return nil, fmt.Errorf("cluster id %q: letters, digits, - and _ only, at most %d", o.ClusterID, MaxNameBytes)
	case o.Listener == nil || o.Dial == nil || o.Resolve == nil:
		return nil, errors.New("a net needs a listener, a way to dial and one to resolve")
	case o.TLS != nil && o.Vouch == nil:
		return nil, errors.New("a net with certificates needs to know which names belong to which ids")
	}
	o.Limits.fill()
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	n := &Net{
		options: o, limits: o.Limits, logger: o.Logger,
		slots: make(chan struct{}, o.Limits.CallsRunning), reception: reception{free: o.Limits.Handshakes, taken: map[string]int{}},
		links: map[linkKey]*link{}, inbound: map[*inConn]struct{}{}, refused: map[string]bool{}, handlers: map[RPCKind]handler{},
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.cluster.Store(&o.ClusterID)
	n.groups.Store(&map[uint16]*Transport{})
	n.pending.New = func() any { return &pendingCall{done: make(chan error, 1)} }
	n.received.New = func() any { return &peerRequest{answer: make(chan raft.RPCResponse, 1)} }
	n.heartbeats.every, n.traffic.health = n.limits.HeartbeatDelay, o.HealthCall
	n.running.Go(n.watch)
	if o.TLS != nil {
		n.running.Go(func() { n.lookAtFiles(o.TLS) })
		n.running.Go(func() { n.watchTrust(o.TLS) })
	}
	return n, nil
}

// ClusterID returns the cluster's id, "" while it is not known.
func (n *Net) ClusterID() string { return *n.cluster.Load() }

// CallBytes is the largest payload of a call.
func (n *Net) CallBytes() int { return n.limits.CallBytes }

// SetCluster tells a node that had no cluster which one it has joined. It can be told once.
func (n *Net) SetCluster(id string) error {
	old := n.cluster.Load()
	if !ValidName(id) || *old != "" && *old != id {
		return fmt.Errorf("cluster id %q: this node is of cluster %q", id, *old)
	}
	if !n.cluster.CompareAndSwap(old, &id) {
		return errors.New("the cluster id is being set twice")
	}
	return nil
}

// Serve accepts connections until Close, and returns nil then.
func (n *Net) Serve() error {
	const slowest = time.Second
	wait := 5 * time.Millisecond
	for {
		conn, err := n.options.Listener.Accept()
		if n.ctx.Err() != nil {
			if err == nil {
				_ = conn.Close()
			}
			return nil
		}
		if errors.Is(err, net.ErrClosed) {
			return fmt.Errorf("accept: %w", err)
		}
		if err != nil {
			n.logger.Warn("cannot accept a connection of a node", "error", err)
			t := time.NewTimer(wait)
			select {
			case <-t.C:
			case <-n.ctx.Done():
				t.Stop()
			}
			wait = min(2*wait, slowest)
			continue
		}
		wait = 5 * time.Millisecond
		host := hostOf(conn.RemoteAddr())
		if !n.reception.enter(host) || !n.start(func() { n.accepted(conn, host) }) {
			_ = conn.Close()
		}
	}
}

// start runs f on a goroutine that Close waits for. It reports false after Close.
func (n *Net) start(f func()) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return false
	}
	n.running.Go(f)
	return true
}

// Close ends all connections, fails all requests under way and waits for all goroutines, handlers of calls included.
func (n *Net) Close() error {
	n.mu.Lock()
	if n.closed {
		n.mu.Unlock()
		n.running.Wait()
		return nil
	}
	n.closed = true
	n.cancel()
	links, inbound := n.links, n.inbound
	n.links, n.inbound = map[linkKey]*link{}, map[*inConn]struct{}{}
	n.mu.Unlock()
	err := n.options.Listener.Close()
	for _, l := range links {
		l.end(errNetClosed)
	}
	for c := range inbound {
		c.end(errNetClosed)
	}
	for _, t := range *n.groups.Load() {
		_ = t.Close()
	}
	n.running.Wait()
	return err
}

var errNetClosed = fmt.Errorf("%w: this node is closing", ErrClosed)

// watch ends what is out of time. It never waits for a connection.
func (n *Net) watch() {
	for {
		select {
		case <-n.ctx.Done():
			return
		case now := <-time.After(aligned.Next(sweepEvery)):
			n.sweep(now)
		}
	}
}

// sweep looks at all connections. Where the control connection is silent the node's others are too, and are ended with it: they
// would find out much later.
func (n *Net) sweep(now time.Time) {
	n.mu.Lock()
	var links []*link
	var in []*inConn
	for _, l := range n.links {
		links = append(links, l)
	}
	for c := range n.inbound {
		in = append(in, c)
	}
	n.mu.Unlock()
	for _, l := range links {
		c := l.current()
		if c == nil || !c.sweep(now, &n.limits, l.key.class) || l.key.class != classControl {
			continue
		}
		for _, other := range links {
			if other.key.node == l.key.node {
				other.end(errSilent)
			}
		}
	}
	for _, c := range in {
		c.sweep(now, &n.limits)
	}
}

// A linkKey is a way to a node: by id, or by address for those whose id is not known.
type linkKey struct {
	node    string
	address string // set only when node is not
	class   connClass
	guest   bool // this node comes as one of no cluster: who is there may be of none
}

func (k linkKey) String() string {
	if k.node != "" {
		return k.node
	}
	return k.address
}

// link returns the way to a node, made when asked for first.
func (n *Net) link(k linkKey) (*link, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return nil, errNetClosed
	}
	l := n.links[k]
	if l == nil {
		l = &link{net: n, key: k}
		n.links[k] = l
	}
	return l, nil
}

// Transport returns the transport of a group, nil if it has none.
func (n *Net) Transport(group uint16) *Transport { return (*n.groups.Load())[group] }
