package settings

import (
	"fmt"
	"sync/atomic"

	"github.com/streamd/streamd/server/certs"
)

// tlsRows are the settings for encrypted connections of clients.
func tlsRows() []Row {
	rows := []Row{
		{
			Name:    "tls-port",
			Kind:    Int,
			Default: "0",
			Max:     65535,
			When:    NextStart,
			Doc:     "TCP port for clients with TLS, beside `port`; 0 none. `port 0` leaves only this one.",
			word:    func(s *Settings) *atomic.Int64 { return &s.tlsPort },
		},
		{
			Name: "tls-cert-file",
			Kind: String,
			Doc: "Server certificate for clients, PEM, followed by its intermediate certificates. " +
				"Certificate, key and CA files are reloaded when they change.",
		},
		{Name: "tls-key-file", Kind: String, Doc: "Private key of `tls-cert-file`, PEM."},
		{Name: "tls-key-file-pass", Kind: String, Doc: "Password of `tls-key-file`, if it is encrypted."},
		{Name: "tls-ca-cert-file", Kind: String, Doc: "CA certificates to verify clients and other nodes with, PEM."},
		{Name: "tls-ca-cert-dir", Kind: String, Doc: "Directory of CA certificates, instead of or in addition to `tls-ca-cert-file`."},
		{
			Name:    "tls-auth-clients",
			Kind:    Choice,
			Default: "yes",
			Values:  []string{"no", "yes", "optional"},
			Doc:     "Whether clients must show a certificate: `optional` checks those that are shown.",
		},
		{
			Name:    "tls-auth-clients-user",
			Kind:    Choice,
			Default: "off",
			Values:  []string{"off", "CN"},
			Doc:     "`CN` logs a client in as the user named by its certificate's common name, if that user exists.",
			word:    func(s *Settings) *atomic.Int64 { return &s.tlsUser },
		},
		{Name: "tls-protocols", Kind: String, Doc: "TLS versions to accept: `TLSv1.2`, `TLSv1.3` or both; empty: both."},
		{
			Name: "tls-ciphers",
			Kind: String,
			Doc: "Ciphers for TLS 1.2, as OpenSSL lists them; empty: all that are safe. " +
				"Other ciphers are ignored. A list of only TLS 1.3 ciphers leaves none for TLS 1.2.",
		},
		{
			Name: "tls-ciphersuites",
			Kind: String,
			Doc: "Cipher suites for TLS 1.3. They cannot be chosen: " +
				"a list has to name all three, or TLS 1.3 has to be left out of `tls-protocols`.",
		},
		{
			Name:    "tls-session-caching",
			Kind:    Bool,
			Default: "yes",
			Doc:     "Let clients resume their TLS session when they reconnect, which is cheaper.",
		},
		{
			Name: "tls-client-cert-file",
			Kind: String,
			Doc:  "Certificate to show to other nodes for `cluster-forward` and `standalone-port`; empty: `tls-cert-file`.",
		},
		{Name: "tls-client-key-file", Kind: String, Doc: "Private key of `tls-client-cert-file`."},
		{Name: "tls-client-key-file-pass", Kind: String, Doc: "Password of `tls-client-key-file`, if it is encrypted."},
		{
			Name:    "tls-cluster",
			Kind:    Bool,
			Default: "no",
			When:    NextStart,
			Doc: "Require TLS between the nodes of a cluster. With `cluster-tls-cert-file` they always use it; " +
				"`yes` refuses to start without that file, and makes `cluster-forward` use the TLS ports.",
			word: func(s *Settings) *atomic.Int64 { return &s.tlsCluster },
		},
	}
	return append(rows,
		// These settings of Redis have no effect: the server's cipher preference always applies,
		// TLS sessions are stored by the clients, and no key exchange needs DH parameters.
		either("tls-prefer-server-ciphers", "", "no"),
		number("tls-session-cache-size", "", "20480", 0, maxInt),
		number("tls-session-cache-timeout", "", "300", 0, maxInt),
		text("tls-dh-params-file", "", "", Always),
	)
}

// TLS returns the options of TLS connections.
func (s *Settings) TLS() certs.Options {
	clients := certs.AuthRequired
	switch s.text("tls-auth-clients") {
	case "no":
		clients = certs.AuthNone
	case "optional":
		clients = certs.AuthOptional
	}
	return certs.Options{
		Cert:              s.text("tls-cert-file"),
		Key:               s.text("tls-key-file"),
		KeyPassword:       s.text("tls-key-file-pass"),
		ClientCert:        s.text("tls-client-cert-file"),
		ClientKey:         s.text("tls-client-key-file"),
		ClientKeyPassword: s.text("tls-client-key-file-pass"),
		Authority:         s.text("tls-ca-cert-file"),
		AuthorityDir:      s.text("tls-ca-cert-dir"),
		Clients:           clients,
		Protocols:         s.text("tls-protocols"),
		Ciphers:           s.text("tls-ciphers"),
		Suites:            s.text("tls-ciphersuites"),
		Tickets:           s.text("tls-session-caching") == "yes",
		Connects:          s.ClusterEnabled() && (s.Port() == 0 || s.TLSCluster()),
	}
}

// checkTLS returns an error if the settings for TLS contradict each other, unless TLS is off.
func (s *Settings) checkTLS() error {
	port := s.TLSPort()
	if port == 0 {
		return nil
	}
	if port == s.Port() {
		return fmt.Errorf("port and tls-port are both %d: for clients with TLS only, set port 0", port)
	}
	options := s.TLS()
	if err := options.Check(); err != nil {
		return fmt.Errorf("tls-port %d: %w", port, err)
	}
	return nil
}

// The accessors below may be called without the node's lock.

// TLSPort returns the TCP port for clients with TLS, 0 for none.
func (s *Settings) TLSPort() int { return int(s.tlsPort.Load()) }

// AnnounceTLSPort returns the port that clients with TLS are told to use, 0 for none.
func (s *Settings) AnnounceTLSPort() int {
	if n := s.announceTLSPort.Load(); n != 0 {
		return int(n)
	}
	if n := s.announcePort.Load(); n != 0 && s.Port() == 0 {
		return int(n) // with port 0, announce-port means the TLS port
	}
	return s.TLSPort()
}

// TLSCluster reports whether nodes encrypt the connections between them.
func (s *Settings) TLSCluster() bool { return s.tlsCluster.Load() != 0 }

// CertificateUsers reports whether a client's certificate logs it in, as the user given by the
// certificate's common name.
func (s *Settings) CertificateUsers() bool { return s.tlsUser.Load() != 0 }
