package nettest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"syscall"
	"time"
)

const (
	// windowBytes is how much a pipe takes before a write waits: a socket's buffers on both sides.
	windowBytes = 256 << 10
	// backlog is how many dialed connections may wait for Accept.
	backlog = 128
	// resendAfter is the delay of a chunk that was lost once; it doubles with each further loss.
	resendAfter = 200 * time.Millisecond
)

// Network connects hosts. All its methods may be called by any goroutine.
type Network struct {
	mu      sync.Mutex
	changed *sync.Cond // a rule changed or a host did: dials look again
	hosts   map[string]*Host
	rules   map[direction]*rule
	conns   map[*conn]struct{}
	random  *rand.Rand
}

type direction struct{ from, to string }

// A rule is what happens on the way of one direction.
type rule struct {
	cut, dark     bool
	refuse        bool // dials, on behalf of the other host
	delay, jitter time.Duration
	loss          float64
	bandwidth     int // bytes a second; 0: no limit
	mtu           int // larger writes are lost; 0: no limit
}

// New returns a network without hosts. The seed decides jitter and loss.
func New(seed uint64) *Network {
	n := &Network{
		hosts: map[string]*Host{}, rules: map[direction]*rule{}, conns: map[*conn]struct{}{},
		random: rand.New(rand.NewPCG(seed, 0)),
	}
	n.changed = sync.NewCond(&n.mu)
	return n
}

// Host returns the host of that name, made when asked for first.
func (n *Network) Host(name string) *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.hosts[name]
	if h == nil {
		h = &Host{net: n, name: name, listeners: map[string]*listener{}}
		n.hosts[name] = h
	}
	return h
}

// Cut stops what is sent from one host to another from now on. It arrives after Heal; what is on its way arrives as usual.
// Dials wait, as connecting needs both directions.
func (n *Network) Cut(from, to string) { n.change(from, to, func(r *rule) { r.cut = true }) }

// Refuse has what is between two hosts refuse what one dials to the other, as a firewall does that rejects. Connections stay: see Reset.
func (n *Network) Refuse(from, to string) { n.change(from, to, func(r *rule) { r.refuse = true }) }

// Heal ends Cut, Blackout and Refuse of a direction. Connections that a blackout has hit stay silent.
func (n *Network) Heal(from, to string) {
	n.change(from, to, func(r *rule) { r.cut, r.dark, r.refuse = false, false, false })
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.out.from == from && c.out.to == to {
			c.out.release()
		}
	}
}

// Delay makes what is sent from now on arrive late, by a random share of jitter more.
func (n *Network) Delay(from, to string, delay, jitter time.Duration) {
	n.change(from, to, func(r *rule) { r.delay, r.jitter = delay, jitter })
}

// Lose loses each chunk with the given probability; it is sent again and so arrives later.
func (n *Network) Lose(from, to string, share float64) {
	n.change(from, to, func(r *rule) { r.loss = share })
}

// Throttle limits a direction to so many bytes a second, which its busy connections share evenly.
// 0 lifts the limit.
func (n *Network) Throttle(from, to string, bytesPerSecond int) {
	n.change(from, to, func(r *rule) { r.bandwidth = bytesPerSecond })
}

// LoseLarge loses each write of more than mtu bytes, until HealAll. Later bytes of that connection
// wait behind it.
func (n *Network) LoseLarge(from, to string, mtu int) {
	n.change(from, to, func(r *rule) { r.mtu = mtu })
}

// Blackout makes each connection over which something is sent in this direction silent for good, until it is closed.
func (n *Network) Blackout(from, to string) { n.change(from, to, func(r *rule) { r.dark = true }) }

// Partition cuts both directions between hosts of different groups and heals those within one.
func (n *Network) Partition(groups ...[]string) {
	for i, g := range groups {
		for j, other := range groups {
			for _, a := range g {
				for _, b := range other {
					switch {
					case a == b:
					case i == j:
						n.Heal(a, b)
					default:
						n.Cut(a, b)
					}
				}
			}
		}
	}
}

// HealAll ends every fault of every direction.
func (n *Network) HealAll() {
	n.mu.Lock()
	clear(n.rules)
	for c := range n.conns {
		c.out.release()
	}
	n.changed.Broadcast()
	n.mu.Unlock()
}

// Reset ends all connections between two hosts with an error on both sides.
func (n *Network) Reset(a, b string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if o := c.out; o.from == a && o.to == b || o.from == b && o.to == a {
			o.fail(syscall.ECONNRESET)
			c.in.fail(syscall.ECONNRESET)
		}
	}
}

