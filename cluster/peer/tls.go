package peer

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/internal/textfile"
)

// peerName is who a certificate says its owner is: the URI streamd://<cluster>/<node> among its alternative names. Both are names
// that people gave, not ids: certificates are made before there are any. A certificate without such a URI, a client's for example,
// is no node's, even if the same authority signed it.
type peerName struct{ cluster, node string }

const certificateScheme = "streamd"

func (n peerName) uri() *url.URL {
	return &url.URL{Scheme: certificateScheme, Host: n.cluster, Path: "/" + n.node}
}

func certificateName(c *x509.Certificate) (peerName, error) {
	var found []peerName
	for _, u := range c.URIs {
		if u.Scheme == certificateScheme {
			found = append(found, peerName{u.Host, strings.TrimPrefix(u.Path, "/")})
		}
	}
	if len(found) != 1 || !ValidName(found[0].cluster) || !ValidName(found[0].node) {
		return peerName{}, fmt.Errorf("certificate of %q is not a node certificate: "+
			"it must have one URI %s://<cluster>/<node>",
			printable([]byte(c.Subject.CommonName)), certificateScheme)
	}
	return found[0], nil
}

// TLS authenticates nodes to each other: both sides show a certificate of the cluster's authority that names them. What the
// files hold is read again when they change, so certificates and the authority are replaced without a restart.
type TLS struct {
	load func(old *credentials) (*credentials, error)

	mu      sync.Mutex // guards current: handshakes run on many goroutines
	current *credentials
	expiry  atomic.Int64 // of current, in Unix seconds

	untrusted atomic.Value // []string, see Untrusted
}

// credentials are the content of the three files at one time. They do not change.
type credentials struct {
	certificate tls.Certificate
	name        peerName
	authority   *x509.CertPool
	stamp       [3]fileStamp
}

type fileStamp struct {
	changed time.Time
	size    int64
}

// maxPEMBytes bounds a file of certificates or keys.
const maxPEMBytes = 4 << 20

// OpenTLS reads a node's certificate and key and the authority that all nodes' certificates are of, all as PEM.
func OpenTLS(certFile, keyFile, authorityFile string) (*TLS, error) {
	files := [3]string{certFile, keyFile, authorityFile}
	t := &TLS{load: func(old *credentials) (*credentials, error) {
		var stamp [3]fileStamp
		var pem [3][]byte
		for i, f := range files {
			info, err := os.Stat(f)
			if err != nil {
				return nil, err
			}
			stamp[i] = fileStamp{info.ModTime(), info.Size()}
		}
		if old != nil && old.stamp == stamp {
			return old, nil
		}
		for i, f := range files {
			b, err := textfile.ReadPEM(f, maxPEMBytes)
			if err != nil {
				return nil, err
			}
			pem[i] = b
		}
		c, err := newCredentials(pem[0], pem[1], pem[2])
		if err != nil {
			return nil, err
		}
		c.stamp = stamp
		return c, nil
	}}
	if _, err := t.get(); err != nil {
		return nil, fmt.Errorf("certificate of this node: %w", err)
	}
	return t, nil
}

func newCredentials(cert, key, authority []byte) (*credentials, error) {
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, err
	}
	name, err := certificateName(pair.Leaf)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(authority) {
		return nil, errors.New("no certificate of an authority found")
	}
	return &credentials{certificate: pair, name: name, authority: pool}, nil
}

// get returns what the files hold now. If they cannot be read, it returns what they held last: somebody may be replacing them.
func (t *TLS) get() (*credentials, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.read(); err != nil && t.current == nil {
		return nil, err
	}
	return t.current, nil
}

// read makes current what the files hold now, if they can be used. The caller holds mu.
func (t *TLS) read() error {
	c, err := t.load(t.current)
	if err == nil && c != t.current {
		t.current = c
		t.expiry.Store(chainExpiry(c.certificate, c.authority).Unix())
	}
	return err
}

// lookAtFilesEvery is how often the files are read again without a need.
const lookAtFilesEvery = time.Minute

// lookAtFiles logs certificate files that cannot be used any more, or expire soon. Connections last,
// so nobody would notice before the next restart. It runs on a goroutine of its own.
func (n *Net) lookAtFiles(t *TLS) {
	tick := time.NewTicker(lookAtFilesEvery)
	defer tick.Stop()
	var warned time.Time
	for {
		if time.Since(warned) >= warnEvery && t.warnOfExpiry(n.logger) {
			warned = time.Now()
		}
		select {
		case <-n.ctx.Done():
			return
		case <-tick.C:
		}
		t.mu.Lock()
		err := t.read()
		t.mu.Unlock()
		if err != nil && n.complaints.due(n.options.NodeID, err.Error()) {
			n.logger.Error("the certificate of this node cannot be read again, the former one is used", "error", err)
		}
	}
}

// Name returns the names of the cluster and the node that this node's certificate is of.
func (t *TLS) Name() (cluster, node string) {
	c, err := t.get()
	if err != nil {
		return "", ""
	}
	return c.name.cluster, c.name.node
}

// config is for one connection. Sessions are not resumed, so that every connection is checked against what holds now. The
// name of a host is never checked: which node the other side is, and may be, is checked in the handshake.
func (t *TLS) config(usage x509.ExtKeyUsage) (*tls.Config, error) {
	c, err := t.get()
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{c.certificate},
		ClientAuth:             tls.RequireAnyClientCert,
		InsecureSkipVerify:     true, // VerifyConnection does it, for both sides alike
		SessionTicketsDisabled: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			_, err := c.verify(s, usage)
			return err
		},
	}, nil
}

// verify checks the other side's certificate and returns whose it is.
func (c *credentials) verify(s tls.ConnectionState, usage x509.ExtKeyUsage) (peerName, error) {
	if len(s.PeerCertificates) == 0 {
		return peerName{}, errors.New("the other side showed no certificate")
	}
	leaf := s.PeerCertificates[0]
	between := x509.NewCertPool()
	for _, i := range s.PeerCertificates[1:] {
		between.AddCert(i)
	}
	_, err := leaf.Verify(x509.VerifyOptions{
		Roots: c.authority, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{usage},
	})
	if err != nil {
		return peerName{}, err
	}
	return certificateName(leaf)
}
