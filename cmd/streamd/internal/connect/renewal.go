package connect

import (
	"cmp"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
)

// renewal adds the TLS files of now to those of the start, because the files can be replaced before
// or after a server is ready for them.
type renewal struct {
	// load reads the files. The result also trusts the servers that first trusts.
	load    func(first *tls.Config) (*tls.Config, error)
	latest  atomic.Pointer[tls.Config] // load fails while only one file of a pair is replaced
	choices sync.Map                   // an *atomic.Bool for each address: show the renewed pair
}

// current returns first if r is nil.
func (r *renewal) current(first *tls.Config) *tls.Config {
	if r == nil {
		return first
	}
	if now, err := r.load(first); err == nil {
		r.latest.Store(now)
	}
	return cmp.Or(r.latest.Load(), first)
}

// secure begins TLS on a connection.
func (r *renewal) secure(conn net.Conn, first *tls.Config, addr string) *secureConn {
	c := new(secureConn)
	config := r.current(first).Clone()
	if renewsPair(config, first) {
		choice, _ := r.choices.LoadOrStore(addr, new(atomic.Bool))
		c.choice = choice.(*atomic.Bool)
	}
	if c.choice == nil || !c.choice.Load() {
		config.Certificates = first.Certificates
		config.GetClientCertificate = first.GetClientCertificate
	}
	host, _, _ := net.SplitHostPort(addr) // "" for a socket
	config.ServerName = cmp.Or(config.ServerName, host)
	c.Conn = tls.Client(conn, config)
	return c
}

// renewsPair reports whether now has another certificate with the same name. Another name could log
// in a user who lacks permissions, and that ends a worker.
func renewsPair(now, first *tls.Config) bool {
	if len(now.Certificates) == 0 || len(first.Certificates) == 0 {
		return false
	}
	a, b := now.Certificates[0].Leaf, first.Certificates[0].Leaf
	return a != nil && b != nil && !a.Equal(b) && a.Subject.CommonName == b.Subject.CommonName
}

// secureConn notices a refusal. TLS 1.3 refuses a client only after its handshake, and some proxies
// do so by hanging up.
type secureConn struct {
	*tls.Conn
	choice   *atomic.Bool // of later connections to this address; nil: there is only one pair
	answered bool
}

func (c *secureConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.answered = c.answered || n > 0
	return n, c.check(err)
}

// check draws the next pair after a failure. Taking turns could fall into step with a balancer.
func (c *secureConn) check(err error) error {
	if err == nil || c.answered || c.choice == nil {
		return err
	}
	c.choice.Store(rand.IntN(2) == 0)
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		return errors.New(err.Error()) // a worker takes the type of an alert for final
	}
	return err
}
