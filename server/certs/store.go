package certs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

// Auth says whether clients must present a certificate. The constants are in the same order as the
// values of tls-auth-clients.
type Auth int

// Clients are not asked for a certificate, must show one, or may show one.
const (
	AuthNone Auth = iota
	AuthRequired
	AuthOptional
)

// Options has the names of PEM files, and the requirements for connections.
type Options struct {
	Cert, Key, KeyPassword                   string // certificate of this server
	ClientCert, ClientKey, ClientKeyPassword string // certificate shown to other servers; "": Cert
	Authority, AuthorityDir                  string // trusted authorities: file, directory, or both
	Clients                                  Auth
	Protocols, Ciphers, Suites               string // for ParseProtocols, ParseCiphers, CheckSuites
	Tickets                                  bool   // clients may resume a session
	Connects                                 bool   // this server connects to others, so it needs an authority
}

// Check returns an error if the options are wrong or incomplete. It does not read the files.
func (o *Options) Check() error {
	switch trusts := o.Authority != "" || o.AuthorityDir != ""; {
	case o.Cert == "":
		return errors.New("set tls-cert-file, the certificate that clients are shown, and tls-key-file")
	case o.Key == "":
		return errors.New("set tls-key-file, the key of tls-cert-file")
	case (o.ClientCert == "") != (o.ClientKey == ""):
		return errors.New("tls-client-cert-file and tls-client-key-file are of use together only")
	case !trusts && o.Clients != AuthNone:
		return errors.New("clients have to show a certificate, and there is no authority to check it with: " +
			"set tls-ca-cert-file, or tls-auth-clients no")
	case !trusts && o.Connects:
		return errors.New("nodes connect to each other with TLS, " +
			"and there is no authority to check certificates with: set tls-ca-cert-file")
	}
	_, _, _, err := o.protocolsAndCiphers()
	return err
}

// protocolsAndCiphers returns the range of TLS versions, and the cipher suites of TLS 1.2.
func (o *Options) protocolsAndCiphers() (minVersion, maxVersion uint16, ciphers []uint16, err error) {
	if minVersion, maxVersion, err = ParseProtocols(o.Protocols); err != nil {
		return 0, 0, nil, fmt.Errorf("tls-protocols: %w", err)
	}
	if ciphers, err = ParseCiphers(o.Ciphers); err != nil {
		return 0, 0, nil, fmt.Errorf("tls-ciphers: %w", err)
	}
	if maxVersion == tls.VersionTLS13 {
		if err := CheckSuites(o.Suites); err != nil {
			return 0, 0, nil, fmt.Errorf("tls-ciphersuites: %w", err)
		}
	}
	return minVersion, maxVersion, ciphers, nil
}

// Store holds the contents of the files in its Options. Its methods are safe from any goroutine.
type Store struct {
	logger *slog.Logger
	expiry atomic.Int64 // content.expires in Unix seconds

	mu       sync.Mutex // guards the fields below
	options  Options
	content  *content
	lookedAt time.Time
	warnedAt time.Time
	broken   string // the last reported problem with the files
}

// content holds the configurations built from one version of the files. It is immutable.
type content struct {
	server, client *tls.Config
	stamp          []fileStamp
	expires        time.Time // when the first certificate of this server expires
	expiring       string    // file of the certificate that expires first
}

// Open reads the files in the options.
func Open(options Options, logger *slog.Logger) (*Store, error) {
	s := &Store{logger: logger}
	return s, s.Use(options)
}

// Use replaces the options. If the new ones cannot be used, it returns an error and keeps the old
// ones.
func (s *Store) Use(options Options) error {
	c, err := read(options)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.options, s.content, s.broken, s.warnedAt = options, c, "", time.Time{}
	s.expiry.Store(c.expires.Unix())
	return nil
}

// Expiry returns when the first certificate of this server expires. It does not wait for the files.
func (s *Store) Expiry() time.Time { return time.Unix(s.expiry.Load(), 0) }

// Server returns the configuration for the next client.
func (s *Store) Server() *tls.Config { return s.now().server }

// Client returns the configuration for a connection to another server.
func (s *Store) Client() *tls.Config { return s.now().client }

// now returns the current content of the files. If the files are unusable, it returns the last
// usable content, because somebody may be in the middle of replacing them.
func (s *Store) now() *content {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := time.Now(); now.Sub(s.lookedAt) > minCheckInterval {
		s.lookedAt = now
		_ = s.reloadIfChanged() // Watch logs the error if it persists
	}
	return s.content
}

// reloadIfChanged reads the files again if they have changed. The caller holds mu.
func (s *Store) reloadIfChanged() error {
	stamp, err := stamps(s.options)
	if err != nil {
		return err
	}
	if equal(stamp, s.content.stamp) {
		return nil
	}
	c, err := read(s.options)
	if err != nil {
		return err
	}
	s.content = c
	s.expiry.Store(c.expires.Unix())
	s.logger.Info("reloaded the TLS certificates for clients", "expires", c.expires.UTC().Format(time.DateOnly))
	return nil
}

const (
	// minCheckInterval is the minimum time between two checks of the files, because a directory of
	// authorities can have hundreds of files.
	minCheckInterval = 200 * time.Millisecond
	checkEvery       = time.Minute
	warnEvery        = 24 * time.Hour
	// expiryWarning is how long before a certificate expires the warnings begin.
	expiryWarning = 21 * 24 * time.Hour
)

