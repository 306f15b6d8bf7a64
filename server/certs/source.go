package certs

import (
	"crypto/tls"
	"errors"
)

// ToSource returns the configuration for a connection to a Redis that this server replicates. This
// server presents its certificate if it has one. ToSource also works if this server offers no TLS
// to its own clients.
func ToSource(o Options) (*tls.Config, error) {
	least, most, ciphers, err := o.speak()
	if err != nil {
		return nil, err
	}
	pool, err := authorities(o)
	if err != nil {
		return nil, err
	}
	if pool == nil {
		return nil, errors.New("tls-replication: set tls-ca-cert-file, to check the certificate of the source with")
	}
	var shown []tls.Certificate
	certFile, keyFile, password := o.ClientCert, o.ClientKey, o.ClientKeyPassword
	if certFile == "" {
		certFile, keyFile, password = o.Cert, o.Key, o.KeyPassword
	}
	if certFile != "" {
		pair, err := new(content).pair("the certificate", certFile, "its key", keyFile, password)
		if err != nil {
			return nil, err
		}
		shown = []tls.Certificate{pair}
	}
	return &tls.Config{
		MinVersion: least, MaxVersion: most, CipherSuites: ciphers, Certificates: shown, RootCAs: pool, DynamicRecordSizingDisabled: true,
		// As in Redis, the certificate need not name the address.
		InsecureSkipVerify: true,
		VerifyConnection:   func(state tls.ConnectionState) error { return verify(state, pool) },
	}, nil
}
