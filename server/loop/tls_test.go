//go:build linux

package loop_test

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	issuer "github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/resp"
)

// secured makes a certificate and returns settings that use it.
func secured(t *testing.T) []string {
	t.Helper()
	dir := t.TempDir()
	ca, err := issuer.NewAuthority("test", time.Now())
	if err == nil {
		err = ca.SaveServer(dir, "server", []string{"localhost"}, time.Now())
	}
	if err != nil {
		t.Fatal(err)
	}
	return []string{
		"tls-cert-file",
		filepath.Join(dir, "server.crt"),
		"tls-key-file",
		filepath.Join(dir, "server.key"),
		"tls-auth-clients",
		"no",
	}
}

// tlsClient connects to the rig's TLS port. through may wrap the connection.
func (r *rig) tlsClient(version uint16, through func(net.Conn) net.Conn) *tls.Conn {
	r.t.Helper()
	conn, err := net.Dial("tcp", r.tls)
	if err != nil {
		r.t.Fatal(err)
	}
	_ = conn.SetDeadline(time.Now().Add(patience))
	if through != nil {
		conn = through(conn)
	}
	c := tls.Client(conn, &tls.Config{InsecureSkipVerify: true, MinVersion: version, MaxVersion: version})
	r.t.Cleanup(func() { _ = conn.Close() })
	return c
}

// dribble sends each byte on its own.
type dribble struct{ net.Conn }

func (d dribble) Write(p []byte) (int, error) {
	for i := range p {
		if _, err := d.Conn.Write(p[i : i+1]); err != nil {
			return i, err
		}
	}
	return len(p), nil
}

func TestTLSRecordsInParts(t *testing.T) {
	r := newRig(t, 2, secured(t)...)
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		c := r.tlsClient(version, func(conn net.Conn) net.Conn { return dribble{conn} })
		in := resp.NewReader(c)
		for _, size := range []int{0, 1, 100, 3000} {
			word := strings.Repeat("x", size)
			if _, err := c.Write(resp.AppendRequest(resp.AppendRequest(nil, "ECHO", word), "PING")); err != nil {
				t.Fatal(err)
			}
			for _, want := range []string{word, "PONG"} {
				if v, err := in.Read(); err != nil || string(v.Text) != want {
					t.Fatalf("TLS %x, %d bytes: %s, %v", version, size, v, err)
				}
			}
		}
	}
}

// TestTLSLongReplies: a client that sends much at once, ends its side before it has read anything,
// and then reads slowly gets all replies in order.
func TestTLSLongReplies(t *testing.T) {
	r := newRig(t, 1, secured(t)...)
	value := strings.Repeat("v", 1000)
	plain := r.client()
	for range 3000 {
		plain.send("XADD", "s", "*", "f", value)
		plain.read()
	}
	c := r.tlsClient(tls.VersionTLS13, nil)
	var requests []byte
	const many = 2000
	for i := range many {
		requests = resp.AppendRequest(requests, "ECHO", strconv.Itoa(i)+value)
	}
	requests = resp.AppendRequest(requests, "XRANGE", "s", "-", "+")
	sent := make(chan error, 1)
	go func() {
		_, err := c.Write(requests)
		if err == nil {
			err = c.CloseWrite()
		}
		sent <- err
	}()
	in := resp.NewReader(slowly{c})
	for i := range many {
		if v, err := in.Read(); err != nil || string(v.Text) != strconv.Itoa(i)+value {
			t.Fatalf("reply %d: %.20s, %v", i, v, err)
		}
	}
	v, err := in.Read()
	if err != nil || len(v.Elems) != 3000 {
		t.Fatalf("%d entries, %v", len(v.Elems), err)
	}
	if err := <-sent; err != nil {
		t.Error(err)
	}
	if _, err := in.Read(); err != io.EOF {
		t.Errorf("after all replies: %v", err)
	}
}

// slowly reads little at a time.
type slowly struct{ io.Reader }

func (s slowly) Read(p []byte) (int, error) { return s.Reader.Read(p[:min(len(p), 999)]) }

