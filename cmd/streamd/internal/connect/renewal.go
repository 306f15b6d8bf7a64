package connect

import (
	"crypto/tls"
	"errors"
	"net"
	"sync"
)

// renewal reads the TLS files for each connection. They can be replaced before a server is ready for
// them, so after a refusal that server gets the configuration of the start, and then the files again.
type renewal struct {
	load   func() (*tls.Config, error)
	behind sync.Map // the addresses that have refused the files
}

// choose returns a configuration for one connection, and a function to call if it is refused. A nil
// renewal always chooses the first.
func (r *renewal) choose(first *tls.Config, addr string) (config *tls.Config, refused func()) {
	if r == nil {
		return first.Clone(), func() {}
	}
	_, behind := r.behind.Load(addr)
	if !behind {
		config, err := r.load() // fails while only one file of a pair is replaced
		if err == nil {
			return config, func() { r.behind.Store(addr, true) }
		}
	}
	return first.Clone(), func() { r.behind.Delete(addr) }
}

// secureConn reports an alert of the server. TLS 1.3 refuses a client only after its handshake.
type secureConn struct {
	*tls.Conn
	refused func()
}

func (c secureConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		c.refused()
	}
	return n, err
}
