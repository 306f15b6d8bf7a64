package queue

import (
	"context"
	"crypto/tls"
	"net"
	"time"
)

// lateReadWait is a little longer than Linux repeats the bytes of a closed connection.
const lateReadWait = 2 * time.Minute

// closeSilent ends a connection that has fallen silent. After an outage the kernel still sends its
// read, which takes messages that nobody receives. So a search follows once the server answers or
// hangs up. The rest of the reply would only take bandwidth. A link keeps only its last such socket.
//
// A reset would discard the read. But it is sent only once, and a server that misses it counts the
// connection against maxclients for minutes.
func (l *link) closeSilent(conn net.Conn) error {
	if secured, ok := conn.(*tls.Conn); ok {
		conn = secured.NetConn() // the CloseWrite of TLS leaves the socket open
	}
	half, ok := conn.(interface{ CloseWrite() error })
	if !ok || half.CloseWrite() != nil || conn.SetReadDeadline(time.Now().Add(lateReadWait)) != nil {
		return conn.Close()
	}
	if older := l.silent.Swap(&conn); older != nil {
		_ = (*older).Close() // it may be closed already
	}
	go func() {
		stop := context.AfterFunc(l.w.reading, func() { _ = conn.Close() })
		_, _ = conn.Read(make([]byte, 64<<10)) // the read may have run before an error too
		_ = conn.Close()
		if stop() {
			l.w.orphans.searchSoon()
		}
	}()
	return nil
}