// TestWrongPort: a client with TLS on the plain port, or without TLS on the TLS port, gets an error
// and is closed.
func TestWrongPort(t *testing.T) {
	r := newRig(t, 1, secured(t)...)
	conn, err := net.Dial("tcp", r.tls)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(patience))
	_, _ = conn.Write([]byte("*1\r\n$4\r\nPING\r\n"))
	if v, err := resp.NewReader(conn).Read(); err != nil || !strings.Contains(v.String(), "this port is for clients with TLS") {
		t.Errorf("%s, %v", v, err)
	}
	other, err := net.Dial("tcp", r.tcp)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = other.Close() }()
	_ = other.SetDeadline(time.Now().Add(patience))
	if err := tls.Client(other, &tls.Config{InsecureSkipVerify: true}).Handshake(); err == nil ||
		!strings.Contains(err.Error(), "does not look like a TLS handshake") {
		t.Errorf("TLS at the plain port: %v", err)
	}
}

// TestHandshakesThatStop: clients that stop in the middle of a handshake do not delay others, and
// leave nothing behind when the server ends.
func TestHandshakesThatStop(t *testing.T) {
	r := newRig(t, 1, secured(t)...)
	for i := range 50 {
		conn, err := net.Dial("tcp", r.tls)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		_, _ = conn.Write([]byte{22, 3, 1, 2, 0, 1}[:i%7])
	}
	c := r.tlsClient(tls.VersionTLS13, nil)
	if _, err := c.Write(resp.AppendRequest(nil, "PING")); err != nil {
		t.Fatal(err)
	}
	if v, err := resp.NewReader(c).Read(); err != nil || v.String() != "+PONG" {
		t.Errorf("%s, %v", v, err)
	}
}

// TestHandshakeThatEndsInARound: a client is served even if its handshake ends while the loop is in
// a round that syncs, and nothing else happens.
func TestHandshakeThatEndsInARound(t *testing.T) {
	r := newRig(t, 1, append(secured(t), "appendfsync", "always")...)
	writer := r.client()
	for range 200 {
		c := r.tlsClient(tls.VersionTLS13, nil)
		done := make(chan error, 1)
		go func() { done <- c.Handshake() }()
		for range 5 {
			writer.send("XADD", "s", "*", "f", "v")
			writer.read()
		}
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		if _, err := c.Write(resp.AppendRequest(nil, "PING")); err != nil {
			t.Fatal(err)
		}
		if v, err := resp.NewReader(c).Read(); err != nil || v.String() != "+PONG" {
			t.Fatalf("%s, %v", v, err)
		}
		_ = c.Close()
	}
}

// TestTLSSaysTheEnd: the server announces the end of a TLS connection, so that a client can tell it
// from a broken one.
func TestTLSSaysTheEnd(t *testing.T) {
	r := newRig(t, 1, secured(t)...)
	var heard bytes.Buffer
	c := r.tlsClient(tls.VersionTLS12, func(conn net.Conn) net.Conn { return eavesdrop{conn, &heard} })
	_, _ = c.Write(resp.AppendRequest(nil, "QUIT"))
	text, err := io.ReadAll(c)
	if string(text) != "+OK\r\n" || err != nil {
		t.Errorf("%q, %v", text, err)
	}
	const alert = 21
	types := recordTypes(heard.Bytes())
	if len(types) == 0 || types[len(types)-1] != alert {
		t.Errorf("records of the types %v", types)
	}
}

type eavesdrop struct {
	net.Conn
	heard *bytes.Buffer
}

func (e eavesdrop) Read(p []byte) (int, error) {
	n, err := e.Conn.Read(p)
	e.heard.Write(p[:n])
	return n, err
}

func recordTypes(b []byte) (types []byte) {
	for len(b) >= 5 {
		types = append(types, b[0])
		b = b[min(len(b), 5+int(b[3])<<8+int(b[4])):]
	}
	return types
}

// TestTLSKilled: the server survives clients that are killed while they connect, send commands or
// leave.
func TestTLSKilled(t *testing.T) {
	r := newRig(t, 2, secured(t)...)
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for range 20 {
				conn, err := net.Dial("tcp", r.tls)
				if err != nil {
					t.Error(err)
					return
				}
				_ = conn.SetDeadline(time.Now().Add(patience))
				c := tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
				client := resp.NewClient(c)
				for range 5 { // an error is expected when the client is killed
					if _, err := client.Do("XREAD", "BLOCK", "1", "STREAMS", "s", "$"); err != nil {
						break
					}
				}
				_ = conn.Close()
			}
		})
	}
	done := make(chan struct{})
	go func() {
		all.Wait()
		close(done)
	}()
	killer := r.client()
	for {
		select {
		case <-done:
			killer.untilInfo("connected_clients", 1)
			return
		default:
			killer.send("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
			killer.read()
		}
	}
}
