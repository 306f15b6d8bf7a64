package standalone

import (
	"crypto/tls"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/integration/internal/kit"
)

// TestRedisConfWithTLS starts a server with the configuration file that comes with Redis, after
// activating its lines about TLS.
func TestRedisConfWithTLS(t *testing.T) {
	t.Parallel()
	certs := kit.NewCertificates(t, "client")
	addr := kit.FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	text := strings.NewReplacer("PORT", port, "DIR", certs.Dir).Replace(`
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
	file := filepath.Join(certs.Dir, "redis.conf")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	kit.StartStreamd(t, kit.PlainBinary, file)
	certs.Dial(addr, "").Want("+PONG", "PING")
}

// TestCertificateLogsIn: clients are logged in as the users that their certificates name.
func TestCertificateLogsIn(t *testing.T) {
	t.Parallel()
	certs := kit.NewCertificates(t, "alice", "bob", "carol")
	addr := kit.FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	p := kit.StartStreamd(t, kit.PlainBinary, append(certs.Flags(port), "--tls-auth-clients-user", "CN")...)
	admin := p.Client()
	admin.Want("+OK", "ACL", "SETUSER", "alice", "on", ">secret", "+ping", "+acl|whoami")
	admin.Want("+OK", "ACL", "SETUSER", "carol", "off", "+@all")
	alice := certs.Dial(addr, "alice")
	alice.Want(`"alice"`, "ACL", "WHOAMI")
	if v := alice.Do("FLUSHALL"); !strings.HasPrefix(v.String(), "-NOPERM") {
		t.Errorf("alice may FLUSHALL: %s", v)
	}
	certs.Dial(addr, "bob").Want(`"default"`, "ACL", "WHOAMI")
	certs.Dial(addr, "carol").Want(`"default"`, "ACL", "WHOAMI")
	if n := admin.Number("stats", "acl_access_denied_tls_cert"); n != 2 {
		t.Errorf("%d certificates named no user, want 2", n)
	}
	if v := admin.Do("ACL", "LOG", "1"); !strings.Contains(v.String(), `"tls-cert"`) || !strings.Contains(v.String(), `"carol"`) {
		t.Errorf("ACL LOG: %s", v)
	}
}

// TestChangeTLS changes certificates and requirements of a running server. Each change is applied
// completely or not at all.
func TestChangeTLS(t *testing.T) {
	t.Parallel()
	certs := kit.NewCertificates(t, "alice")
	addr := kit.FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	p := kit.StartStreamd(t, kit.PlainBinary, certs.Flags(port)...)
	admin := p.Client()
	stranger := func() error {
		conn, err := tls.Dial("tcp", addr, certs.Client(""))
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		_ = conn.SetDeadline(time.Now().Add(kit.ReplyTimeout))
		_, _ = conn.Write([]byte("PING\r\n"))
		_, err = conn.Read(make([]byte, 1)) // with TLS 1.3 a refusal arrives only now
		return err
	}
	if err := stranger(); err == nil || !strings.Contains(err.Error(), "certificate required") {
		t.Errorf("a client without a certificate: %v", err)
	}
	admin.Want("+OK", "CONFIG", "SET", "tls-auth-clients", "no")
	certs.Dial(addr, "").Want("+PONG", "PING")
	for _, words := range [][]string{
		{"tls-cert-file", "/none", "tls-protocols", "TLSv1.2"},
		{"tls-protocols", "TLSv1.2", "tls-key-file", certs.Path("alice.key")},
		{"tls-ca-cert-file", "", "tls-auth-clients", "yes"},
	} {
		v := admin.Do(append([]string{"CONFIG", "SET"}, words...)...)
		if !strings.Contains(v.String(), "Unable to update TLS configuration") {
			t.Errorf("%v: %s", words, v)
		}
		c := certs.Dial(addr, "")
		c.Want("+PONG", "PING")
		if version := c.Conn.(kit.SecureConn).ConnectionState().Version; version != tls.VersionTLS13 {
			t.Errorf("%v: TLS %x", words, version)
		}
	}
	admin.Want(`*4["tls-protocols","","tls-cert-file","`+certs.Path("server.crt")+`"]`, "CONFIG", "GET", "tls-protocols", "tls-cert-file")
}
