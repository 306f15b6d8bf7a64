package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/streamd/streamd/internal/textfile"
)

// login holds the TLS and authentication flags with which a tool connects to a server. The flags
// have the same names as in redis-cli.
type login struct {
	prefix                    string // prefix of the flag names, if a tool has two servers
	user, password            string
	tls, insecure             bool
	authority, cert, key, sni string
}

func (l *login) define(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&l.user, l.prefix+"user", "", "user to log in as (default: default)")
	flags.StringVar(&l.password, l.prefix+"password", "", "its password (default $"+l.variable()+")")
	flags.BoolVar(&l.tls, l.prefix+"tls", false, "connect with TLS")
	flags.StringVar(&l.authority, l.prefix+"cacert", "", "certificates of authorities that the server's may be of, a PEM `FILE` (default: those of the system)")
	flags.StringVar(&l.cert, l.prefix+"cert", "", "certificate to show, a PEM `FILE`")
	flags.StringVar(&l.key, l.prefix+"key", "", "its key, a PEM `FILE`")
	flags.StringVar(&l.sni, l.prefix+"sni", "", "`NAME` that the server's certificate must have (default: the host of the address)")
	flags.BoolVar(&l.insecure, l.prefix+"insecure", false, "take any certificate of the server: whoever is in between can read and change everything")
}

// variable returns the name of the environment variable with the password.
func (l *login) variable() string {
	if l.prefix != "" {
		return "STREAMD_REQUIREPASS"
	}
	return "REDISCLI_AUTH"
}

// config reads the files and the environment. It returns nil if no flag asks for TLS.
func (l *login) config() (*tls.Config, error) {
	if l.password == "" {
		l.password = os.Getenv(l.variable())
	}
	if l.user != "" && l.password == "" {
		return nil, usageError{fmt.Errorf("--%suser needs --%[1]spassword, or %s", l.prefix, l.variable())}
	}
	if !l.tls {
		if l.authority != "" || l.cert != "" || l.key != "" || l.sni != "" || l.insecure {
			return nil, usageError{fmt.Errorf("--%scacert, --%[1]scert, --%[1]skey, --%[1]ssni and --%[1]sinsecure go with --%[1]stls", l.prefix)}
		}
		return nil, nil
	}
	c := &tls.Config{ServerName: l.sni, InsecureSkipVerify: l.insecure}
	if l.authority != "" {
		text, err := textfile.ReadPEM(l.authority, maxPEMBytes)
		if err != nil {
			return nil, usageError{err}
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(text) {
			return nil, usageError{fmt.Errorf("%s: there is no certificate in it", l.authority)}
		}
	}
	if l.cert == "" && l.key == "" {
		return c, nil
	}
	pair, err := readPair(l.cert, l.key)
	if err != nil {
		return nil, usageError{fmt.Errorf("--cert and --key: %w", err)}
	}
	// Send the certificate regardless of which authorities the server accepts. Otherwise the server
	// would only report a missing certificate.
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	return c, nil
}

// maxPEMBytes bounds a file of certificates or keys.
const maxPEMBytes = 4 << 20

func readPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := textfile.ReadPEM(certFile, maxPEMBytes)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.ReadPEM(keyFile, maxPEMBytes)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
