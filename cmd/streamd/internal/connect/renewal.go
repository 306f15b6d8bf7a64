package connect

import (
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"sync"

	"github.com/streamd/streamd/internal/textfile"
)

// stuckAfter is a number of refusals in a row that a balancer with some good servers rarely gives.
const stuckAfter = 12

// renewal lets a tool that is stuck with its TLS files try those that are on disk now. Until then
// it changes nothing, because files can be replaced before a server is ready for them. It never
// adds a connection, and none waits for the files. A nil renewal keeps the files of the start.
type renewal struct {
	files []string // "" stands for none
	load  func() (*tls.Config, error)

	mu       sync.Mutex
	working  *tls.Config // of the last connection that was made; nil before one
	latest   *tls.Config // of the changed files; nil without any
	refusals int         // since the last connection that was made
	failed   bool        // the last connection, for any reason
	reading  bool
	text     string // of the files that were parsed last; it belongs to the read in progress
}

// newRenewal must be called before the files are first parsed. It returns nil if one is a pipe,
// because a second read could wait, or get other data.
func newRenewal(load func() (*tls.Config, error), files ...string) *renewal {
	for _, file := range files {
		if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
			return nil
		}
	}
	r := &renewal{files: files, load: load}
	r.text = r.read()
	return r
}

// current returns the configuration that worked last.
func (r *renewal) current(first *tls.Config) *tls.Config {
	if r == nil {
		return first
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.working == nil {
		return first
	}
	return r.working
}

// choose returns the configuration for the next connection, and whether it is on trial. A tool that
// has left its first files tries them again after any failure, because a rollback can look like an
// outage. It draws, because a fixed order could fall into step with a balancer.
func (r *renewal) choose(first *tls.Config) (config *tls.Config, onTrial bool) {
	current := r.current(first)
	if r == nil {
		return current, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	configs := []*tls.Config{current}
	if r.failed && current != first {
		configs = append(configs, first)
	}
	if r.refusals >= stuckAfter && r.latest != nil && r.latest != current {
		configs = append(configs, r.latest)
	}
	return configs[rand.IntN(len(configs))], len(configs) > 1
}

// record takes the result of a connection with config. An outage leaves the refusals as they are.
func (r *renewal) record(first, config *tls.Config, err error) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed = err != nil
	switch {
	case err == nil:
		r.working = config
		r.refusals = 0
	case isRefusal(err):
		r.refusals++
		if r.refusals >= stuckAfter && !r.reading {
			r.reading = true
			go r.reload(first)
		}
	}
}

// reload sets latest. It leaves out files that do not parse, as while half of a pair is replaced,
// and a certificate with another name, which could log in a user who lacks permissions.
func (r *renewal) reload(first *tls.Config) {
	var now *tls.Config
	if text := r.read(); text != r.text {
		if config, err := r.load(); err == nil && commonName(config) == commonName(first) {
			now = config
			r.text = text
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reading = false
	if now != nil {
		r.latest = now
	}
}

func (r *renewal) read() (text string) {
	for _, file := range r.files {
		part, _ := textfile.Read(file, maxPEMBytes) // load fails too
		text += part
	}
	return text
}

// commonName returns the name of the certificate that config shows, if there is one.
func commonName(config *tls.Config) string {
	if len(config.Certificates) == 0 || config.Certificates[0].Leaf == nil {
		return ""
	}
	return config.Certificates[0].Leaf.Subject.CommonName
}

// isRefusal reports whether either side has refused the other's certificate.
func isRefusal(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		return true
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return untrusted || errors.Is(err, errOtherCertificate)
}
