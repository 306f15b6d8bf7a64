package http

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/server/certs"
)

// secured starts a rig whose monitoring port uses TLS, with certificates in dir.
func secured(t *testing.T, pairs ...string) (r *rig, address, dir string) {
	t.Helper()
	dir = t.TempDir()
	ca, err := peer.NewAuthority("test", time.Now())
	if err == nil {
		err = ca.Save(dir)
	}
	if err == nil {
		err = ca.SaveServer(dir, "server", []string{"localhost", "127.0.0.1"}, time.Now())
	}
	if err == nil {
		err = ca.SaveClient(dir, "alice", time.Now())
	}
	if err != nil {
		t.Fatal(err)
	}
	file := func(name string) string { return filepath.Join(dir, name) }
	r = newRig(t, append([]string{
		"tls-port", "1", "tls-cert-file", file("server.crt"),
		"tls-key-file", file("server.key"), "tls-ca-cert-file", file("ca.crt"),
	}, pairs...)...)
	store, err := certs.Open(r.st.TLS(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	options := r.http.options
	options.Certs = store
	if r.http, err = Listen([]string{"127.0.0.1:0"}, options); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.http.Close)
	return r, r.http.Addrs()[0], dir
}

// fetch sends a request on a new connection. names are the client's certificates.
func fetch(t *testing.T, url, dir string, names ...string) (status int, body string, err error) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(text)
	for _, name := range names {
		pair, err := tls.LoadX509KeyPair(filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key"))
		if err != nil {
			t.Fatal(err)
		}
		config.Certificates = append(config.Certificates, pair)
	}
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	reply, err := client.Get(url)
	if err != nil {
		return 0, "", err
	}
	defer func() { _ = reply.Body.Close() }()
	all, err := io.ReadAll(reply.Body)
	return reply.StatusCode, string(all), err
}

func TestEncrypted(t *testing.T) {
	for _, tt := range []struct {
		pairs  []string
		scheme string
		path   string
		shows  []string
		code   int
		want   string
	}{
		{nil, "http", "/metrics", nil, 200, "streamd_ready 1"},
		{nil, "https", "/readyz", nil, 200, "ready"},
		{nil, "https", "/metrics", nil, 403, "clients have to show a certificate"},
		{nil, "https", "/metrics", []string{"alice"}, 200, "streamd_ready 1"},
		{[]string{"tls-auth-clients", "no"}, "https", "/metrics", nil, 200, "streamd_ready 1"},
		{[]string{"port", "0"}, "http", "/metrics", nil, 403, "ask with https"},
		{[]string{"port", "0"}, "http", "/readyz", nil, 200, "ready"},
		{
			[]string{"tls-auth-clients-user", "CN", "user", "alice on nopass +info", "requirepass", "secret"},
			"https",
			"/metrics",
			[]string{"alice"},
			200,
			"streamd_ready 1",
		},
		{
			[]string{"tls-auth-clients-user", "CN", "user", "alice on nopass +ping", "requirepass", "secret"},
			"https",
			"/metrics",
			[]string{"alice"},
			403,
			"NOPERM",
		},
	} {
		_, address, dir := secured(t, tt.pairs...)
		code, body, err := fetch(t, tt.scheme+"://"+address+tt.path, dir, tt.shows...)
		if err != nil || code != tt.code || !strings.Contains(body, tt.want) {
			t.Errorf("%q %s %s %q: %d %v, %s", tt.pairs, tt.scheme, tt.path, tt.shows, code, err, body)
		}
	}
}

// TestCrowd: a client that holds more connections than allowed does not keep others out.
func TestCrowd(t *testing.T) {
	_, address, dir := secured(t)
	var held []net.Conn
	for range MostConnections + 20 {
		c, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		held = append(held, c)
	}
	if code, _, err := fetch(t, "http://"+address+"/readyz", dir); err != nil || code != 200 {
		t.Errorf("%d, %v", code, err)
	}
	_ = held[0].SetReadDeadline(time.Now().Add(10 * time.Second))
	if n, err := held[0].Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the connection that waited longest is still there: %d, %v", n, err)
	}
	for _, c := range held {
		_ = c.Close()
	}
}
