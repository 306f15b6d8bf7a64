package queue

import (
	"net"
	"sync/atomic"
)

// lateReads keeps the socket of a link's read that has ended in silence. After an outage the kernel
// still sends that read, which would take messages that nobody receives. A reset discards it, but
// is sent only once, and a server that misses it keeps the connection. So it waits until that
// server has admitted a new one.
type lateReads struct {
	reads   atomic.Bool // the current request ends with a read
	settles atomic.Bool // outcomes come before that read
	kept    atomic.Pointer[silentConn]
}

type silentConn struct {
	net.Conn
	server  string
	settles bool
}

// note is called before each request.
func (r *lateReads) note(commands [][]any) {
	r.reads.Store(commands[len(commands)-1][0] == "xreadgroup")
	r.settles.Store(len(commands) > 1)
}

// keep ends a silent connection for the server, and reports whether it keeps the socket.
func (r *lateReads) keep(conn net.Conn, server string) bool {
	return r.reads.Load() && shutDown(conn) && r.kept.CompareAndSwap(nil, &silentConn{conn, server, r.settles.Load()})
}

// admitted releases a read that is alone. Outcomes must first arrive on the new connection, because
// late ones still save their jobs from a second run.
func (r *lateReads) admitted(server string) {
	if conn := r.kept.Load(); conn != nil && !conn.settles {
		r.release(server)
	}
}

// release closes the kept socket, with a reset if its server is the one that has just answered. If
// its read has arrived by now, the search for orphans finds those messages.
func (r *lateReads) release(answered string) {
	conn := r.kept.Swap(nil)
	if conn == nil {
		return
	}
	if conn.server == answered {
		discardAtClose(conn.Conn)
	}
	_ = conn.Close() // no reply is awaited
}

func discardAtClose(conn net.Conn) {
	switch c := conn.(type) {
	case *net.TCPConn:
		_ = c.SetLinger(0) // a closed socket has nothing to discard
	case interface{ NetConn() net.Conn }: // TLS
		discardAtClose(c.NetConn())
	}
}

// shutDown does to the peer what Close would do, and reports whether it could.
func shutDown(conn net.Conn) bool {
	switch c := conn.(type) {
	case *net.TCPConn:
		return c.CloseWrite() == nil && c.CloseRead() == nil
	case interface{ NetConn() net.Conn }: // TLS
		return shutDown(c.NetConn())
	}
	return false
}
