package connect

import (
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"sync"
	"time"
)

// renewal reads the TLS files again when a certificate is refused. It waits for that, because the
// files can be replaced before the server is ready for them. If they are refused too, the
// configuration of the start has the next turn.
type renewal struct {
	load    func() (*tls.Config, error)
	renewed sync.Map // a *tls.Config for each address that does not get that of the start
}

// choose returns a configuration for one connection, and a function to call at a refusal. A nil
// renewal always chooses the first.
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

// hasExpired reports whether the client's certificate has.
func hasExpired(config *tls.Config) bool {
	return slices.ContainsFunc(config.Certificates, func(c tls.Certificate) bool {
		return c.Leaf != nil && time.Now().After(c.Leaf.NotAfter)
	})
}

// secureConn notices a refusal. TLS 1.3 refuses a client only after its handshake.
type secureConn struct {
	*tls.Conn
	refused func()
	expired bool // only then is a hang-up a refusal; otherwise it is an outage
}

func (c *secureConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	return n, c.check(err)
}

// check returns a refusal without its type, by which a worker would take it for final.
func (c *secureConn) check(err error) error {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	op, _ := errors.AsType[*net.OpError](err)
	alert := op != nil && op.Op == "remote error"
	if untrusted || alert || errors.Is(err, errOtherCertificate) {
		c.refused()
		return errors.New(err.Error())
	}
	if err != nil && c.expired {
		c.refused()
	}
	return err
}
