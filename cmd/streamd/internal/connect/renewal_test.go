package connect

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/peer"
)

// A server's reset can overtake its alert, so a client that is slow to write never reads the alert.
func TestFailedWriteLeavesTheRenewedPair(t *testing.T) {
	withPair := func(der byte) *tls.Config {
		leaf := &x509.Certificate{Raw: []byte{der}, NotAfter: time.Now().Add(time.Hour)}
		return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{leaf.Raw}, Leaf: leaf}}}
	}
	e := Endpoint{TLSConfig: withPair(1)}
	e.renewal = &renewal{load: func(*tls.Config) (*tls.Config, error) { return withPair(2), nil }}
	conn, _ := net.Pipe()
	_ = conn.Close()
	choice := e.secure(conn, "host:1").choice
	choice.next.Store(true)
	if _, err := e.secure(conn, "host:1").Write([]byte("PING")); err == nil {
		t.Fatal("a closed connection took a write")
	}
	if choice.next.Load() {
		t.Error("the renewed pair is still shown")
	}
}

// newPair returns a certificate with the name worker, from an authority of its own.
func newPair(t *testing.T) tls.Certificate {
	dir := t.TempDir()
	authority, err := peer.NewAuthority("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if err := authority.SaveClient(dir, "worker", time.Now()); err != nil {
		t.Fatal(err)
	}
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "worker.crt"), filepath.Join(dir, "worker.key"))
	if err != nil {
		t.Fatal(err)
	}
	return pair
}

// servePong answers the first request of each client whose certificate admits accepts.
func servePong(t *testing.T, admits func(*x509.Certificate) bool) (addr string) {
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{
		Certificates: []tls.Certificate{newPair(t)},
		ClientAuth:   tls.RequireAnyClientCert,
		MaxVersion:   tls.VersionTLS12, // the client then always reads the alert
		VerifyConnection: func(state tls.ConnectionState) error {
			if admits(state.PeerCertificates[0]) {
				return nil
			}
			return errors.New("not admitted")
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			if _, err := conn.Read(make([]byte, 64)); err == nil {
				_, _ = conn.Write([]byte("+PONG\r\n"))
			}
			_ = conn.Close()
		}
	}()
	return listener.Addr().String()
}

// A refusal of Dial ends a worker, so only the search for the leader may try another pair.
func TestDialShowsThePairThatWasAnswered(t *testing.T) {
	old, renewed := newPair(t), newPair(t)
	withPair := func(pair tls.Certificate) *tls.Config {
		return &tls.Config{Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true}
	}
	e := Endpoint{TLSConfig: withPair(old)}
	e.renewal = &renewal{load: func(*tls.Config) (*tls.Config, error) { return withPair(renewed), nil }}
	var admitted atomic.Pointer[x509.Certificate]
	addr := servePong(t, func(shown *x509.Certificate) bool { return shown.Equal(admitted.Load()) })
	search := func() error {
		c := e.Conn(context.Background(), addr)
		defer c.Close()
		return c.Probe()
	}
	for _, pair := range []tls.Certificate{old, renewed, old} {
		for range 20 { // the choice of a pair is random
			admitted.Store(pair.Leaf)
			for tries := 0; search() != nil; tries++ {
				if tries == 100 {
					t.Fatal("no search shows the admitted pair")
				}
			}
			admitted.Store(nil)
			if search() == nil {
				t.Fatal("the server has not refused")
			}
			admitted.Store(pair.Leaf)
			conn, err := e.Dial(context.Background(), addr)
			if err != nil {
				t.Fatal(err)
			}
			_ = conn.Close()
		}
	}
}
