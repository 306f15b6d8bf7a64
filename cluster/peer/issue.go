package peer

import (
	"crypto/x509"
	"errors"
	"net"
	"strings"
	"time"
)

// This file issues certificates for the client port. They do not name a node, see certificateName.

// SaveServer issues a certificate for a server that clients reach by the names and addresses in
// hosts. It writes <name>.crt and <name>.key to a directory, and replaces no file.
func (a *Authority) SaveServer(dir, name string, hosts []string, now time.Time) error {
	if len(hosts) == 0 {
		return errors.New("a server's certificate needs the name or address that clients connect to")
	}
	t, err := certificateTemplate(hosts[0], now)
	if err != nil {
		return err
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, strings.ToLower(host))
		}
	}
	// The server is also a client when it forwards commands to other servers.
	t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	return a.save(dir, name, t)
}

// SaveClient issues a certificate for a client and writes it as SaveServer does. With
// tls-auth-clients-user, name is the user as whom the certificate's holder is logged in.
func (a *Authority) SaveClient(dir, name string, now time.Time) error {
	t, err := certificateTemplate(name, now)
	if err != nil {
		return err
	}
	t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	return a.save(dir, name, t)
}

func (a *Authority) save(dir, name string, t *x509.Certificate) error {
	cert, key, err := a.sign(t)
	if err != nil {
		return err
	}
	return a.writePair(dir, name+nodeCertSuffix, cert, name+nodeKeySuffix, key)
}
