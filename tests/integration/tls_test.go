package integration

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/tests/suite"
)

// certificates has the files of an authority, a server and clients.
type certificates struct {
	t   *testing.T
	dir string
}

func newCertificates(t *testing.T, clients ...string) *certificates {
	t.Helper()
	c := &certificates{t, suite.ShortDir(t)}
	now := time.Now()
	ca, err := peer.NewAuthority("test", now)
	if err == nil {
		err = errors.Join(ca.Save(c.dir), ca.SaveServer(c.dir, "server", []string{"localhost", "127.0.0.1"}, now))
	}
	for _, name := range clients {
		err = errors.Join(err, ca.SaveClient(c.dir, name, now))
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *certificates) path(file string) string { return filepath.Join(c.dir, file) }

// server returns the settings of a server with a TLS port.
func (c *certificates) server(port string) []string {
	return []string{"tls-port " + port, "tls-cert-file " + c.path("server.crt"),
		"tls-key-file " + c.path("server.key"), "tls-ca-cert-file " + c.path("ca.crt")}
}

// flags returns the same settings as command line flags.
func (c *certificates) flags(port string) (flags []string) {
	for _, line := range c.server(port) {
		flags = append(flags, strings.SplitN("--"+line, " ", 2)...)
	}
	return flags
}

// client returns the configuration of a client with the named certificate, or without one for "".
func (c *certificates) client(name string) *tls.Config {
	c.t.Helper()
	config := &tls.Config{ServerName: "localhost", InsecureSkipVerify: true} // server/certs tests this
	if name != "" {
		pair, err := tls.LoadX509KeyPair(c.path(name+".crt"), c.path(name+".key"))
		if err != nil {
			c.t.Fatal(err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config
}

// secureConn is a TLS connection that gives tests access to its socket.
type secureConn struct{ *tls.Conn }

func (c secureConn) SyscallConn() (syscall.RawConn, error) {
	return c.NetConn().(syscall.Conn).SyscallConn()
}

func (c *certificates) dial(addr, name string) *client {
	c.t.Helper()
	conn, err := tls.Dial("tcp", addr, c.client(name))
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = conn.Close() })
	return newClient(c.t, secureConn{conn})
}

// TestTranscriptTLS plays every transcript over TLS.
func TestTranscriptTLS(t *testing.T) {
	suite.Long(t, "TestTranscriptSocket plays the same transcripts")
	t.Parallel()
	certs := newCertificates(t, "alice")
	addr := freeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	serveHere(t, 2, append(certs.server(port), "unixsocket ")...)
	playAll(t, stage{dial: func() *client { return certs.dial(addr, "alice") }})
}

// TestRedisConfWithTLS starts a server with the configuration file that comes with Redis, after
// activating its lines about TLS.
func TestRedisConfWithTLS(t *testing.T) {
	t.Parallel()
	certs := newCertificates(t, "client")
	addr := freeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	text := strings.NewReplacer("PORT", port, "DIR", certs.dir).Replace(`
port 0
tls-port PORT
tls-cert-file DIR/server.crt
tls-key-file DIR/server.key
tls-client-cert-file DIR/client.crt
tls-client-key-file DIR/client.key
tls-dh-params-file redis.dh
tls-ca-cert-file DIR/ca.crt
tls-ca-cert-dir /etc/ssl/certs
tls-auth-clients optional
tls-replication yes
tls-cluster yes
tls-protocols "TLSv1.2 TLSv1.3"
tls-ciphers DEFAULT:!MEDIUM
tls-prefer-server-ciphers yes
tls-session-caching no
tls-session-cache-size 5000
tls-session-cache-timeout 60
`)
	file := filepath.Join(certs.dir, "redis.conf")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	startStreamd(t, plainBinary, file)
	certs.dial(addr, "").want("+PONG", "PING")
}

// TestCertificateLogsIn: clients are logged in as the users that their certificates name.
func TestCertificateLogsIn(t *testing.T) {
	t.Parallel()
	certs := newCertificates(t, "alice", "bob", "carol")
	addr := freeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	p := startStreamd(t, plainBinary, append(certs.flags(port), "--tls-auth-clients-user", "CN")...)
	admin := p.client()
	admin.want("+OK", "ACL", "SETUSER", "alice", "on", ">secret", "+ping", "+acl|whoami")
	admin.want("+OK", "ACL", "SETUSER", "carol", "off", "+@all")
	alice := certs.dial(addr, "alice")
	alice.want(`"alice"`, "ACL", "WHOAMI")
	if v := alice.do("FLUSHALL"); !strings.HasPrefix(v.String(), "-NOPERM") {
		t.Errorf("alice may FLUSHALL: %s", v)
	}
	certs.dial(addr, "bob").want(`"default"`, "ACL", "WHOAMI")
	certs.dial(addr, "carol").want(`"default"`, "ACL", "WHOAMI")
	if n := admin.number("stats", "acl_access_denied_tls_cert"); n != 2 {
		t.Errorf("%d certificates named no user, want 2", n)
	}
	if v := admin.do("ACL", "LOG", "1"); !strings.Contains(v.String(), `"tls-cert"`) || !strings.Contains(v.String(), `"carol"`) {
		t.Errorf("ACL LOG: %s", v)
	}
}

// TestChangeTLS changes certificates and requirements of a running server. Each change is applied
// completely or not at all.
func TestChangeTLS(t *testing.T) {
	t.Parallel()
	certs := newCertificates(t, "alice")
	addr := freeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	p := startStreamd(t, plainBinary, certs.flags(port)...)
	admin := p.client()
	stranger := func() error {
		conn, err := tls.Dial("tcp", addr, certs.client(""))
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		_ = conn.SetDeadline(time.Now().Add(replyTimeout))
		_, _ = conn.Write([]byte("PING\r\n"))
		_, err = conn.Read(make([]byte, 1)) // with TLS 1.3 a refusal arrives only now
		return err
	}
	if err := stranger(); err == nil || !strings.Contains(err.Error(), "certificate required") {
		t.Errorf("a client without a certificate: %v", err)
	}
	admin.want("+OK", "CONFIG", "SET", "tls-auth-clients", "no")
	certs.dial(addr, "").want("+PONG", "PING")
	for _, words := range [][]string{
		{"tls-cert-file", "/none", "tls-protocols", "TLSv1.2"},
		{"tls-protocols", "TLSv1.2", "tls-key-file", certs.path("alice.key")},
		{"tls-ca-cert-file", "", "tls-auth-clients", "yes"},
	} {
		if v := admin.do(append([]string{"CONFIG", "SET"}, words...)...); !strings.Contains(v.String(), "Unable to update TLS configuration") {
			t.Errorf("%v: %s", words, v)
		}
		c := certs.dial(addr, "")
		c.want("+PONG", "PING")
		if version := c.conn.(secureConn).ConnectionState().Version; version != tls.VersionTLS13 {
			t.Errorf("%v: TLS %x", words, version)
		}
	}
	admin.want(`*4["tls-protocols","","tls-cert-file","`+certs.path("server.crt")+`"]`, "CONFIG", "GET", "tls-protocols", "tls-cert-file")
}