// Watch logs files that cannot be used any more, and certificates that expire soon, until ctx ends.
// Otherwise nobody would notice before clients fail.
func (s *Store) Watch(ctx context.Context) {
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for {
		s.complain(time.Now())
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

func (s *Store) complain(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.reloadIfChanged()
	switch {
	case err == nil:
		s.broken = ""
	case err.Error() != s.broken:
		s.broken = err.Error()
		s.logger.Error("cannot reload the TLS certificates for clients; the previous ones stay in use", "err", err)
	}
	left := s.content.expires.Sub(now)
	if left > expiryWarning || now.Sub(s.warnedAt) < warnEvery {
		return
	}
	s.warnedAt = now
	expires := s.content.expires.UTC().Format(time.RFC3339)
	if left <= 0 {
		s.logger.Error("a certificate has expired: clients refuse to connect", "file", s.content.expiring, "expired", expires)
		return
	}
	s.logger.Warn("a certificate expires soon", "file", s.content.expiring, "expires", expires)
}

// read makes the content from all files.
func read(o Options) (*content, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	c := &content{}
	var err error
	if c.stamp, err = stamps(o); err != nil { // stamp first, so that no change is missed
		return nil, err
	}
	minVersion, maxVersion, ciphers, err := o.protocolsAndCiphers()
	if err != nil {
		return nil, err
	}
	pair, err := c.pair("tls-cert-file", o.Cert, "tls-key-file", o.Key, o.KeyPassword)
	if err != nil {
		return nil, err
	}
	own := pair
	if o.ClientCert != "" || o.ClientKey != "" {
		if own, err = c.pair("tls-client-cert-file", o.ClientCert, "tls-client-key-file", o.ClientKey, o.ClientKeyPassword); err != nil {
			return nil, err
		}
	}
	pool, err := authorities(o)
	if err != nil {
		return nil, err
	}
	c.server = &tls.Config{
		MinVersion:   minVersion,
		MaxVersion:   maxVersion,
		CipherSuites: ciphers,
		Certificates: []tls.Certificate{pair},
		ClientCAs:    pool,
		ClientAuth: [...]tls.ClientAuthType{
			tls.NoClientCert,
			tls.RequireAndVerifyClientCert,
			tls.VerifyClientCertIfGiven,
		}[o.Clients],
		SessionTicketsDisabled:      !o.Tickets,
		DynamicRecordSizingDisabled: true,
	}
	c.client = &tls.Config{
		MinVersion: minVersion, MaxVersion: maxVersion, CipherSuites: ciphers, Certificates: []tls.Certificate{own}, RootCAs: pool,
		DynamicRecordSizingDisabled: true,
		// Node certificates do not contain the nodes' addresses. Any server certificate signed by a
		// trusted authority is accepted.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			if err := verify(state, pool); err != nil {
				return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
			}
			return nil
		},
	}
	return c, nil
}

// pair reads a certificate and its key. certName and keyName are the names of the settings, for
// errors.
func (c *content) pair(certName, certFile, keyName, keyFile, password string) (tls.Certificate, error) {
	var none tls.Certificate
	cert, err := readFile(certFile)
	if err != nil {
		return none, fmt.Errorf("%s: %w", certName, err)
	}
	key, err := readFile(keyFile)
	if err != nil {
		return none, fmt.Errorf("%s: %w", keyName, err)
	}
	if key, err = openKey(key, password); err != nil {
		return none, fmt.Errorf("%s %s: %w", keyName, keyFile, err)
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return none, fmt.Errorf("%s %s and %s %s: %w", certName, certFile, keyName, keyFile, err)
	}
	if c.expires.IsZero() || pair.Leaf.NotAfter.Before(c.expires) {
		c.expires, c.expiring = pair.Leaf.NotAfter, certFile
	}
	return pair, nil
}

// authorities reads the certificates of the trusted authorities.
func authorities(o Options) (*x509.CertPool, error) {
	if o.Authority == "" && o.AuthorityDir == "" {
		return nil, nil
	}
	pool := x509.NewCertPool()
	if o.Authority != "" {
		text, err := readFile(o.Authority)
		if err != nil {
			return nil, fmt.Errorf("tls-ca-cert-file: %w", err)
		}
		if !pool.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("tls-ca-cert-file %s: there is no certificate in it", o.Authority)
		}
	}
	if o.AuthorityDir == "" {
		return pool, nil
	}
	entries, err := os.ReadDir(o.AuthorityDir)
	if err != nil {
		return nil, fmt.Errorf("tls-ca-cert-dir: %w", err)
	}
	found := false
	for _, e := range entries { // the directory may have other files too
		if text, err := readFile(filepath.Join(o.AuthorityDir, e.Name())); err == nil && pool.AppendCertsFromPEM(text) {
			found = true
		}
	}
	if !found {
		return nil, fmt.Errorf("tls-ca-cert-dir %s: there is no certificate in it", o.AuthorityDir)
	}
	return pool, nil
}

// verify checks the certificate of another server.
func verify(state tls.ConnectionState, roots *x509.CertPool) error {
	between := x509.NewCertPool()
	for _, cert := range state.PeerCertificates[1:] {
		between.AddCert(cert)
	}
	_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{
		Roots: roots, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	})
	return err
}