func (n *Network) change(from, to string, with func(*rule)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	d := direction{from, to}
	r := n.rules[d]
	if r == nil {
		r = &rule{}
		n.rules[d] = r
	}
	with(r)
	n.changed.Broadcast()
}

// rule returns the rule of a direction. The caller holds mu.
func (n *Network) rule(from, to string) rule {
	if r := n.rules[direction{from, to}]; r != nil {
		return *r
	}
	return rule{}
}

// A Host is one end of connections: a machine, or a process on it.
type Host struct {
	net       *Network
	name      string
	listeners map[string]*listener
	ports     int
}

// Listen accepts what is dialed to "name:port".
func (h *Host) Listen(port string) (net.Listener, error) {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.listeners[port] != nil {
		return nil, fmt.Errorf("listen %s:%s: %w", h.name, port, syscall.EADDRINUSE)
	}
	l := &listener{host: h, port: port, accept: make(chan net.Conn, backlog), closed: make(chan struct{})}
	h.listeners[port] = l
	return l, nil
}

// Dial connects to "name:port". It waits while either direction is cut, until ctx ends.
func (h *Host) Dial(ctx context.Context, address string) (net.Conn, error) {
	name, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	n := h.net
	stop := context.AfterFunc(ctx, func() { n.mu.Lock(); n.changed.Broadcast(); n.mu.Unlock() })
	defer stop()
	n.mu.Lock()
	var wait time.Duration
	for {
		out, back := n.rule(h.name, name), n.rule(name, h.name)
		if ctx.Err() != nil {
			n.mu.Unlock()
			return nil, fmt.Errorf("dial %s: %w", address, ctx.Err())
		}
		if out.refuse {
			n.mu.Unlock()
			return nil, fmt.Errorf("dial %s: %w", address, syscall.ECONNREFUSED)
		}
		if !out.cut && !back.cut && !out.dark && !back.dark {
			wait = out.delay + back.delay
			break
		}
		n.changed.Wait()
	}
	n.mu.Unlock()
	if wait > 0 {
		t := time.NewTimer(wait)
		defer t.Stop()
		select {
		case <-t.C:
		case <-ctx.Done():
			return nil, fmt.Errorf("dial %s: %w", address, ctx.Err())
		}
	}
	return h.connect(name, port, address)
}

func (h *Host) connect(name, port, address string) (net.Conn, error) {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	var l *listener
	if there := n.hosts[name]; there != nil {
		l = there.listeners[port]
	}
	if l == nil || len(l.accept) == cap(l.accept) {
		return nil, fmt.Errorf("dial %s: %w", address, syscall.ECONNREFUSED)
	}
	h.ports++
	here := addr(fmt.Sprintf("%s:%d", h.name, 40000+h.ports))
	there := addr(address)
	out, back := newPipe(n, h.name, name), newPipe(n, name, h.name)
	a := &conn{net: n, out: out, in: back, local: here, remote: there}
	b := &conn{net: n, out: back, in: out, local: there, remote: here}
	n.conns[a], n.conns[b] = struct{}{}, struct{}{}
	l.accept <- b
	return a, nil
}

// Kill ends the host's connections and listeners, as the end of its process does. It may listen and dial again at once.
func (h *Host) Kill() {
	n := h.net
	n.mu.Lock()
	for port, l := range h.listeners {
		delete(h.listeners, port)
		l.close()
	}
	for c := range n.conns {
		if c.out.from == h.name {
			c.in.gone = true
			c.in.changed.Broadcast()
			c.out.abort()
			delete(n.conns, c)
		}
	}
	n.mu.Unlock()
}

// Connections returns how many ends of connections the host has open.
func (h *Host) Connections() int {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	count := 0
	for c := range h.net.conns {
		if c.out.from == h.name {
			count++
		}
	}
	return count
}

type listener struct {
	host   *Host
	port   string
	accept chan net.Conn
	closed chan struct{}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accept:
		return c, nil
	case <-l.closed:
		return nil, fmt.Errorf("accept %s: %w", l.Addr(), net.ErrClosed)
	}
}

func (l *listener) Close() error {
	l.host.net.mu.Lock()
	if l.host.listeners[l.port] == l {
		delete(l.host.listeners, l.port)
	}
	l.close()
	l.host.net.mu.Unlock()
	for {
		select {
		case c := <-l.accept:
			_ = c.Close()
		default:
			return nil
		}
	}
}

// close wakes Accept. The caller holds the network's mu.
func (l *listener) close() {
	select {
	case <-l.closed:
	default:
		close(l.closed)
	}
}

func (l *listener) Addr() net.Addr { return addr(l.host.name + ":" + l.port) }

type addr string

func (a addr) Network() string { return "memory" }
func (a addr) String() string  { return string(a) }
