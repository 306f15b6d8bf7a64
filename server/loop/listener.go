package loop

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

// Listener accepts connections for a set of loops, on the first of them.
type Listener struct {
	loops   []*Loop
	next    int
	sockets map[int]string   // descriptor → path of unix sockets, "" of others
	kinds   map[int]portKind // by descriptor
	addrs   []string
	logger  *slog.Logger
	retryAt time.Time // no connection is accepted before; zero: no trouble

	toldDenied, toldFull, toldCrowd time.Time // when the log was last told of refusals: protected mode, maxclients, maxclients-per-address
	tls                             greeter

	standalone *standalonePort // nil without that port, and outside of clusters
}

// portKind says how the clients of a listening socket are served.
type portKind struct{ secure, sentinel, standalone bool }

// Listen opens the TCP addresses (host:port) and, if not empty, the unix socket at path with its permissions.
func Listen(loops []*Loop, tcp []string, path string, perm os.FileMode, logger *slog.Logger) (*Listener, error) {
	ln := &Listener{loops: loops, sockets: map[int]string{}, kinds: map[int]portKind{}, tls: greeter{sockets: map[int]bool{}}, logger: logger}
	for _, addr := range tcp {
		if err := ln.listenTCP(addr, portKind{}); err != nil {
			_ = ln.Close()
			return nil, err
		}
	}
	if path != "" {
		if err := ln.listenUnix(path, perm); err != nil {
			_ = ln.Close()
			return nil, fmt.Errorf("listen on %s: %w", path, err)
		}
	}
	loops[0].listen = ln
	for _, l := range loops[1:] {
		l.toldHTTP = loops[0].toldHTTP
	}
	return ln, nil
}

func (ln *Listener) listenTCP(addr string, kind portKind) error {
	host, _, _ := net.SplitHostPort(addr) // Listen complains
	l, err := net.Listen(settings.Network(host), addr)
	if err != nil {
		return fmt.Errorf("listen on %s: %w", addr, err)
	}
	f, err := l.(*net.TCPListener).File()
	if !kind.sentinel && !kind.standalone {
		ln.addrs = append(ln.addrs, l.Addr().String())
	}
	_ = l.Close()
	if err == nil {
		err = ln.add(f, "", kind)
	}
	if err != nil {
		return fmt.Errorf("listen on %s: %w", addr, err)
	}
	return nil
}

var errSocketInUse = errors.New("another server listens there")

// listenedOn reports whether a process listens on the unix socket at path.
func listenedOn(path string) bool {
	c, err := net.Dial("unix", path)
	if err == nil {
		_ = c.Close()
	}
	return err == nil || errors.Is(err, unix.EAGAIN) // its queue is full
}

func (ln *Listener) listenUnix(path string, perm os.FileMode) error {
	if info, err := os.Lstat(path); err == nil && info.Mode()&os.ModeSocket != 0 {
		if listenedOn(path) {
			return errSocketInUse
		}
		if err := os.Remove(path); err != nil { // left over from a server that died
			return err
		}
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return err
	}
	l.SetUnlinkOnClose(false)
	f, err := l.File()
	_ = l.Close()
	if err != nil {
		return err
	}
	if perm != 0 {
		if err := os.Chmod(path, perm); err != nil {
			return err
		}
	}
	ln.addrs = append(ln.addrs, path)
	return ln.add(f, path, portKind{})
}

func (ln *Listener) add(f *os.File, path string, kind portKind) error {
	fd, err := takeOver(f)
	if err != nil {
		return err
	}
	if err := unix.Listen(fd, ln.loops[0].settings.TCPBacklog()); err != nil { // package net takes the most that the system allows
		_ = unix.Close(fd)
		return err
	}
	ln.sockets[fd], ln.kinds[fd] = path, kind
	if kind.secure {
		ln.tls.sockets[fd] = true
	}
	return ln.loops[0].poller.add(fd, readable)
}

// takeOver closes f and returns a descriptor of its socket that never blocks and that no File knows of: a poller closes it.
func takeOver(f *os.File) (fd int, err error) {
	defer func() { _ = f.Close() }()
	if fd, err = unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0); err != nil {
		return -1, err
	}
	return fd, unix.SetNonblock(fd, true)
}

// Addrs returns the addresses for clients of the data.
func (ln *Listener) Addrs() []string { return ln.addrs }

// Close stops accepting; may be called twice. Call it when the loops have stopped.
func (ln *Listener) Close() error {
	for fd, path := range ln.sockets {
		ln.loops[0].poller.close(fd)
		if path != "" {
			_ = os.Remove(path)
		}
	}
	ln.sockets = nil
	if ln.standalone != nil {
		ln.standalone.close()
	}
	return nil
}

func (ln *Listener) has(fd int) bool {
	_, ok := ln.sockets[fd]
	return ok
}

// accept takes what waits, at most a thousand at a time.
func (ln *Listener) accept(fd int) {
	for range 1000 {
		if ln.crowded(fd) {
			return
		}
		nfd, sa, err := accept(fd)
		if err != nil {
			if !errors.Is(err, unix.EAGAIN) && !errors.Is(err, unix.ECONNABORTED) && !errors.Is(err, unix.EINTR) {
				ln.logger.Error("accept", "err", err)
				now := time.Now()
				ln.retryAt = now.Add(acceptPause)
				ln.loops[0].poller.alarm(now, acceptPause)
				ln.watch(0)
			}
			return
		}
		if ln.tls.sockets[fd] {
			ln.greet(nfd, sa, ln.kinds[fd])
			continue
		}
		ln.welcome(nfd, sa, ln.sockets[fd], nil, ln.kinds[fd])
	}
}

