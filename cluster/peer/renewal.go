package peer

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
)

// checkRenewal returns an error unless the certificate in renewed can serve wherever the one in the
// file does. A running server adopts it within seconds.
func (a *Authority) checkRenewal(file string, renewed []byte) error {
	der, _ := readPEM(file, "CERTIFICATE")
	old, _ := x509.ParseCertificate(der)
	if old == nil { // it serves nobody
		return nil
	}
	block, _ := pem.Decode(renewed)
	next, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return err
	}
	const advice = "To replace it anyway, delete it and its key, and leave out --renew"
	if old.CheckSignatureFrom(a.cert) != nil {
		return fmt.Errorf("%s is not of the authority in its directory. %s", file, advice)
	}
	had, has := purposesOf(old), purposesOf(next)
	if slices.ContainsFunc(had, func(purpose string) bool { return !slices.Contains(has, purpose) }) {
		return fmt.Errorf("%s is for %s, but would be for %s. %s",
			file, strings.Join(had, " and "), strings.Join(has, " and "), advice)
	}
	return nil
}

// purposesOf describes what a certificate identifies.
func purposesOf(c *x509.Certificate) (list []string) {
	for _, uri := range c.URIs {
		list = append(list, "the node "+uri.String())
	}
	for _, name := range c.DNSNames {
		list = append(list, "--server "+name)
	}
	for _, ip := range c.IPAddresses {
		list = append(list, "--server "+ip.String())
	}
	if list == nil {
		return []string{"--client " + c.Subject.CommonName}
	}
	return list
}
