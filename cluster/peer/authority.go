package peer

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/streamd/streamd/internal/textfile"
)

// Authority signs the certificates of a cluster's nodes. It is meant for tests and small installations: its key is a file. Whoever has a
// certificate of it for the cluster's name may ask to join the cluster, under the name in it.
type Authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey

	renews bool // see BeginRenewal
}

// The files of an authority and of a node in a directory.
const (
	authorityCertFile = "ca.crt"
	authorityKeyFile  = "ca.key"
	nodeCertSuffix    = ".crt"
	nodeKeySuffix     = ".key"

	// authorityPrefix precedes the name of the cluster in the authority's common name.
	authorityPrefix = "streamd authority of "

	certificateYears = 10
	// clockSlack lets a certificate be used by a node whose clock is behind.
	clockSlack = time.Hour
)

// NewAuthority makes an authority with a new key, for a cluster of this name.
func NewAuthority(cluster string, now time.Time) (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	t, err := certificateTemplate(authorityPrefix+cluster, now)
	if err != nil {
		return nil, err
	}
	t.IsCA, t.BasicConstraintsValid, t.MaxPathLenZero = true, true, true
	t.KeyUsage = x509.KeyUsageCertSign
	der, err := x509.CreateCertificate(rand.Reader, t, t, &key.PublicKey, key)
	if err != nil {
		return nil, err
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, err
	}
	return &Authority{cert: cert, key: key}, nil
}

// CertPEM returns the authority's certificate, which every node needs.
func (a *Authority) CertPEM() []byte { return encodePEM("CERTIFICATE", a.cert.Raw) }

// Issue makes a key and a certificate for a node, both as PEM. The cluster is the same name on all its nodes, and no other cluster's
// of this authority; the node is the name that no other node of the cluster has. Neither is an id: those are made later, by the nodes.
func (a *Authority) Issue(cluster, node string, now time.Time) (cert, key []byte, err error) {
	if !ValidName(cluster) || !ValidName(node) {
		return nil, nil, fmt.Errorf("names of cluster %q and node %q: letters, digits, - and _ only, at most %d", cluster, node, MaxNameBytes)
	}
	t, err := certificateTemplate(node, now)
	if err != nil {
		return nil, nil, err
	}
	t.URIs = []*url.URL{peerName{cluster, node}.uri()}
	t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	return a.sign(t)
}

func (a *Authority) sign(t *x509.Certificate) (cert, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	t.KeyUsage = x509.KeyUsageDigitalSignature
	der, err := x509.CreateCertificate(rand.Reader, t, a.cert, &private.PublicKey, a.key)
	if err != nil {
		return nil, nil, err
	}
	key, err = encodeKey(private)
	return encodePEM("CERTIFICATE", der), key, err
}

func certificateTemplate(name string, now time.Time) (*x509.Certificate, error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, err
	}
	return &x509.Certificate{
		SerialNumber: serial,
		Subject:      pkix.Name{CommonName: name},
		NotBefore:    now.Add(-clockSlack),
		NotAfter:     now.AddDate(certificateYears, 0, 0),
	}, nil
}

func encodePEM(kind string, b []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: b})
}

func encodeKey(key *ecdsa.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	return encodePEM("PRIVATE KEY", der), nil
}

// Save writes the authority's certificate and key to a directory. It replaces nothing.
func (a *Authority) Save(dir string) error {
	key, err := encodeKey(a.key)
	if err != nil {
		return err
	}
	return a.writePair(dir, authorityCertFile, a.CertPEM(), authorityKeyFile, key)
}

// LoadAuthority reads what Save wrote.
func LoadAuthority(dir string) (*Authority, error) {
	cert, err := readPEM(filepath.Join(dir, authorityCertFile), "CERTIFICATE")
	if err != nil {
		return nil, err
	}
	key, err := readPEM(filepath.Join(dir, authorityKeyFile), "PRIVATE KEY")
	if err != nil {
		return nil, err
	}
	a := &Authority{}
	if a.cert, err = x509.ParseCertificate(cert); err != nil {
		return nil, err
	}
	private, err := x509.ParsePKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	var ok bool
	if a.key, ok = private.(*ecdsa.PrivateKey); !ok || !a.key.PublicKey.Equal(a.cert.PublicKey) {
		return nil, errors.New("the authority's key and certificate do not belong together")
	}
	return a, nil
}

// BeginRenewal lets the methods that save certificates replace files. It fails if the authority
// expires soon, because new certificates would end with it.
func (a *Authority) BeginRenewal(now time.Time) error {
	if a.cert.NotAfter.Sub(now) <= ExpiryWarning {
		return fmt.Errorf("it is valid only until %s: change to a new authority (docs/reference/cluster.md)",
			a.cert.NotAfter.Format(time.DateOnly))
	}
	a.renews = true
	return nil
}

// SaveNode issues a certificate for a node as Issue does, and writes <name>.crt and <name>.key to a directory.
// It replaces them only after BeginRenewal.
func (a *Authority) SaveNode(dir, name, cluster, node string, now time.Time) error {
	cert, key, err := a.Issue(cluster, node, now)
	if err != nil {
		return err
	}
	return a.writePair(dir, name+nodeCertSuffix, cert, name+nodeKeySuffix, key)
}

func readPEM(file, kind string) ([]byte, error) {
	b, err := textfile.ReadPEM(file, maxPEMBytes)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(b)
	if block == nil || block.Type != kind {
		return nil, fmt.Errorf("%s: no %s found", file, kind)
	}
	return block.Bytes, nil
}

// writePair writes two files that nobody else may read. The key comes first: a certificate without its key is of no use.
func (a *Authority) writePair(dir, certFile string, cert []byte, keyFile string, key []byte) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if a.renews {
		if err := a.checkRenewal(filepath.Join(dir, certFile), cert); err != nil {
			return err
		}
	}
	if err := a.write(filepath.Join(dir, keyFile), key); err != nil {
		return err
	}
	return a.write(filepath.Join(dir, certFile), cert)
}

func (a *Authority) write(file string, b []byte) error {
	existing := os.O_EXCL
	if a.renews {
		existing = os.O_TRUNC // keeps the owner and the mode, so the server can still read the file
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|existing, 0o600)
	if err != nil {
		return err
	}
	if _, err := f.Write(b); err != nil {
		_ = f.Close()
		return err
	}
	if err := f.Sync(); err != nil {
		_ = f.Close()
		return err
	}
	return f.Close()
}

// Clusters returns the cluster names in the node certificates that the authority has signed in a
// directory. Without such certificates it returns the name that NewAuthority got.
func (a *Authority) Clusters(dir string) (names []string) {
	files, _ := os.ReadDir(dir) // an unreadable file names no cluster
	for _, file := range files {
		if filepath.Ext(file.Name()) != nodeCertSuffix {
			continue
		}
		der, _ := readPEM(filepath.Join(dir, file.Name()), "CERTIFICATE")
		cert, err := x509.ParseCertificate(der)
		if err != nil || cert.CheckSignatureFrom(a.cert) != nil {
			continue
		}
		if name, err := certificateName(cert); err == nil && !slices.Contains(names, name.cluster) {
			names = append(names, name.cluster)
		}
	}
	if name, ok := strings.CutPrefix(a.cert.Subject.CommonName, authorityPrefix); ok && names == nil {
		return []string{name}
	}
	return names
}
