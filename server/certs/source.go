package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
)

// Source holds the TLS settings that apply only to a Redis that this server replicates. They never
// decide which clients this server trusts.
type Source struct {
	Authority, Cert, Key string // each is PEM text, or the name of a file with it; "": as in Options
	Name                 string // name that the source's certificate must have; "": its host
	Insecure             bool   // accept any certificate, unless an authority is set
}

// ToSource returns the configuration for a connection to a Redis that this server replicates. This
// server presents its certificate if it has one. ToSource also works if this server offers no TLS
// to its own clients. Without any authority it trusts those of the system.
func ToSource(o Options, s Source) (*tls.Config, error) {
	minVersion, maxVersion, ciphers, err := o.protocolsAndCiphers()
	if err != nil {
		return nil, err
	}
	c := &tls.Config{
		MinVersion:                  minVersion,
		MaxVersion:                  maxVersion,
		CipherSuites:                ciphers,
		ServerName:                  s.Name,
		DynamicRecordSizingDisabled: true,
	}
	if c.Certificates, err = s.shown(o); err != nil {
		return nil, err
	}
	if s.Authority != "" {
		text, err := textOrFile("import-cacert", s.Authority)
		if err != nil {
			return nil, err
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(text) {
			return nil, errors.New("import-cacert: there is no certificate in it")
		}
		return c, nil
	}
	pool, err := authorities(o)
	if err != nil {
		return nil, err
	}
	c.InsecureSkipVerify = s.Insecure
	if pool != nil {
		// As in Redis, the certificate need not name the address.
		c.RootCAs, c.InsecureSkipVerify = pool, true
		c.VerifyConnection = func(state tls.ConnectionState) error { return verify(state, pool) }
	}
	return c, nil
}

// shown returns the certificate that this server presents to the source, if it has one.
func (s *Source) shown(o Options) ([]tls.Certificate, error) {
	if s.Cert != "" {
		cert, errCert := textOrFile("import-cert", s.Cert)
		key, errKey := textOrFile("import-key", s.Key)
		if err := errors.Join(errCert, errKey); err != nil {
			return nil, err
		}
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			return nil, fmt.Errorf("import-cert and import-key: %w", err)
		}
		return []tls.Certificate{pair}, nil
	}
	certFile, keyFile, password := o.ClientCert, o.ClientKey, o.ClientKeyPassword
	if certFile == "" {
		certFile, keyFile, password = o.Cert, o.Key, o.KeyPassword
	}
	if certFile == "" {
		return nil, nil
	}
	pair, err := new(content).pair("the certificate", certFile, "its key", keyFile, password)
	return []tls.Certificate{pair}, err
}

// textOrFile returns the PEM text that a setting contains or names. The error does not quote the
// value, which may be a damaged key.
func textOrFile(setting, value string) ([]byte, error) {
	if strings.Contains(value, "-----BEGIN ") {
		return []byte(value), nil
	}
	text, err := readFile(value)
	if err != nil {
		return nil, fmt.Errorf("%s is neither PEM text nor the name of a PEM file that can be read", setting)
	}
	return text, nil
}
