package connect

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/internal/textfile"
)

// Login holds the TLS and authentication flags of a tool. They have the names of redis-cli's.
type Login struct {
	FlagPrefix             string // if a tool has two servers
	Probe                  bool   // the tool is a health check, which asks the server of its own container
	User, Password         string
	TLS, Insecure          bool
	CACert, Cert, Key, SNI string
}

// Variable returns the name of the environment variable with the password.
func (l Login) Variable() string {
	if l.FlagPrefix != "" {
		return "STREAMD_REQUIREPASS"
	}
	return "REDISCLI_AUTH"
}

// Endpoint combines the flags with an address. The flags override a login in the address. Without
// an address, Endpoint finds the server that the environment and a configuration file describe, or
// else the one in STREAMD_URL. The file may be "".
func (l Login) Endpoint(addr, file string) (e Endpoint, err error) {
	var lastPassword string
	if url := os.Getenv(URLVariable); url != "" && addr == "" && file == "" && !settingsNameServer(l.Probe) {
		if e.Address, err = ParseAddress(url); err != nil {
			return e, cli.Usagef("%s: %v", URLVariable, err)
		}
		addr = url
		lastPassword = os.Getenv("STREAMD_REQUIREPASS")
	} else if addr != "" {
		if e.Address, err = ParseAddress(addr); err != nil {
			return e, cli.Usage(err)
		}
	}
	e.Login, e.Login.TLS = l, l.TLS || e.TLS
	e.User, e.Password = cmp.Or(l.User, e.User), cmp.Or(l.Password, e.Password, os.Getenv(l.Variable()), lastPassword)
	if e.User != "" && e.Password == "" {
		return e, cli.Usagef("--%suser needs --%[1]spassword, or %s", l.FlagPrefix, l.Variable())
	}
	if e.TLSConfig, err = e.Login.tlsConfig(); err == nil && addr == "" {
		err = e.findLocal(file)
	}
	if err != nil {
		return e, cli.Usage(err)
	}
	return e, nil
}

// tlsConfig returns nil if no flag asks for TLS.
func (l Login) tlsConfig() (*tls.Config, error) {
	if !l.TLS {
		if l.CACert != "" || l.Cert != "" || l.Key != "" || l.SNI != "" || l.Insecure {
			return nil, fmt.Errorf("--%scacert, --%[1]scert, --%[1]skey, "+
				"--%[1]ssni and --%[1]sinsecure need --%[1]stls", l.FlagPrefix)
		}
		return nil, nil
	}
	authority, cert, key, err := l.ReadPEM()
	if err != nil {
		return nil, err
	}
	c := &tls.Config{ServerName: l.SNI, InsecureSkipVerify: l.Insecure}
	if l.CACert != "" {
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(authority) {
			return nil, fmt.Errorf("%s contains no PEM certificate", l.CACert)
		}
	}
	if l.Cert == "" && l.Key == "" {
		return c, nil
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("--cert and --key: %w", err)
	}
	// Send the certificate regardless of which authorities the server accepts. Otherwise the server
	// would only report a missing certificate.
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	return c, nil
}

// ReadPEM returns the contents of the files that are given.
func (l Login) ReadPEM() (authority, cert, key []byte, err error) {
	const maxBytes = 4 << 20
	read := func(file string) (text []byte) {
		if file != "" && err == nil {
			text, err = textfile.ReadPEM(file, maxBytes)
		}
		return text
	}
	authority, cert, key = read(l.CACert), read(l.Cert), read(l.Key)
	return authority, cert, key, err
}
