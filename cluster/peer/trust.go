package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/internal/aligned"
)

// checkTrustEvery is how soon a node checks certificates after its own files have changed.
const checkTrustEvery = 2 * time.Second

// Untrusted returns the names of the nodes whose certificates are of another authority or cluster
// than this node expects. It covers this node and the connected ones, and does not block.
func (t *TLS) Untrusted() []string {
	names, _ := t.untrusted.Load().([]string)
	return names
}

// watchTrust keeps Untrusted up to date. It runs on a goroutine of its own.
func (n *Net) watchTrust(t *TLS) {
	var checked *credentials
	var at time.Time
	for {
		c, _ := t.get() // cannot fail after OpenTLS
		if c != checked || t.Untrusted() != nil || time.Since(at) >= lookAtFilesEvery {
			checked, at = c, time.Now()
			names := n.findUntrusted(c)
			if names != nil && !slices.Equal(names, t.Untrusted()) {
				n.logger.Error("certificates are of another authority or cluster: restart no node", "nodes", names)
			}
			t.untrusted.Store(names)
		}
		select {
		case <-n.ctx.Done():
			return
		case <-time.After(aligned.Next(checkTrustEvery)):
		}
	}
}

func (n *Net) findUntrusted(c *credentials) (names []string) {
	own, _ := x509.ParseCertificates(slices.Concat(c.certificate.Certificate...))
	if c.foreign(own) {
		names = append(names, c.name.node)
	}
	connected := map[string]string{} // names by id
	n.mu.Lock()
	for _, l := range n.links {
		if conn := l.current(); conn != nil && l.key.node != "" {
			connected[l.key.node] = conn.name
		}
	}
	n.mu.Unlock()
	for id, name := range connected {
		if c.foreign(n.probeChain(id)) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// foreign reports whether a chain is of another authority or cluster. Expiry has its own warning.
func (c *credentials) foreign(chain []*x509.Certificate) bool {
	name, err := c.verify(tls.ConnectionState{PeerCertificates: chain}, x509.ExtKeyUsageServerAuth)
	return errors.As(err, new(x509.UnknownAuthorityError)) || err == nil && name.cluster != c.name.cluster
}

// probeChain returns the certificates that a node shows now, or nil if it does not answer. Open
// connections cannot tell, because they outlast the certificates that they began with.
func (n *Net) probeChain(id string) (chain []*x509.Certificate) {
	address, known := n.options.Resolve(raft.ServerID(id))
	config, err := n.options.TLS.config(x509.ExtKeyUsageServerAuth)
	if !known || err != nil {
		return nil
	}
	verify := config.VerifyConnection
	config.VerifyConnection = func(s tls.ConnectionState) error {
		chain = s.PeerCertificates
		return verify(s)
	}
	ctx, cancel := context.WithTimeout(n.ctx, n.limits.DialTimeout)
	defer cancel()
	if conn, err := n.options.Dial(ctx, address); err == nil {
		_ = tls.Client(conn, config).HandshakeContext(ctx) // the caller judges the chain
		_ = conn.Close()
	}
	return chain
}
