package certs_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/server/certs"
)

// kit has a directory with an authority and certificates that it issued.
type kit struct {
	t   *testing.T
	dir string
	ca  *peer.Authority
	log bytes.Buffer
}

func newKit(t *testing.T) *kit {
	k := &kit{t: t, dir: t.TempDir()}
	k.ca = k.authority(k.dir)
	k.must(k.ca.SaveServer(k.dir, "server", []string{"localhost", "127.0.0.1"}, time.Now()))
	k.must(k.ca.SaveClient(k.dir, "alice", time.Now()))
	return k
}

func (k *kit) must(err error) {
	k.t.Helper()
	if err != nil {
		k.t.Fatal(err)
	}
}

func (k *kit) authority(dir string) *peer.Authority {
	ca, err := peer.NewAuthority("test", time.Now())
	k.must(err)
	k.must(ca.Save(dir))
	return ca
}

func (k *kit) path(name string) string { return filepath.Join(k.dir, name) }

func (k *kit) options() certs.Options {
	return certs.Options{
		Cert:      k.path("server.crt"),
		Key:       k.path("server.key"),
		Authority: k.path("ca.crt"),
		Clients:   certs.AuthRequired,
		Tickets:   true,
	}
}

func (k *kit) open(o certs.Options) *certs.Store {
	k.t.Helper()
	s, err := certs.Open(o, slog.New(slog.NewTextHandler(&k.log, nil)))
	k.must(err)
	return s
}

