package peer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/nettest"
)

const echoCall = FirstCall

func echo(_ context.Context, from string, payload []byte) ([]byte, error) {
	return append([]byte(from+":"), payload...), nil
}

// callFails makes one call from a to b and requires an error with a text.
func callFails(t *testing.T, a *Net, to, text string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	_, err := a.Call(ctx, to, echoCall, nil)
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want …%s…", err, text)
	}
}

func TestHandshakeRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		change func(a, b *Options)
		to     string
		text   string
	}{
		"another cluster": {func(a, _ *Options) { a.ClusterID = "other" }, "b", `cluster "other" expected, this node is of "test"`},
		"another node":    {func(a, b *Options) { b.NodeID = "c" }, "b", `node "b" expected, this is c`},
		"itself":          {func(a, b *Options) { b.NodeID = "a" }, "b:7000", "its directory was copied"},
	} {
		t.Run(name, func(t *testing.T) {
			nettest.Bubble(t, func(t *testing.T) {
				_, a, b := netPair(t, c.change)
				b.Handle(echoCall, echo)
				callFails(t, a, c.to, c.text)
				callFails(t, a, c.to, c.text) // and again, with the backoff
				closeNets(t, a, b)
			})
		})
	}
}

func TestGuestMayOnlyCallWhatIsOpen(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		_, a, b := netPair(t, func(a, _ *Options) { a.ClusterID = "" })
		b.Handle(echoCall, echo)
		b.HandleOpen(echoCall+1, echo)
		callFails(t, a, "b:7000", "only nodes of the cluster may make this call")
		if got, err := a.Call(t.Context(), "b:7000", echoCall+1, []byte("x")); err != nil || string(got) != "a:x" {
			t.Errorf("%q, %v", got, err)
		}
		var resp raft.RequestVoteResponse
		request := &raft.RequestVoteRequest{RPCHeader: rpcHeaderOf("a"), Candidate: []byte("a")} //nolint:staticcheck // Raft still sends it
		err := a.NewTransport(1).RequestVote("b", "b", request, &resp)
		if err == nil || !strings.Contains(err.Error(), "a node without a cluster may only call") {
			t.Errorf("a guest's vote: %v", err)
		}
		if err := a.SetCluster("test"); err != nil {
			t.Fatal(err)
		}
		if got, err := a.Call(t.Context(), "b", echoCall, []byte("y")); err != nil || string(got) != "a:y" {
			t.Errorf("as a member: %q, %v", got, err)
		}
		if a.SetCluster("other") == nil {
			t.Error("the cluster was set twice")
		}
		closeNets(t, a, b)
	})
}

func TestStrangersAreClosed(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		nw, a, b := netPair(t, nil)
		h := &hello{class: classControl, cluster: "test", from: "x", to: "b"}
		whole := h.encode()
		next := (&hello{class: classControl, cluster: "test", from: "x", to: "b"}).encode()
		next[4]++
		for name, first := range map[string][]byte{
			"garbage": []byte("GET / HTTP/1.1\r\nHost: b\r\n\r\n"), "a TLS hello": {22, 3, 1, 0, 200, 1, 0, 0, 196, 3}, "nothing": nil,
			"half a hello": whole[:len(whole)/2], "a flipped bit": append(whole[:20:20], append([]byte{whole[20] ^ 1}, whole[21:]...)...),
			"a giant": {'S', 'D', 'P', 'H', 1, 1, 255, 255},
		} {
			conn, err := nw.Host("x").Dial(t.Context(), "b:7000")
			if err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			if _, err := conn.Write(first); err != nil {
				t.Fatal(err)
			}
			if rest, err := io.ReadAll(conn); len(rest) > 0 || time.Since(began) > 4*time.Second {
				t.Errorf("%s: answered %q, %v, after %v", name, rest, err, time.Since(began))
			}
			_ = conn.Close()
		}
		closeNets(t, a, b)
	})
}

