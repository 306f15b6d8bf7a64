package connect

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/streamd/streamd/internal/textfile"
)

const (
	filesTimeout = 250 * time.Millisecond // below the shortest timeout of a heartbeat
	dialTries    = 16                     // more than a balancer usually has servers
)

// renewal adds the TLS files of now to those of the start, because the files can be replaced before
// or after a server is ready for them. Only a failed connection reads them, so that a slow file
// system delays no other. It remembers no refusal: the next server may differ.
type renewal struct {
	files []string // "" stands for none
	// load parses the files. The result also trusts the servers that first trusts.
	load    func(first *tls.Config) (*tls.Config, error)
	timeout time.Duration              // of the wait for one read
	latest  atomic.Pointer[tls.Config] // nil: the files of the start apply

	mu      sync.Mutex
	reading <-chan struct{} // closed when the read in progress is done or late; nil without one
	text    string          // of the files that were parsed last; it belongs to that read
}

// newRenewal must be called before the files are first parsed. It returns nil if one is a pipe,
// because a second read could wait, or get other data.
func newRenewal(load func(first *tls.Config) (*tls.Config, error), files ...string) *renewal {
	for _, file := range files {
		if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
			return nil
		}
	}
	r := &renewal{files: files, load: load, timeout: filesTimeout}
	r.text = r.read()
	return r
}

// current returns the result of the last reload. It is nil while the files of the start apply.
func (r *renewal) current() *tls.Config {
	if r == nil {
		return nil
	}
	return r.latest.Load()
}

// choices returns what one connection tries in turn, as long as TLS fails. The files of the start
// come first, and a server of a new authority sees only the new pair. The first files get a second
// try by chance, because a fixed number could fall into step with a balancer whose servers differ.
func choices(first, now *tls.Config) []*tls.Config {
	switch {
	case now == nil:
		return []*tls.Config{first}
	case !renewsPair(now, first):
		return []*tls.Config{now}
	case rand.IntN(2) == 0:
		return []*tls.Config{first, first, now}
	}
	return []*tls.Config{first, now}
}

// reload reads the files, or joins the read in progress. It does not wait for one that is late.
func (r *renewal) reload(first *tls.Config) {
	r.mu.Lock()
	if r.reading == nil {
		ctx, done := context.WithTimeout(context.Background(), r.timeout)
		r.reading = ctx.Done()
		go func() {
			defer done()
			r.update(first)
			r.mu.Lock()
			defer r.mu.Unlock()
			r.reading = nil
		}()
	}
	reading := r.reading
	r.mu.Unlock()
	<-reading
}

// update sets latest. A certificate with another name begins no renewal, because it could log in a
// user who lacks permissions. It can end one, which would otherwise be stuck halfway.
func (r *renewal) update(first *tls.Config) {
	text := r.read()
	if text == r.text {
		return
	}
	now, err := r.load(first)
	if err != nil { // as while only one file of a pair is replaced
		return
	}
	if r.current() != nil || leaf(now).Subject.CommonName == leaf(first).Subject.CommonName {
		r.latest.Store(now)
	}
	r.text = text
}

func (r *renewal) read() (text string) {
	for _, file := range r.files {
		part, _ := textfile.Read(file, maxPEMBytes) // load fails too
		text += part
	}
	return text
}

// mayPass reports whether err is an alert during a renewal, when the servers behind one address can
// differ.
func (r *renewal) mayPass(err error) bool {
	return r.current() != nil && isAlert(err)
}

// leaf returns the certificate that config shows. It is empty if there is none.
func leaf(config *tls.Config) *x509.Certificate {
	if len(config.Certificates) == 0 || config.Certificates[0].Leaf == nil {
		return new(x509.Certificate)
	}
	return config.Certificates[0].Leaf
}

func renewsPair(now, first *tls.Config) bool {
	return leaf(first).Raw != nil &&
		!slices.EqualFunc(now.Certificates[0].Certificate, first.Certificates[0].Certificate, bytes.Equal)
}

// isRefusal reports whether either side has refused the other's certificate, so other files may
// help. They cannot if config uses the system's authorities, which a process reads once.
func isRefusal(err error, config *tls.Config) bool {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return untrusted && config.RootCAs != nil || errors.Is(err, errOtherCertificate) || isAlert(err)
}

func isAlert(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error"
}

// hungUp reports whether the server ended c after the handshake, which is how some proxies refuse a
// pair. One that limits the rate of connections hangs up earlier, and must get no more tries.
func (c *Conn) hungUp() bool {
	hangUps := []error{errHungUp, io.EOF, syscall.ECONNRESET, syscall.EPIPE}
	return c.raw != nil && slices.ContainsFunc(hangUps, func(e error) bool { return errors.Is(c.failed, e) })
}
