package connect

import (
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"sync/atomic"
)

// renewal reads the TLS files again when a server refuses a connection. It waits for that, because
// the files can be replaced before the server is ready for them. If it refuses those too, the
// configuration of the start has the next turn.
type renewal struct {
	load    func() (*tls.Config, error)
	renewed sync.Map // a *tls.Config for each address that does not get that of the start
}

// choose returns a configuration for one connection, and a function to call if that fails before
// its first answer. A nil renewal always chooses the first.
func (r *renewal) choose(first *tls.Config, addr string) (config *tls.Config, refused func()) {
	if r == nil {
		return first.Clone(), func() {}
	}
	if renewed, ok := r.renewed.Load(addr); ok {
		return renewed.(*tls.Config).Clone(), func() { r.renewed.CompareAndDelete(addr, renewed) }
	}
	return first.Clone(), func() {
		renewed, err := r.load() // fails while only one file of a pair is replaced
		if err == nil {
			r.renewed.Store(addr, renewed)
		}
	}
}

// secureConn notices a refusal. TLS 1.3 refuses a client after its handshake, and a proxy may only
// hang up.
type secureConn struct {
	*tls.Conn
	refused  func()
	answered atomic.Bool
}

func (c *secureConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.answered.Store(true)
	}
	return n, c.check(err)
}

func (c *secureConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	return n, c.check(err)
}

// check returns a refusal without its type, by which a worker would take it for final.
func (c *secureConn) check(err error) error {
	if err == nil || c.answered.Load() || errors.Is(err, net.ErrClosed) {
		return err
	}
	if failure, ok := errors.AsType[net.Error](err); ok && failure.Timeout() {
		return err
	}
	c.refused()
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	op, _ := errors.AsType[*net.OpError](err)
	if untrusted || op != nil && op.Op == "remote error" {
		return errors.New(err.Error())
	}
	return err
}
