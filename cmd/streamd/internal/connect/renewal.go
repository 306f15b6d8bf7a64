package connect

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// renewal adds the TLS files of now to those of the start, because the files can be replaced before
// or after a server is ready for them.
type renewal struct {
	// load reads the files. The result also trusts the servers that first trusts.
	load    func(first *tls.Config) (*tls.Config, error)
	latest  atomic.Pointer[tls.Config] // load fails while only one file of a pair is replaced
	choices sync.Map                   // a *pairChoice for each address
}

// pairChoice says which pair to show to one address. True stands for the renewed one.
type pairChoice struct {
	next     atomic.Bool
	answered atomic.Bool // the pair that last got an answer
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
func (e Endpoint) secure(conn net.Conn, addr string) *secureConn {
	r, first := e.renewal, e.TLSConfig
	c := new(secureConn)
	config := r.current(first).Clone()
	if renewsPair(config, first) {
		choice, _ := r.choices.LoadOrStore(addr, new(pairChoice))
		c.choice = choice.(*pairChoice)
		c.renewed = c.choice.next.Load()
		if e.keepsPair {
			c.renewed = c.choice.answered.Load()
		}
		c.expired = time.Now().After(first.Certificates[0].Leaf.NotAfter)
	}
	if !c.renewed {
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
	a, b := now.Certificates[0], first.Certificates[0]
	if a.Leaf == nil || b.Leaf == nil || slices.EqualFunc(a.Certificate, b.Certificate, bytes.Equal) {
		return false
	}
	return a.Leaf.Subject.CommonName == b.Leaf.Subject.CommonName
}

// secureConn notices a refusal. TLS 1.3 refuses a client only after its handshake.
type secureConn struct {
	*tls.Conn
	choice   *pairChoice // of later connections to this address; nil: there is only one pair
	renewed  bool        // it shows the renewed pair
	expired  bool        // the pair of the start has expired
	answered atomic.Bool
}

func (c *secureConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 && c.choice != nil && !c.answered.Swap(true) {
		c.choice.answered.Store(c.renewed)
	}
	return n, c.check(err)
}

func (c *secureConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	return n, c.check(err)
}

// check chooses the next pair after a refusal, which some proxies tell only by hanging up. The pair
// of the start is left by chance, because taking turns could fall into step with a balancer.
func (c *secureConn) check(err error) error {
	if err == nil || c.answered.Load() || c.choice == nil {
		return err
	}
	op, _ := errors.AsType[*net.OpError](err)
	alert := op != nil && op.Op == "remote error"
	if c.renewed {
		c.choice.next.Store(false)
	} else if alert || c.expired {
		c.choice.next.Store(rand.IntN(2) == 0)
	}
	return err
}
