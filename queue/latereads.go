package queue

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"time"
)

// lateReadWait is a little longer than Linux repeats the bytes of a closed connection.
const lateReadWait = 2 * time.Minute

// closeSilent ends a connection that has fallen silent. After an outage the kernel still sends its
// read, which takes messages that nobody receives. So a search follows once the server hangs up too.
//
// A reset would discard the read. But it is sent only once, and a server that misses it counts the
// connection against maxclients for minutes.
func (o *orphans) closeSilent(conn net.Conn) error {
	if secured, ok := conn.(*tls.Conn); ok {
		conn = secured.NetConn() // the CloseWrite of TLS leaves the socket open
	}
	half, ok := conn.(interface{ CloseWrite() error })
	if !ok || half.CloseWrite() != nil || conn.SetReadDeadline(time.Now().Add(lateReadWait)) != nil {
		return conn.Close()
	}
	go func() {
		stop := context.AfterFunc(o.w.reading, func() { _ = conn.Close() })
		_, _ = io.Copy(io.Discard, conn) // the read may have run before an error too
		_ = conn.Close()
		if stop() {
			o.searchSoon()
		}
	}()
	return nil
}

// searchSoon has the reader search now and after orphanWait, even if all slots are taken.
func (o *orphans) searchSoon() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.noteFailure()
	o.w.slots.interrupt()
	time.AfterFunc(orphanWait, o.w.slots.interrupt)
}