// A slow stranger has one deadline for all of its hello, and the places for strangers are few; nodes get in meanwhile and afterwards.
func TestSlowStrangers(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		nw, a, b := netPair(t, func(_, b *Options) { b.Limits.Handshakes = 4 })
		b.Handle(echoCall, echo)
		whole := (&hello{class: classCall, cluster: "test", from: "x", to: "b"}).encode()
		var conns []net.Conn
		for range 20 {
			conn, err := nw.Host("x").Dial(t.Context(), "b:7000")
			if err != nil {
				t.Fatal(err)
			}
			conns = append(conns, conn)
		}
		if _, err := a.Call(t.Context(), "b", echoCall, nil); err != nil {
			t.Errorf("while one host has all the places that it can get: %v", err)
		}
		for _, c := range whole[:len(whole)-1] {
			for _, conn := range conns {
				_, _ = conn.Write([]byte{c})
			}
			time.Sleep(200 * time.Millisecond)
		}
		for i, conn := range conns {
			_ = conn.SetReadDeadline(time.Now().Add(time.Second))
			if _, err := conn.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("stranger %d is still there: %v", i, err)
			}
			_ = conn.Close()
		}
		if _, err := a.Call(t.Context(), "b", echoCall, nil); err != nil {
			t.Error(err)
		}
		closeNets(t, a, b)
	})
}

// memoryTLS is a TLS whose files are in memory.
func memoryTLS(t testing.TB, cert, key, authority []byte) *TLS {
	t.Helper()
	c, err := newCredentials(cert, key, authority)
	if err != nil {
		t.Fatal(err)
	}
	fixed := &TLS{load: func(*credentials) (*credentials, error) { return c, nil }}
	_ = fixed.read() // load does not fail
	return fixed
}

