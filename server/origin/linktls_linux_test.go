package origin

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

// certificate writes a certificate for 127.0.0.1, signed by itself, and its key to a directory.
func certificate(t *testing.T, dir string) (certFile, keyFile string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		NotAfter:              time.Now().Add(time.Hour),
		IPAddresses:           []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	write := func(name, kind string, der []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	return write("cert.pem", "CERTIFICATE", cert), write("key.pem", "PRIVATE KEY", private)
}

// TestTLS: the link speaks TLS, and errors say which side does not.
func TestTLS(t *testing.T) {
	suite.Long(t, "it follows a real Redis")
	certFile, keyFile := certificate(t, t.TempDir())
	port := strconv.Itoa(suite.FreePort(t))
	secure := "127.0.0.1:" + port
	plain := startServer(t, "redis-server", "--tls-port", port, "--tls-cert-file", certFile,
		"--tls-key-file", keyFile, "--tls-ca-cert-file", certFile,
		"--repl-diskless-sync-delay", "0")
	dialServer(t, plain)

	own, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(own.Leaf)
	both := &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{own}}
	for _, test := range []struct {
		addr   string
		config *tls.Config
		want   string
	}{
		{secure, nil, "it hangs up at once: perhaps this port wants TLS"},
		{plain, both, "it does not answer in TLS: perhaps this port does not speak it"},
		{secure, &tls.Config{RootCAs: roots}, "certificate"}, // the system may lose what the server said,
		{secure, &tls.Config{Certificates: both.Certificates}, "its certificate is not valid here"},
	} {
		l := &Link{Addr: test.addr, TLS: test.config, Timeout: suite.Timeout}
		if test.addr == plain {
			l.Timeout = time.Second // only this case ends by its timeout
		}
		if err := l.Follow(t.Context(), Position{}, newCollector()); !strings.Contains(err.Error(), test.want) {
			t.Errorf("%v, want %s", err, test.want)
		}
	}
	sink := newCollector()
	follow(t, &Link{Addr: secure, TLS: both}, sink, func() bool { return sink.loaded })
}
