package queue

import (
	"net"
	"sync/atomic"
)

// lateReads decides what becomes of a link's unanswered request. After an outage the kernel still
// sends it, even for a process that has ended. A late outcome saves its job from a second run, but
// a late read takes messages that nobody receives.
type lateReads struct {
	reads   atomic.Bool              // the current request ends with a read
	settles atomic.Bool              // outcomes come before that read
	kept    atomic.Pointer[net.Conn] // a silent connection with both
}

// note is called before each request.
func (r *lateReads) note(commands [][]any) {
	r.reads.Store(commands[len(commands)-1][0] == "xreadgroup")
	r.settles.Store(len(commands) > 1)
}

// abandon ends a connection that lacks a reply. It discards a read that is alone. A silent
// connection that also has outcomes ends for the server, but its socket is kept until release.
func (r *lateReads) abandon(conn net.Conn, silent bool) error {
	if !r.reads.Load() {
		return conn.Close()
	}
	if !r.settles.Load() {
		discardAtClose(conn)
	} else if silent && shutDown(conn) && r.kept.CompareAndSwap(nil, &conn) {
		return nil
	}
	return conn.Close()
}

// release closes the kept socket, and discards its request if another connection has carried the
// outcomes. If its read has arrived by now, the search for orphans finds those messages, because
// the reader waits for the slots of the outcomes.
func (r *lateReads) release(settled bool) {
	conn := r.kept.Swap(nil)
	if conn == nil {
		return
	}
	if settled {
		discardAtClose(*conn)
	}
	_ = (*conn).Close() // no reply is awaited
}

func discardAtClose(conn net.Conn) {
	switch c := conn.(type) {
	case interface{ SetLinger(seconds int) error }:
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
