package loop

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/server/certs"
)

// storeFor makes certificates. It returns the certificate store of a server, and the file of the
// authority.
func storeFor(t testing.TB) (store *certs.Store, authority string) {
	t.Helper()
	dir := t.TempDir()
	ca, err := peer.NewAuthority("test", time.Now())
	if err == nil {
		err = errors.Join(ca.Save(dir), ca.SaveServer(dir, "server", []string{"localhost"}, time.Now()))
	}
	if err != nil {
		t.Fatal(err)
	}
	store, err = certs.Open(certs.Options{
		Cert:    filepath.Join(dir, "server.crt"),
		Key:     filepath.Join(dir, "server.key"),
		Tickets: true,
	}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return store, filepath.Join(dir, "ca.crt")
}

// TestRecordLayerGoesOn: a tls.Conn that has read a part of a record continues when the rest has
// come, wherever the input is cut. After the handshake it has no data of later records. The record
// layer depends on both.
func TestRecordLayerGoesOn(t *testing.T) {
	store, _ := storeFor(t)
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		a, b := net.Pipe()
		tap := &tappedConn{Conn: b}
		client := tls.Client(tap, &tls.Config{InsecureSkipVerify: true, MinVersion: version, MaxVersion: version})
		layer := &tlsLayer{wire: tlsWire{socket: a, turns: make(turns, 1)}}
		layer.wire.turns.begin()
		layer.conn = tls.Server(&layer.wire, store.Server())
		done := make(chan error, 1)
		go func() { done <- layer.conn.Handshake() }()
		go func() { // TLS 1.3 sends tickets that the client has to read
			_, _ = io.Copy(io.Discard, client)
		}()
		if err := errors.Join(client.Handshake(), <-done); err != nil {
			t.Fatal(err)
		}
		layer.wire.socket = nil
		tap.taped = new(bytes.Buffer)
		var want []byte
		for _, size := range []int{1, 5, 300, 40_000, 2} {
			text := bytes.Repeat([]byte{byte(size)}, size)
			want = append(want, text...)
			if _, err := client.Write(text); err != nil {
				t.Fatal(err)
			}
		}
		var got []byte
		buffer := make([]byte, 64<<10)
		for in := tap.taped.Bytes(); len(in) > 0; {
			cut := min(len(in), 1+len(got)%13)
			layer.wire.in, in = in[:cut], in[cut:]
			for len(layer.wire.in) > 0 {
				n, err := layer.conn.Read(buffer)
				got = append(got, buffer[:n]...)
				if err != nil && !errors.Is(err, errMore) {
					t.Fatalf("after %d of %d bytes: %v", len(got), len(want), err)
				}
			}
		}
		if !bytes.Equal(got, want) {
			t.Errorf("TLS %x: got %d bytes, want %d", version, len(got), len(want))
		}
		_, _ = a.Close(), b.Close()
	}
}

// tappedConn writes to taped instead of sending, once taped is set.
type tappedConn struct {
	net.Conn
	taped *bytes.Buffer
}

func (c *tappedConn) Write(p []byte) (int, error) {
	if c.taped != nil {
		return c.taped.Write(p)
	}
	return c.Conn.Write(p)
}
