package peer

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/tests/suite"
)

// TestUntrusted replaces the files of two nodes whose connections stay open.
func TestUntrusted(t *testing.T) {
	suite.Long(t, "twelve minutes of fake time")
	nettest.Bubble(t, func(t *testing.T) {
		var old *Authority
		var log suite.Log
		_, a, b := certifiedPair(t, func(ca *Authority, _, b *Options) {
			old = ca
			b.Logger = slog.New(slog.NewTextHandler(&log, nil))
		})
		defer closeNets(t, a, b)
		for n, other := range map[*Net]string{a: "b", b: "a"} {
			if _, err := n.Call(t.Context(), other, echoCall, nil); err != nil {
				t.Fatal(err)
			}
		}
		next := newAuthority(t)
		both := slices.Concat(old.CertPEM(), next.CertPEM())
		for _, step := range []struct {
			what    string
			node    *Net
			signer  *Authority
			cluster string
			trusts  []byte
			want    string // at a, and at b
		}{
			{"a renewal", a, old, "test", old.CertPEM(), "/"},
			{"a trusts both", a, old, "test", both, "/"},
			{"b trusts both", b, old, "test", both, "/"},
			{"a changes", a, next, "test", both, "/"},
			{"b changes", b, next, "test", both, "/"},
			{"a drops the old authority", a, next, "test", next.CertPEM(), "/"},
			{"b drops the old authority", b, next, "test", next.CertPEM(), "/"},
			{"a foreign certificate", a, old, "test", next.CertPEM(), "anna/anna"},
			{"with its authority", a, old, "test", old.CertPEM(), "berta/anna"},
			{"only a trusts both", a, old, "test", both, "/anna"},
			{"another cluster", a, next, "other", both, "berta/anna"},
			{"corrected", a, next, "test", both, "/"},
		} {
			files := step.node.options.TLS
			_, name := files.Name()
			cert, key, err := step.signer.Issue(step.cluster, name, time.Now())
			if err != nil {
				t.Fatal(err)
			}
			load := memoryTLS(t, cert, key, step.trusts).load
			files.mu.Lock()
			files.load = load
			files.mu.Unlock()
			<-time.After(lookAtFilesEvery + 2*checkTrustEvery)
			got := strings.Join(a.options.TLS.Untrusted(), ",") + "/" + strings.Join(b.options.TLS.Untrusted(), ",")
			if got != step.want {
				t.Errorf("%s: untrusted are %q, want %q", step.what, got, step.want)
			}
			if quiet := log.String() == ""; quiet != (step.want == "/") && step.what != "corrected" {
				t.Errorf("%s: the log has %q", step.what, log.String())
			}
		}
	})
}
