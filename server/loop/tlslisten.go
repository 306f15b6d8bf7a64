package loop

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/server/certs"
)

// greeter is the state of a Listener's TLS handshakes.
type greeter struct {
	sockets   map[int]bool // descriptors that listen for TLS clients
	paused    bool         // no connections are accepted, until fewer handshakes are under way
	toldSince time.Time    // start of the minute in which logged failures are counted
	told      int          // number of failed handshakes that were logged since toldSince
}

// ListenTLS opens addresses for clients with TLS. It must be called before the loops run.
func (ln *Listener) ListenTLS(addrs []string, store *certs.Store) error {
	for _, addr := range addrs {
		if err := ln.listenTCP(addr, portKind{secure: true}); err != nil {
			return err
		}
	}
	turns := make(turns, max(1, runtime.GOMAXPROCS(0)/2))
	for _, l := range ln.loops {
		l.certs, l.turns = store, turns
	}
	return nil
}

// greet begins the TLS handshake with a new client. A client that may not connect gets a TLS alert,
// because it would not understand an error reply yet.
func (ln *Listener) greet(fd int, sa unix.Sockaddr, kind portKind) {
	l := ln.loops[0]
	c := ln.newConn(l, fd, addrString(sa, ""), kind)
	l.executor.Lock()
	refusal := ln.mayConnect(c, isLoopback(sa))
	if refusal != "" {
		l.node.Stats.ConnectionsRejected++
	}
	l.executor.Unlock()
	if refusal != "" {
		_, _ = write(fd, accessDenied)
		_ = unix.Close(fd)
		return
	}
	l.shakes.start(fd, false, l.certs.Server, l.turns, func(h *handshake) {
		if h.err != nil {
			ln.tellHandshake(c.remote, h.err)
			return
		}
		ln.welcome(h.fd, sa, "", h.layer, kind)
	})
}

// accessDenied is a record with a fatal TLS alert.
var accessDenied = []byte{21, 3, 3, 0, 2, 2, 49}

// crowded reports whether a listening socket has to wait, because too many handshakes are under
// way. If so, the poller stops reporting its events.
func (ln *Listener) crowded(fd int) bool {
	l := ln.loops[0]
	if !ln.tls.sockets[fd] || !l.shakes.full() {
		return false
	}
	ln.tls.paused = true
	l.poller.change(fd, 0)
	l.poller.alarm(time.Now(), slowHandshake)
	return true
}

// resumeTLS accepts clients with TLS again when fewer handshakes are under way.
func (ln *Listener) resumeTLS() {
	if !ln.tls.paused || ln.loops[0].shakes.full() {
		return
	}
	ln.tls.paused = false
	for fd := range ln.tls.sockets {
		ln.loops[0].poller.change(fd, readable)
	}
}

const (
	errPlainClient = "the client connected to the TLS port without TLS"
	// plainAnswer is the reply to a client without TLS. A browser does not show it.
	plainAnswer = "-ERR this port is for clients with TLS: use the other port, or connect with TLS (redis-cli --tls)\r\n"
	// maxTold is how many failed handshakes are logged in a minute.
	maxTold = 10
)

// tellHandshake logs why a handshake has failed. If the client only checked whether the port is
// open, the line has level debug.
func (ln *Listener) tellHandshake(remote string, err error) {
	level := slog.LevelInfo
	if errors.Is(err, io.EOF) || errors.Is(err, unix.ECONNRESET) || errors.Is(err, net.ErrClosed) {
		level = slog.LevelDebug
	}
	now := time.Now()
	if now.Sub(ln.tls.toldSince) > time.Minute {
		ln.tls.toldSince, ln.tls.told = now, 0
	}
	if level == slog.LevelInfo {
		ln.tls.told++
		if ln.tls.told > maxTold {
			return
		}
	}
	reason := strings.TrimPrefix(err.Error(), "tls: ")
	if errors.Is(err, os.ErrDeadlineExceeded) {
		reason = "the handshake timed out"
	}
	if ln.tls.told == maxTold {
		reason += "; further ones are not logged for a minute"
	}
	ln.logger.Log(context.Background(), level, "a client could not connect with TLS", "addr", remote, "reason", reason)
}

// explain returns a clear error for a failed handshake. If the client does not use TLS, it also
// gets an answer that says so.
func explain(socket net.Conn, err error) error {
	var header tls.RecordHeaderError
	if errors.As(err, &header) && header.Conn != nil {
		_, _ = io.WriteString(socket, plainAnswer) // the client may be gone
		return errors.New(errPlainClient)
	}
	return err
}