// acceptPause is how long connections wait after accepting one failed, for want of descriptors most likely: the poller would report
// them again at once and for ever.
const acceptPause = time.Second

// resume accepts again after trouble. The loop that accepts calls it in every round.
func (ln *Listener) resume() {
	ln.resumeTLS()
	if ln.retryAt.IsZero() || time.Now().Before(ln.retryAt) {
		return
	}
	ln.retryAt = time.Time{}
	ln.watch(readable)
}

// watch tells the poller what to report of the listening sockets.
func (ln *Listener) watch(events uint32) {
	for fd := range ln.sockets {
		ln.loops[0].poller.change(fd, events)
	}
}

func (ln *Listener) newConn(l *Loop, fd int, remote string, kind portKind) *conn {
	c := &conn{l: l, fd: fd, remote: remote, sentinel: kind.sentinel, standalone: kind.standalone}
	if !kind.sentinel && !kind.standalone && l.node.Topology.Load() != nil {
		c.newcomer = &newcomer{listener: ln}
	}
	return c
}

// welcome makes a connection of an accepted socket, or refuses it. secure is its encryption, nil for none.
func (ln *Listener) welcome(fd int, sa unix.Sockaddr, path string, secure *tlsLayer, kind portKind) {
	l := ln.loops[ln.next%len(ln.loops)]
	ln.next++
	c := ln.newConn(l, fd, addrString(sa, path), kind)
	c.tls = secure
	local, _ := unix.Getsockname(fd)
	c.local = addrString(local, path)
	o := origin{
		remote:     c.remote,
		local:      c.local,
		loopback:   path != "" || isLoopback(sa),
		unix:       path != "",
		secure:     secure != nil,
		commonName: secure.commonName(),
	}
	if !o.unix {
		tune(fd, l.settings, o.loopback)
	}
	l.executor.Lock()
	defer l.executor.Unlock()
	switch refusal := ln.mayConnect(c, o.loopback); {
	case refusal != "":
		l.node.Stats.ConnectionsRejected++
		c.closeUnserved(refusal)
	case c.standalone && ln.standalone != nil && !ln.standalone.servedHere():
		ln.standalone.begin(c, o)
	default:
		c.join(&o)
	}
}

// tune sets the options of a TCP socket that carries a client's traffic.
func tune(fd int, st *settings.Settings, loopback bool) {
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
	keepAlive(fd, st.TCPKeepAlive())
	limitUnsent(fd)
	if loopback {
		unpaced(fd)
	}
}

// join gives an admitted connection to its loop. The caller holds the lock.
func (c *conn) join(o *origin) {
	l := c.l
	c.openSession(o)
	c.limitPostponement()
	l.node.Stats.ConnectionsReceived++
	l.joining = append(l.joining, c)
	if !l.running {
		l.Wake()
	}
}

// openSession registers the client of c. The caller holds the lock.
func (c *conn) openSession(o *origin) {
	c.s = &session.Session{
		Conn:       c,
		Local:      o.loopback,
		Unix:       o.unix,
		TLS:        o.secure,
		Sentinel:   c.sentinel,
		Standalone: c.standalone,
		RelayedBy:  o.relay,
		Shares:     true,
	}
	c.s.W.Piece = pieceBytes
	c.l.node.Join(c.s)
	if o.commonName != "" && c.l.settings.CertificateUsers() && !c.sentinel {
		c.l.node.LoginByCertificate(c.s, o.commonName)
	}
}

// closeUnserved closes a connection that no loop has, after the refusal if there is one.
func (c *conn) closeUnserved(refusal resp.Error) {
	var own scratch
	if refusal != "" {
		_, _ = c.tls.send(&own, c.fd, []byte("-"+string(refusal)+"\r\n"))
	}
	c.tls.close(&own, c.fd)
	_ = unix.Close(c.fd)
}

// adopt makes an accepted connection the loop's own. Under the lock.
func (l *Loop) adopt(c *conn) {
	if c.closed {
		return // killed before it got here
	}
	l.conns.add(c)
	c.events = readable | halfEnded
	if err := l.poller.add(c.fd, c.events); err != nil {
		c.reason = "watch the socket: " + err.Error()
		c.shut()
	}
}

func keepAlive(fd, seconds int) {
	if seconds <= 0 {
		return
	}
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1)
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, keepIdleOption, seconds)
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, max(1, seconds/3))
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPCNT, 3)
}

func addrString(sa unix.Sockaddr, path string) string {
	switch a := sa.(type) {
	case *unix.SockaddrInet4:
		return net.JoinHostPort(net.IP(a.Addr[:]).String(), strconv.Itoa(a.Port))
	case *unix.SockaddrInet6:
		ip := net.IP(a.Addr[:])
		return net.JoinHostPort(ip.String(), strconv.Itoa(a.Port))
	}
	return path + ":0"
}

func isLoopback(sa unix.Sockaddr) bool {
	switch a := sa.(type) {
	case *unix.SockaddrInet4:
		return a.Addr[0] == 127
	case *unix.SockaddrInet6:
		return net.IP(a.Addr[:]).IsLoopback()
	}
	return false
}
