package connect

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

// renewal adds the TLS files of now to those of the start, because the files can be replaced before
// or after a server is ready for them. It remembers no refusal: the next server may differ.
type renewal struct {
	files []string // "" stands for none
	// load parses the files. The result also trusts the servers that first trusts.
	load func(first *tls.Config) (*tls.Config, error)

	mu     sync.Mutex // guards the fields below
	latest *tls.Config
	text   []byte // of the files from which latest was made
}

// configs returns what one connection tries in turn, as long as it is refused. The pair of the start
// comes first. It gets a second try by chance, because a fixed number of tries could fall into step
// with a balancer whose servers admit different pairs.
func (r *renewal) configs(first *tls.Config) []*tls.Config {
	if r == nil {
		return []*tls.Config{first}
	}
	now := r.current(first)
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

func (r *renewal) current(first *tls.Config) *tls.Config {
	r.mu.Lock()
	defer r.mu.Unlock()
	var text []byte
	for _, file := range r.files {
		part, _ := os.ReadFile(file) // load fails too
		text = append(text, part...)
	}
	if !bytes.Equal(text, r.text) {
		if now, err := r.load(first); err == nil { // it fails while only one file of a pair is replaced
			r.latest = now
			r.text = text
		}
	}
	return cmp.Or(r.latest, first)
}

// renewsPair reports whether now has another certificate with the same name. Another name could log
// in a user who lacks permissions, and that ends a worker.
func renewsPair(now, first *tls.Config) bool {
	if len(now.Certificates) == 0 || len(first.Certificates) == 0 {
		return false
	}
	a, b := now.Certificates[0], first.Certificates[0]
	if a.Leaf == nil || b.Leaf == nil || slices.EqualFunc(a.Certificate, b.Certificate, bytes.Equal) {
		return false
	}
	return a.Leaf.Subject.CommonName == b.Leaf.Subject.CommonName
}

// refusesPair reports whether err is a refusal of config's pair. Some proxies refuse by hanging up.
// That looks like an outage, so it counts only for an expired pair.
func refusesPair(err error, config *tls.Config) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" { // an alert
		return true
	}
	hangUps := []error{errHungUp, io.EOF, syscall.ECONNRESET, syscall.EPIPE}
	hungUp := slices.ContainsFunc(hangUps, func(e error) bool { return errors.Is(err, e) })
	return hungUp && time.Now().After(config.Certificates[0].Leaf.NotAfter)
}
