package settings

import (
	"strings"
	"testing"
)

func TestTLSSettings(t *testing.T) {
	const files = "tls-port 6380\ntls-cert-file a.crt\ntls-key-file a.key\n"
	const trusting = files + "tls-ca-cert-file ca.crt\n"
	const node = "cluster-enabled yes\ncluster-tls-cert-file a\ncluster-tls-key-file b\ncluster-tls-ca-file c\n"
	for _, tt := range []struct{ text, want string }{
		{trusting, ""},
		{trusting + "port 0", ""},
		{trusting + "port 6380", "port and tls-port are both 6380"},
		{"tls-port 6380\ntls-cert-file a.crt", "tls-port 6380: set tls-key-file"},
		{files, "clients have to show a certificate"},
		{files + "tls-auth-clients no", ""},
		{files + "tls-auth-clients optional", "clients have to show a certificate"},
		{files + "tls-auth-clients optional\ntls-ca-cert-dir /etc/ssl/certs", ""},
		{trusting + `tls-protocols "TLSv1.1 TLSv1.2"`, "tls-protocols: tlsv1.1 is not safe any more"},
		{trusting + "tls-ciphers HIGH:!aNULL", ""},
		{trusting + "tls-ciphers RC4-SHA", "none of the ciphers"},
		{trusting + "tls-ciphersuites TLS_AES_256_GCM_SHA384", "tls-ciphersuites: TLS 1.3 is offered with"},
		{trusting + "tls-ciphersuites TLS_AES_256_GCM_SHA384\ntls-protocols TLSv1.2", ""},
		{"tls-protocols TLSv1.1\ntls-ciphers nonsense", ""}, // ignored, because TLS is off
		{node + trusting + "port 0\ntls-cluster yes", ""},
		{node + trusting + "cluster-port 6380", "cluster-port and tls-port are the same"},
		{node + files + "tls-auth-clients no\nport 0", "nodes connect to each other with TLS"},
	} {
		_, _, err := read(tt.text)
		if err == nil && tt.want != "" || err != nil && (tt.want == "" || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%q: got %v, want %q", tt.text, err, tt.want)
		}
	}
}

func TestAnnouncedPorts(t *testing.T) {
	const tls = "tls-cert-file a.crt\ntls-key-file a.key\ntls-auth-clients no\n"
	for _, tt := range []struct {
		text            string
		plain, tls, bus int
	}{
		{"port 1", 1, 0, 10001},
		{tls + "port 1\ntls-port 2", 1, 2, 10001},
		{tls + "port 0\ntls-port 2", 0, 2, 10002},
		{tls + "port 1\ntls-port 2\ncluster-announce-port 3", 3, 2, 10001},
		{tls + "port 1\ntls-port 2\ncluster-announce-tls-port 3", 1, 3, 10001},
		{tls + "port 0\ntls-port 2\ncluster-announce-port 3", 0, 3, 10002},
	} {
		s, _, err := read(tt.text)
		if err != nil {
			t.Fatal(err)
		}
		if plain, secure, bus := s.AnnouncePort(), s.AnnounceTLSPort(), s.ClusterPort(); plain != tt.plain ||
			secure != tt.tls || bus != tt.bus {
			t.Errorf("%q: %d, %d and %d, want %d, %d and %d", tt.text, plain, secure, bus, tt.plain, tt.tls, tt.bus)
		}
	}
}
