package http

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"sync"
	"time"
)

// listener accepts HTTP connections, and also HTTPS connections if there are certificates. The
// first byte of a connection tells which protocol it uses.
type listener struct {
	net.Listener
	server *Server
}

func (l *listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &conn{Conn: c, server: l.server}, nil
}

// conn is a connection that is either plain or TLS, depending on the first byte from the client.
type conn struct {
	net.Conn
	server *Server
	stream net.Conn  // plain or encrypted connection; nil until the first byte has come
	secure *tls.Conn // nil if the connection is not encrypted
}

// handshakeRecord is the first byte that a TLS client sends.
const handshakeRecord = 0x16

func (c *conn) Read(p []byte) (int, error) {
	if c.stream == nil {
		first := &peekedConn{Conn: c.Conn}
		if _, err := c.Conn.Read(first.byte[:]); err != nil {
			return 0, err
		}
		c.stream = first
		if certs := c.server.options.Certs; certs != nil && first.byte[0] == handshakeRecord {
			c.secure = tls.Server(first, config(certs.Server()))
			c.stream = c.secure
		}
	}
	return c.stream.Read(p)
}

// config returns the TLS configuration for monitoring. It does not require a client certificate,
// because probes have none. Server.enter later refuses the requests that need a certificate.
func config(clients *tls.Config) *tls.Config {
	c := clients.Clone()
	c.NextProtos = []string{"http/1.1"}
	if c.ClientAuth == tls.RequireAndVerifyClientCert {
		c.ClientAuth = tls.VerifyClientCertIfGiven
	}
	return c
}

func (c *conn) Write(p []byte) (int, error) {
	if c.stream == nil {
		return c.Conn.Write(p)
	}
	return c.stream.Write(p)
}

// Close also ends the TLS connection, but does not wait for a client that reads nothing.
func (c *conn) Close() error {
	if c.secure != nil {
		_ = c.SetWriteDeadline(time.Now().Add(time.Second)) // after that it is closed anyway
		return c.secure.Close()
	}
	return c.Conn.Close()
}

// certificate returns the verified certificate of the client, nil if there is none.
func (c *conn) certificate() *x509.Certificate {
	if c.secure == nil {
		return nil
	}
	if state := c.secure.ConnectionState(); len(state.VerifiedChains) > 0 {
		return state.VerifiedChains[0][0]
	}
	return nil
}

// peekedConn is a connection whose first byte was read already.
type peekedConn struct {
	net.Conn
	byte [1]byte
	told bool
}

func (b *peekedConn) Read(p []byte) (int, error) {
	if b.told || len(p) == 0 {
		return b.Conn.Read(p)
	}
	b.told = true
	p[0] = b.byte[0]
	return 1, nil
}

type connKey struct{}

func withConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// connOf returns the connection that a request came on.
func connOf(r *http.Request) *conn { return r.Context().Value(connKey{}).(*conn) }

// connLimiter counts the connections, and closes the longest idle one when there are too many. So a
// client that keeps many connections open does not lock other clients out.
type connLimiter struct {
	mu    sync.Mutex // guards the fields below
	count int
	idle  map[net.Conn]time.Time // since when the connection has been idle
}

// changed implements http.Server.ConnState.
func (p *connLimiter) changed(c net.Conn, state http.ConnState) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.idle == nil {
		p.idle = map[net.Conn]time.Time{}
	}
	switch state {
	case http.StateNew:
		p.count++
		p.idle[c] = time.Now()
	case http.StateIdle:
		p.idle[c] = time.Now()
	case http.StateActive:
		delete(p.idle, c)
	case http.StateClosed, http.StateHijacked:
		p.count--
		delete(p.idle, c)
	}
	if p.count <= MostConnections {
		return
	}
	var longest net.Conn
	for other, since := range p.idle {
		if longest == nil || since.Before(p.idle[longest]) {
			longest = other
		}
	}
	if longest != nil {
		go func() { _ = longest.Close() }() // the server calls changed again for this connection
	}
}