// client returns the configuration of a client with the named certificate, or without one for "".
func (k *kit) client(name string) *tls.Config {
	c := &tls.Config{ServerName: "localhost", RootCAs: x509.NewCertPool()}
	text, err := os.ReadFile(k.path("ca.crt"))
	k.must(err)
	c.RootCAs.AppendCertsFromPEM(text)
	if name != "" {
		pair, err := tls.LoadX509KeyPair(k.path(name+".crt"), k.path(name+".key"))
		k.must(err)
		// Send the certificate whatever authorities the server accepts.
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	return c
}

// meet lets a client and a server perform a handshake, and returns the errors of both.
func meet(server, client *tls.Config) (state tls.ConnectionState, atServer, atClient error) {
	a, b := net.Pipe()
	done := make(chan error, 1)
	go func() {
		s := tls.Server(a, server)
		err := s.Handshake()
		if err == nil {
			_, err = s.Write([]byte("x"))
		}
		_ = a.Close()
		done <- err
	}()
	c := tls.Client(b, client)
	_, atClient = io.ReadFull(c, make([]byte, 1)) // with TLS 1.3 a refusal arrives later
	state = c.ConnectionState()
	_ = b.Close()
	return state, <-done, atClient
}

func TestWhoGetsIn(t *testing.T) {
	k := newKit(t)
	other := &kit{t: t, dir: t.TempDir()}
	k.must(other.authority(other.dir).SaveClient(k.dir, "mallory", time.Now()))
	k.must(k.ca.SaveClient(k.dir, "late", time.Now().AddDate(-11, 0, 0)))
	for _, tt := range []struct {
		clients certs.Auth
		client  string
		want    string // expected error of the server
	}{
		{certs.AuthRequired, "alice", ""},
		{certs.AuthRequired, "", "didn't provide a certificate"},
		{certs.AuthRequired, "mallory", "unknown authority"},
		{certs.AuthRequired, "late", "expired"},
		{certs.AuthOptional, "", ""},
		{certs.AuthOptional, "alice", ""},
		{certs.AuthOptional, "mallory", "unknown authority"},
		{certs.AuthNone, "", ""},
	} {
		o := k.options()
		o.Clients = tt.clients
		_, err, _ := meet(k.open(o).Server(), k.client(tt.client))
		if err == nil && tt.want != "" || err != nil && (tt.want == "" || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%d, %q: %v, want %q", tt.clients, tt.client, err, tt.want)
		}
	}
}

// TestBundleLosesNobody: a file with several authorities works even if its parts have byte order
// marks or lack a final newline.
func TestBundleLosesNobody(t *testing.T) {
	k := newKit(t)
	own, err := os.ReadFile(k.path("ca.crt"))
	k.must(err)
	dir := t.TempDir()
	k.must(k.authority(dir).SaveClient(k.dir, "bob", time.Now()))
	other, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	k.must(err)
	o := k.options()
	o.Authority = k.path("bundle.crt")
	k.must(os.WriteFile(o.Authority, []byte("\ufeff"+strings.TrimSpace(string(own))+"\ufeff"+string(other)), 0o600))
	s := k.open(o)
	for _, name := range []string{"alice", "bob"} {
		if _, err, _ := meet(s.Server(), k.client(name)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestVersionsAndCiphers(t *testing.T) {
	k := newKit(t)
	o := k.options()
	o.Protocols, o.Ciphers = "TLSv1.2", "ECDHE-ECDSA-AES256-GCM-SHA384:DHE-RSA-AES128-GCM-SHA256"
	state, _, err := meet(k.open(o).Server(), k.client("alice"))
	if err != nil || state.Version != tls.VersionTLS12 || state.CipherSuite != tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384 {
		t.Errorf("%x with %x: %v", state.Version, state.CipherSuite, err)
	}
	o.Protocols, o.Ciphers = "", "TLS_AES_128_GCM_SHA256"
	if state, _, err = meet(k.open(o).Server(), k.client("alice")); err != nil || state.Version != tls.VersionTLS13 {
		t.Errorf("ciphers for TLS 1.3 alone: %x: %v", state.Version, err)
	}
	client := k.client("alice")
	client.MaxVersion = tls.VersionTLS12
	if _, err, _ := meet(k.open(o).Server(), client); err == nil {
		t.Error("a list without ciphers for TLS 1.2 offers some")
	}
	client.MinVersion, client.MaxVersion = tls.VersionTLS10, tls.VersionTLS11
	if _, err, _ := meet(k.open(k.options()).Server(), client); err == nil {
		t.Error("TLS 1.1 is spoken")
	}
}

// TestOtherServersAreServers: nodes accept each other although their certificates do not name their
// addresses, but they do not accept a client's certificate as that of a server.
func TestOtherServersAreServers(t *testing.T) {
	k := newKit(t)
	o := k.options()
	if _, _, err := meet(k.open(o).Server(), k.open(o).Client()); err != nil {
		t.Error(err)
	}
	impostor := o
	impostor.Cert, impostor.Key = k.path("alice.crt"), k.path("alice.key")
	if _, _, err := meet(k.open(impostor).Server(), k.open(o).Client()); err == nil {
		t.Error("a client's certificate passes for a server's")
	}
}

func TestFilesThatChange(t *testing.T) {
	k := newKit(t)
	// The new files may have the same sizes, and a file system may keep only whole seconds.
	k.must(os.Chtimes(k.path("server.crt"), time.Time{}, time.Now().Add(-time.Hour)))
	s := k.open(k.options())
	k.must(os.WriteFile(k.path("server.crt"), []byte("half a fi"), 0o600))
	s.Complain(time.Now())
	if _, err, _ := meet(s.Server(), k.client("alice")); err != nil {
		t.Errorf("a broken file: %v", err)
	}
	if !strings.Contains(k.log.String(), "cannot reload the TLS certificates") {
		t.Errorf("the log says %q", k.log.String())
	}
	// After a change of the authority, a client with a certificate of the former one is refused,
	// even with a session ticket.
	old := k.client("alice")
	old.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	if _, err, _ := meet(s.Server(), old); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"ca.crt", "ca.key", "server.crt", "server.key"} {
		k.must(os.Remove(k.path(name)))
	}
	k.must(k.authority(k.dir).SaveServer(k.dir, "server", []string{"localhost"}, time.Now()))
	s.Complain(time.Now())
	old.RootCAs = k.client("").RootCAs
	if _, err, _ := meet(s.Server(), old); err == nil || !strings.Contains(err.Error(), "unknown authority") {
		t.Errorf("the authority was replaced: %v", err)
	}
}

func TestUseChangesAllOrNothing(t *testing.T) {
	k := newKit(t)
	s := k.open(k.options())
	for _, tt := range []struct {
		change func(*certs.Options)
		want   string
	}{
		{func(o *certs.Options) { o.Cert = k.path("none.crt") }, "no such file"},
		{func(o *certs.Options) { o.Cert = k.dir }, "is not a file"},
		{func(o *certs.Options) { o.Key = k.path("alice.key") }, "private key does not match"},
		{func(o *certs.Options) { o.Authority = k.path("server.key") }, "there is no certificate in it"},
		{func(o *certs.Options) { o.Authority, o.AuthorityDir = "", t.TempDir() }, "there is no certificate in it"},
		{func(o *certs.Options) { o.Protocols = "SSLv3" }, `there is no protocol "sslv3"`},
	} {
		o := k.options()
		tt.change(&o)
		if err := s.Use(o); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%v, want %q", err, tt.want)
		}
		if _, err, _ := meet(s.Server(), k.client("alice")); err != nil {
			t.Errorf("after %q: %v", tt.want, err)
		}
	}
}

func TestCertificatesThatEnd(t *testing.T) {
	k := newKit(t)
	k.must(k.ca.SaveServer(k.dir, "old", []string{"localhost"}, time.Now().AddDate(-10, 0, 7)))
	o := k.options()
	o.Cert, o.Key = k.path("old.crt"), k.path("old.key")
	s, now := k.open(o), time.Now()
	for hour := range 25 {
		s.Complain(now.Add(time.Duration(hour) * time.Hour))
	}
	if got := strings.Count(k.log.String(), "a certificate expires soon"); got != 2 {
		t.Errorf("%d warnings in 25 hours:\n%s", got, k.log.String())
	}
}

// TestEncryptedKeys reads P-256 keys with the password "secret", made by OpenSSL 3: `openssl
// genpkey -aes256`, and `openssl ec -aes128`.
func TestEncryptedKeys(t *testing.T) {
	for _, name := range []string{"pkcs8", "old"} {
		o := certs.Options{Cert: "testdata/test.crt", Key: "testdata/" + name + ".key", KeyPassword: "secret"}
		if _, err := certs.Open(o, slog.New(slog.DiscardHandler)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		for _, password := range []string{"", "wrong"} {
			o.KeyPassword = password
			if _, err := certs.Open(o, slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), "password") {
				t.Errorf("%s with %q: %v", name, password, err)
			}
		}
	}
}

func TestParseCiphers(t *testing.T) {
	const aes128 = tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
	for _, tt := range []struct {
		list string
		many int    // expected number of suites
		want string // expected error
	}{
		{"", 0, ""},
		{"DEFAULT", 10, ""},
		{"DEFAULT:!MEDIUM", 10, ""},
		{"HIGH:!aNULL:!MD5:!RC4", 10, ""},
		{"HIGH:!SHA1:@STRENGTH", 6, ""},
		{"ECDHE+AESGCM:ECDHE+CHACHA20", 6, ""},
		{"ALL:-AES256", 6, ""},
		{"DEFAULT@SECLEVEL=2", 10, ""},
		{"HIGH:!SHA1@STRENGTH", 6, ""},
		{"TLS_AES_256_GCM_SHA384:ECDHE-RSA-AES128-GCM-SHA256", 1, ""},
		{"TLS_AES_128_GCM_SHA256:TLS_AES_128_CCM_SHA256", 0, ""},
		{"TLS_AES_256_GCM_SHA384:AES128-SHA", 0, "none of the ciphers"},
		{"ECDHE-RSA-AES128-GCM-SHA256", 1, ""},
		{"ECDHE-RSA-AES128-GCM-SHA256:DHE-RSA-AES128-GCM-SHA256:DHE-RSA-CHACHA20-POLY1305", 1, ""},
		{"!AESGCM:ALL", 6, ""},
		{"AES128-SHA", 0, "none of the ciphers"},
		{"ECDHE-RSA-AES129-GCM-SHA256", 0, `there is no cipher "ECDHE-RSA-AES129-GCM-SHA256"`},
		{"secure", 0, `there is no cipher "secure"`},
	} {
		got, err := certs.ParseCiphers(tt.list)
		if len(got) != tt.many || (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%q: %d suites, %v, want %d, %q", tt.list, len(got), err, tt.many, tt.want)
		}
	}
	if got, _ := certs.ParseCiphers("ECDHE-RSA-AES128-GCM-SHA256"); len(got) == 1 && got[0] != aes128 {
		t.Errorf("%x", got)
	}
}
