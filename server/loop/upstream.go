package loop

import (
	"errors"
	"io"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/resp"
)

const (
	// dialTimeout bounds the making of a connection to another node, greeting included.
	dialTimeout = 2 * time.Second
	// keepIdle is how long an upstream that nobody uses is kept.
	keepIdle = 10 * time.Second
	// upstreamEvery is how exact these times are.
	upstreamEvery = 250 * time.Millisecond
	// deposedPatience is how long a node that leads no more may take to answer: it is to say within five seconds what became of a write.
	// deposedBlock is the same where the first command waits for data, which the node ends within one.
	deposedPatience = 6 * time.Second
	deposedBlock    = 1500 * time.Millisecond
	// stallBytes is the output of a slow client at which no more is read for it.
	stallBytes = 256 << 10
)

var (
	errDialTimeout = errors.New("no answer in time")
	errStalled     = errors.New("the node has taken nothing for long")
	errDeposed     = errors.New("the node leads no more, and does not answer")
	errUnasked     = errors.New("a reply that nobody asked for")
)

// refusedUpstream is the error of an upstream whose node does not take it: why, in its words.
type refusedUpstream struct{ text string }

func (e refusedUpstream) Error() string { return e.text }

// upstreamConn is a connection to the client port of another node. It serves one client at a time (forwarder), so that its order is that of the
// client's commands, a slow client holds up nobody else, and what was not answered when it ends is that client's. Between clients it is
// idle, and the next one takes it. All of it is the loop's own.
type upstreamConn struct {
	l     *Loop
	fd    int
	tls   *tlsLayer  // nil: it is not encrypted
	safe  bool       // it shall be
	node  string     // session.ClusterNode.ID
	r     *forwarder // the forwarder that uses it; nil: idle
	since time.Time

	db    int    // that is selected there, -1: not known
	user  string // whose rights it has there; "": it is this node's own
	resp3 bool
	id    int64  // its number there
	greet []byte // what it asked itself and was not answered: 'h' HELLO, 'i' CLIENT ID, 'o' others

	out  []byte // not yet sent: out[sent:]
	sent int
	put  int64     // bytes ever put into out
	left int64     // bytes ever sent
	took time.Time // when the other node last took some of out, or that was put; zero: nothing waits

	in    []byte
	heard time.Time // when in last got bytes
	scan  resp.Scanner
	begun bool // the reply under way is not its first piece any more
	push  bool // it is a push, which nobody here wants

	events    uint32
	connected bool
	ready     bool // in Loop.heard
	writes    bool // in Loop.writing
	watching  bool // WATCH is in force there
	closed    bool
	failed    error     // why it is to be closed
	deposed   time.Time // since when its node leads nothing
}

// dial begins a connection. What goes wrong shows when the upstream is looked after.
func (l *Loop) dial(node string, addr netip.AddrPort, secure bool) *upstreamConn {
	x := &upstreamConn{l: l, fd: -1, safe: secure, node: node, since: time.Now()}
	if l.upstreams == nil {
		l.upstreams = make(map[int]*upstreamConn)
		l.secureDials = make(map[string]int)
	}
	if secure {
		l.secureDials[node]++
	}
	family := unix.AF_INET
	var to unix.Sockaddr
	if ip := addr.Addr().Unmap(); ip.Is4() {
		to = &unix.SockaddrInet4{Port: int(addr.Port()), Addr: ip.As4()}
	} else {
		family, to = unix.AF_INET6, &unix.SockaddrInet6{Port: int(addr.Port()), Addr: ip.As16()}
	}
	fd, err := newSocket(family)
	if err != nil {
		x.fail(err)
		return x
	}
	x.fd = fd
	l.upstreams[fd] = x
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
	_ = GiveUpAfter(fd, deposedPatience)
	keepAlive(fd, int(deposedPatience.Seconds()))
	x.events = readable | halfEnded | writable
	if err := l.poller.add(fd, x.events); err != nil {
		x.fail(err)
		return x
	}
	if err := unix.Connect(fd, to); err != nil && !errors.Is(err, unix.EINPROGRESS) {
		x.fail(err)
	}
	l.poller.alarm(time.Now(), upstreamEvery)
	return x
}

// ask puts a request of the upstream's own.
func (x *upstreamConn) ask(kind byte, words ...string) {
	n := len(x.out)
	x.out = resp.AppendRequest(x.out, words...)
	x.put += int64(len(x.out) - n)
	x.greet = append(x.greet, kind)
	x.flush()
}

// flush has what is put written at the end of the round.
func (x *upstreamConn) flush() {
	if !x.writes {
		x.writes = true
		x.l.writing = append(x.l.writing, x)
	}
}

// event takes what the poller said.
func (x *upstreamConn) event(events uint32) {
	if !x.connected {
		code, err := unix.GetsockoptInt(x.fd, unix.SOL_SOCKET, unix.SO_ERROR)
		if err == nil && code != 0 {
			err = unix.Errno(code)
		}
		switch {
		case err != nil:
			x.fail(err)
			return
		case events&writable == 0:
			return
		}
		if x.safe {
			x.shakeHands()
			return
		}
		x.connected = true
		x.rearm(readable | halfEnded)
		x.flush()
	} else if events&writable != 0 {
		x.rearm(readable | halfEnded)
		x.flush()
	}
	if events&^writable != 0 && !x.ready {
		x.ready = true
		x.l.heard = append(x.l.heard, x)
	}
}

