package connect

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	filesTimeout = time.Second // the longest wait for TLS files, whose file system may hang
	dialTries    = 16          // more than a balancer usually has servers
)

// renewal adds the TLS files of now to those of the start, because the files can be replaced before
// or after a server is ready for them. It remembers no refusal: the next server may differ.
type renewal struct {
	files []string // "" stands for none
	// load parses the files. The result also trusts the servers that first trusts.
	load   func(first *tls.Config) (*tls.Config, error)
	latest atomic.Pointer[tls.Config] // nil: the files have not changed

	reading chan struct{} // a lock that guards text
	text    []byte        // of the files that were parsed last
}

// newRenewal must be called before the files are first parsed. It returns nil if one is a pipe,
// because a second read could wait, or get other data.
func newRenewal(load func(first *tls.Config) (*tls.Config, error), files ...string) *renewal {
	for _, file := range files {
		if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
			return nil
		}
	}
	r := &renewal{files: files, load: load, reading: make(chan struct{}, 1)}
	r.text = r.read()
	return r
}

// configs returns what one connection tries in turn, as long as it is refused. The pair of the start
// comes first. It gets a second try by chance, because a fixed number of tries could fall into step
// with a balancer whose servers admit different pairs.
func (r *renewal) configs(first *tls.Config) []*tls.Config {
	if r == nil {
		return []*tls.Config{first}
	}
	r.reload(first)
	now := cmp.Or(r.latest.Load(), first)
	kept := now.Clone()
	kept.Certificates = first.Certificates
	kept.GetClientCertificate = first.GetClientCertificate
	switch {
	case !renewsPair(now, first):
		return []*tls.Config{kept}
	case rand.IntN(2) == 0:
		return []*tls.Config{kept, kept, now}
	}
	return []*tls.Config{kept, now}
}

func (r *renewal) reload(first *tls.Config) {
	timeout := time.After(filesTimeout)
	select {
	case r.reading <- struct{}{}:
	case <-timeout:
		return
	}
	done := make(chan struct{})
	go func() {
		if text := r.read(); !bytes.Equal(text, r.text) {
			if now, err := r.load(first); err == nil { // it fails while only one file of a pair is replaced
				r.latest.Store(now)
				r.text = text
			}
		}
		<-r.reading
		close(done)
	}()
	select {
	case <-done:
	case <-timeout:
	}
}

func (r *renewal) read() (text []byte) {
	for _, file := range r.files {
		part, _ := os.ReadFile(file) // load fails too
		text = append(text, part...)
	}
	return text
}

// mayPass reports whether err is a refusal during a renewal, when the servers behind one address can
// differ. It does not count a change of the name, which needs a restart.
func (r *renewal) mayPass(err error, first *tls.Config) bool {
	if r == nil {
		return false
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	now := r.latest.Load()
	return now != nil && sameName(now, first) && (untrusted || isAlert(err) || isHangUp(err))
}

// leaf returns the certificate that config shows. It is empty if there is none.
func leaf(config *tls.Config) *x509.Certificate {
	if len(config.Certificates) == 0 || config.Certificates[0].Leaf == nil {
		return new(x509.Certificate)
	}
	return config.Certificates[0].Leaf
}

func sameName(a, b *tls.Config) bool { return leaf(a).Subject.CommonName == leaf(b).Subject.CommonName }

// renewsPair reports whether now has another certificate with the same name. Another name could log
// in a user who lacks permissions, and that ends a worker.
func renewsPair(now, first *tls.Config) bool {
	return leaf(first).Raw != nil && sameName(now, first) &&
		!slices.EqualFunc(now.Certificates[0].Certificate, first.Certificates[0].Certificate, bytes.Equal)
}

func isAlert(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error"
}

func isHangUp(err error) bool {
	hangUps := []error{errHungUp, io.EOF, syscall.ECONNRESET, syscall.EPIPE}
	return slices.ContainsFunc(hangUps, func(e error) bool { return errors.Is(err, e) })
}

// refusesPair reports whether err is a refusal of config's pair. Some proxies refuse by hanging up.
// That looks like an outage, so it counts only for an expired pair.
func refusesPair(err error, config *tls.Config) bool {
	return isAlert(err) || isHangUp(err) && time.Now().After(leaf(config).NotAfter)
}
