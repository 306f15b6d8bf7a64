package connect

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"testing"
	"time"
)

// A server's reset can overtake its alert, so a client that is slow to write never reads the alert.
func TestFailedWriteLeavesTheRenewedPair(t *testing.T) {
	withPair := func(der byte) *tls.Config {
		leaf := &x509.Certificate{Raw: []byte{der}, NotAfter: time.Now().Add(time.Hour)}
		return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{leaf.Raw}, Leaf: leaf}}}
	}
	first := withPair(1)
	r := &renewal{load: func(*tls.Config) (*tls.Config, error) { return withPair(2), nil }}
	conn, _ := net.Pipe()
	_ = conn.Close()
	choice := r.secure(conn, first, "host:1").choice
	choice.Store(true)
	if _, err := r.secure(conn, first, "host:1").Write([]byte("PING")); err == nil {
		t.Fatal("a closed connection took a write")
	}
	if choice.Load() {
		t.Error("the renewed pair is still shown")
	}
}
