package connect

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// renewal chooses between the TLS files of the start and those of now. The files can be replaced
// before a server is ready for them, so each part stays as it is until that part is refused.
type renewal struct {
	load    func() (*tls.Config, error)
	servers sync.Map // a *renewedParts for each address
}

// renewedParts says which parts of a configuration come from the files as they are now.
type renewedParts struct {
	trust atomic.Bool // how the server's certificate is checked
	pair  atomic.Bool // the client's certificate and key
}

// secure begins TLS on a connection. A nil renewal always uses the first configuration.
func (r *renewal) secure(conn net.Conn, first *tls.Config, addr string) *secureConn {
	c := &secureConn{next: new(renewedParts)}
	now := first
	if r != nil {
		parts, _ := r.servers.LoadOrStore(addr, c.next)
		c.next = parts.(*renewedParts)
		c.newTrust = c.next.trust.Load()
		c.newPair = c.next.pair.Load()
	}
	if c.newTrust || c.newPair {
		loaded, err := r.load() // fails while only one file of a pair is replaced
		if err == nil {
			now = loaded
		}
	}
	config := first.Clone()
	if c.newTrust {
		config.RootCAs = now.RootCAs
		config.VerifyConnection = now.VerifyConnection
	}
	c.expired = slices.ContainsFunc(first.Certificates, hasExpired)
	if c.newPair && (c.expired || slices.EqualFunc(first.Certificates, now.Certificates, sameUser)) {
		config.Certificates = now.Certificates
		config.GetClientCertificate = now.GetClientCertificate
	}
	host, _, _ := net.SplitHostPort(addr) // "" for a socket
	config.ServerName = cmp.Or(config.ServerName, host)
	c.Conn = tls.Client(conn, config)
	return c
}

func hasExpired(c tls.Certificate) bool {
	return c.Leaf != nil && time.Now().After(c.Leaf.NotAfter)
}

// sameUser reports whether a server would log both in alike. Another user could lack permissions,
// and that ends a worker.
func sameUser(a, b tls.Certificate) bool {
	return a.Leaf != nil && b.Leaf != nil && a.Leaf.Subject.CommonName == b.Leaf.Subject.CommonName
}

// secureConn notices a refusal. TLS 1.3 refuses a client only after its handshake.
type secureConn struct {
	*tls.Conn
	newTrust bool
	newPair  bool
	expired  bool // the certificate of the start has expired
	answered bool
	next     *renewedParts // for later connections to this address
}

func (c *secureConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.answered = c.answered || n > 0
	return n, c.check(err)
}

// check returns a refusal without its type, by which a worker would take it for final.
func (c *secureConn) check(err error) error {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	op, _ := errors.AsType[*net.OpError](err)
	switch {
	case untrusted || errors.Is(err, errOtherCertificate):
		c.next.trust.Store(!c.newTrust)
		return errors.New(err.Error())
	case op != nil && op.Op == "remote error":
		c.next.pair.Store(!c.newPair)
		return errors.New(err.Error())
	case err != nil && !c.answered && (c.newPair || c.expired):
		// Some proxies refuse by hanging up. For a valid pair of the start, that is an outage.
		c.next.pair.Store(!c.newPair)
	}
	return err
}