func issueTLS(t testing.TB, ca *Authority, cluster, node string) *TLS {
	t.Helper()
	cert, key, err := ca.Issue(cluster, node, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return memoryTLS(t, cert, key, ca.CertPEM())
}

func newAuthority(t testing.TB) *Authority {
	t.Helper()
	ca, err := NewAuthority("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

func TestCertificates(t *testing.T) {
	for name, c := range map[string]struct {
		tls func(t *testing.T, ca *Authority) *TLS // of a, who calls b
		ok  bool
	}{
		"a node's": {func(t *testing.T, ca *Authority) *TLS { return issueTLS(t, ca, "test", "a") }, true},
		"another authority's": {func(t *testing.T, ca *Authority) *TLS {
			other := newAuthority(t)
			cert, key, err := other.Issue("test", "a", time.Now())
			if err != nil {
				t.Fatal(err)
			}
			return memoryTLS(t, cert, key, ca.CertPEM())
		}, false},
		"expired": {func(t *testing.T, ca *Authority) *TLS {
			cert, key, err := ca.Issue("test", "a", time.Now().AddDate(-20, 0, 0))
			if err != nil {
				t.Fatal(err)
			}
			return memoryTLS(t, cert, key, ca.CertPEM())
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			nettest.Bubble(t, func(t *testing.T) {
				ca := newAuthority(t)
				_, a, b := netPair(t, func(a, b *Options) { a.TLS, b.TLS = c.tls(t, ca), issueTLS(t, ca, "test", "b") })
				b.Handle(echoCall, echo)
				got, err := a.Call(t.Context(), "b", echoCall, []byte("x"))
				if c.ok != (err == nil) || c.ok && string(got) != "a:x" {
					t.Errorf("%q, %v", got, err)
				}
				closeNets(t, a, b)
			})
		})
	}
}

// A client's certificate of the same authority does not make a node of who shows it.
func TestCertificateMustNameTheNode(t *testing.T) {
	ca := newAuthority(t)
	template, err := certificateTemplate("client", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	cert, key, err := ca.sign(template)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := newCredentials(cert, key, ca.CertPEM()); err == nil || !strings.Contains(err.Error(), "is not a node certificate") {
		t.Errorf("a client's certificate: %v", err)
	}
	if _, err := NewNet(Options{NodeID: "a", ClusterID: "test", TLS: issueTLS(t, ca, "test", "a"), Listener: closedListener{},
		Dial: noDial, Resolve: nobody}); err == nil {
		t.Error("a net with certificates that nobody vouches for")
	}
}

func nobody(raft.ServerID) (string, bool) { return "", false }

func TestCertificateFilesAreReadAgain(t *testing.T) {
	dir := t.TempDir()
	ca := newAuthority(t)
	if err := ca.Save(dir); err != nil {
		t.Fatal(err)
	}
	again, err := LoadAuthority(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, node := range []string{"a", "b"} {
		if err := again.SaveNode(dir, node, "test", node, time.Now()); err != nil {
			t.Fatal(err)
		}
	}
	if err := again.SaveNode(dir, "a", "test", "a", time.Now()); err == nil {
		t.Error("a certificate was replaced")
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if info, err := e.Info(); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", e.Name(), info.Mode(), err)
		}
	}
	open := func(node string) *TLS {
		p, err := OpenTLS(filepath.Join(dir, node+".crt"), filepath.Join(dir, node+".key"), filepath.Join(dir, "ca.crt"))
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	a, b, _ := tcpPair(t, open("a"), open("b"))
	b.Handle(echoCall, echo)
	if _, err := a.Call(t.Context(), "b", echoCall, nil); err != nil {
		t.Fatal(err)
	}
	// Everything is replaced: a new authority signs new certificates, and only they are taken from now on.
	rotate(t, dir, "a", "b")
	breakLinks(a)
	if _, err := a.Call(t.Context(), "b", echoCall, nil); err != nil {
		t.Errorf("after the files changed: %v", err)
	}
	old := issueTLS(t, ca, "test", "a")
	a.options.TLS = old
	breakLinks(a)
	if _, err := a.Call(t.Context(), "b", echoCall, nil); err == nil {
		t.Error("a certificate of the former authority is taken")
	}
}

// TestUselessFilesAreReported: a node goes on with its former certificate, and says so, though it makes no connection.
func TestUselessFilesAreReported(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		certificate := issueTLS(t, newAuthority(t), "test", "a")
		var useless error
		certificate.load = func(old *credentials) (*credentials, error) { return old, useless }
		var log bytes.Buffer
		_, a, b := netPair(t, func(a, _ *Options) { a.TLS, a.Logger = certificate, slog.New(slog.NewTextHandler(&log, nil)) })
		reports := func(why error, want int) {
			t.Helper()
			certificate.mu.Lock()
			useless = why
			log.Reset()
			certificate.mu.Unlock()
			time.Sleep(5 * time.Minute)
			synctest.Wait()
			if got := strings.Count(log.String(), "the former one is used"); got != want || why != nil && !strings.Contains(log.String(), why.Error()) {
				t.Errorf("with %v: %q", why, log.String())
			}
		}
		reports(nil, 0)
		reports(errors.New("no key"), 1)
		reports(errors.New("no authority"), 1)
		if _, name := certificate.Name(); name != "a" {
			t.Errorf("the certificate is that of %q", name)
		}
		reports(nil, 0)
		closeNets(t, a, b)
	})
}

func rotate(t *testing.T, dir string, nodes ...string) {
	t.Helper()
	fresh := filepath.Join(dir, "new")
	ca := newAuthority(t)
	if err := ca.Save(fresh); err != nil {
		t.Fatal(err)
	}
	files := []string{"ca.crt", "ca.key"}
	for _, node := range nodes {
		if err := ca.SaveNode(fresh, node, "test", node, time.Now()); err != nil {
			t.Fatal(err)
		}
		files = append(files, node+".crt", node+".key")
	}
	later := time.Now().Add(time.Minute) // whatever the file system's clock can tell apart
	for _, f := range files {
		if err := os.Chtimes(filepath.Join(fresh, f), later, later); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(filepath.Join(fresh, f), filepath.Join(dir, f)); err != nil {
			t.Fatal(err)
		}
	}
}

// breakLinks ends the connections a net has made.
func breakLinks(n *Net) {
	n.mu.Lock()
	links := n.links
	n.links = map[linkKey]*link{}
	n.mu.Unlock()
	for _, l := range links {
		l.end(errNetClosed)
	}
}

type closedListener struct{ net.Listener }

func noDial(context.Context, string) (net.Conn, error) { return nil, io.EOF }
