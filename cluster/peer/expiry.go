package peer

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"slices"
	"time"
)

const (
	// ExpiryWarning is how long before a certificate expires the warnings begin.
	ExpiryWarning = 21 * 24 * time.Hour
	warnEvery     = 24 * time.Hour
)

// Expiry returns when this node's certificate or its authority expires. It reads no files, so it
// notices new ones within a minute.
func (t *TLS) Expiry() time.Time { return time.Unix(t.expiry.Load(), 0) }

// chainExpiry returns until when a certificate has a valid chain to an authority. Authorities that
// have not signed it do not count.
func chainExpiry(pair tls.Certificate, authority *x509.CertPool) (last time.Time) {
	o := x509.VerifyOptions{
		Roots: authority, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	}
	for _, der := range pair.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			o.Intermediates.AddCert(c)
		}
	}
	chains, err := pair.Leaf.Verify(o)
	if err != nil { // a part of the chain may have expired already
		o.CurrentTime = pair.Leaf.NotBefore
		if chains, err = pair.Leaf.Verify(o); err != nil {
			return pair.Leaf.NotAfter
		}
	}
	for _, chain := range chains {
		first := slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
		if first.NotAfter.After(last) {
			last = first.NotAfter
		}
	}
	return last
}

// warnOfExpiry logs a certificate that expires soon, and reports whether it has.
func (t *TLS) warnOfExpiry(logger *slog.Logger) bool {
	switch at := t.Expiry().UTC(); {
	case time.Until(at) > ExpiryWarning:
		return false
	case time.Until(at) > 0:
		logger.Warn("cluster-tls-cert-file or its authority expires soon", "expires", at)
	default:
		logger.Error("cluster-tls-cert-file or its authority has expired: other nodes refuse new connections",
			"expired", at)
	}
	return true
}