func (x *upstreamConn) rearm(events uint32) {
	if x.fd < 0 {
		return
	}
	if err := rewatch(x.l.poller, x.fd, x.events, events); err != nil {
		x.fail(err)
	}
	x.events = events
}

// write sends what was put.
func (x *upstreamConn) write() {
	if x.connected && x.sent < len(x.out) {
		if x.took.IsZero() {
			x.took = x.l.began
		} else if time.Since(x.took) > x.l.lateAfter() {
			x.fail(errStalled)
		}
	}
	for x.fd >= 0 && x.connected && x.failed == nil && x.sent < len(x.out) {
		x.l.writes++
		n, err := x.tls.send(&x.l.scratch, x.fd, x.out[x.sent:])
		if x.sent, x.left = x.sent+n, x.left+int64(n); n > 0 && x.sent < len(x.out) {
			x.took = time.Now()
		}
		switch {
		case err == nil, errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EAGAIN):
			x.rearm(x.events | writable)
			return
		default:
			x.fail(err)
			return
		}
	}
	if x.sent == len(x.out) {
		x.l.recycle(x.out)
		x.out, x.sent, x.took = nil, 0, time.Time{}
	}
}

// fill reads what arrived, unless its client is behind.
func (x *upstreamConn) fill() {
	x.ready = false
	if x.fd < 0 {
		return
	}
	if x.r != nil && x.r.c.waiting() > stallBytes && x.r.c.mustRead() {
		x.rearm(x.events & writable) // the rest of a request may wait for room
		return
	}
	if x.in == nil {
		x.in = x.l.buffer()
	} else if cap(x.in)-len(x.in) < readBytes/2 {
		x.in = append(make([]byte, 0, len(x.in)+readBytes), x.in...)
	}
	x.l.reads++
	n, err := x.tls.receive(&x.l.scratch, x.fd, x.in[len(x.in):cap(x.in)])
	switch {
	case n > 0:
		x.in = x.in[:len(x.in)+n]
		x.heard = x.l.began
		if x.tls.over() {
			x.fail(io.EOF)
		}
	case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.EINTR):
	case err == nil:
		x.fail(io.EOF)
	default:
		x.fail(err)
	}
}

// hear reads again when the client has caught up.
func (x *upstreamConn) hear() {
	if x.events&readable == 0 && x.fd >= 0 {
		x.rearm(x.events | readable | halfEnded)
	}
}

// deliver hands replies to whom they belong. Under the lock.
func (x *upstreamConn) deliver() {
	b := x.in
	for len(b) > 0 && x.fd >= 0 {
		n, done, err := x.scan.Scan(b)
		if err != nil {
			x.fail(err)
			return
		}
		if n == 0 {
			break
		}
		piece, first := b[:n], !x.begun
		b, x.begun = b[n:], !done
		if first {
			x.push = piece[0] == '>'
		}
		switch {
		case x.push:
		case len(x.greet) > 0:
			x.greeted(piece, first, done)
		case x.r != nil && x.r.open > 0:
			x.r.answer(piece, first, done)
		default:
			x.fail(errUnasked)
			return
		}
	}
	if x.in == nil {
		return // closed meanwhile
	}
	if x.in = x.in[:copy(x.in, b)]; len(x.in) == 0 {
		x.l.release(x.in)
		x.in = nil
	}
}

// greeted takes the answer to what the upstream itself asked.
func (x *upstreamConn) greeted(piece []byte, first, done bool) {
	if first && piece[0] == '-' {
		x.fail(refusedUpstream{string(piece[1 : len(piece)-2])})
		return
	}
	if first && x.greet[0] == 'i' {
		x.id, _ = resp.ParseInt(piece[1 : len(piece)-2])
		if x.safe {
			delete(x.l.node.TLSFailures, x.node)
		}
	}
	if !done {
		return
	}
	if x.greet = x.greet[1:]; len(x.greet) == 0 && x.r != nil {
		x.r.pumpSoon()
	}
}

// fail notes that the upstream is of no use any more. The forwarder that uses it finds out under the lock.
func (x *upstreamConn) fail(err error) {
	if x.failed == nil {
		x.failed = err
		x.l.failing = append(x.l.failing, x)
	}
}

// rest makes the upstream idle, for the next client, or closes it if it holds what belongs to the last one.
func (x *upstreamConn) rest() {
	x.r = nil
	x.hear()
	if x.watching || x.failed != nil || len(x.greet) > 0 || len(x.out) > 0 {
		x.close()
		return
	}
	x.since = time.Now()
	x.l.idleUpstreams = append(x.l.idleUpstreams, x)
}

// close ends the connection. It may be called twice.
func (x *upstreamConn) close() {
	if x.closed {
		return
	}
	x.closed = true
	if x.safe && !x.connected {
		x.l.secureDials[x.node]--
	}
	if x.fd >= 0 {
		delete(x.l.upstreams, x.fd)
		x.tls.close(&x.l.scratch, x.fd)
		x.l.poller.close(x.fd)
		x.fd = -1
	}
	x.l.node.Forwarding.Connections.Add(-1)
	x.l.release(x.in)
	x.in, x.out, x.r = nil, nil, nil
}
