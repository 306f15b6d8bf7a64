package connect

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/peer"
)

// savePair writes worker.crt and worker.key, from an authority of their own.
func savePair(t *testing.T, dir string, issued time.Time) tls.Certificate {
	t.Helper()
	fresh := t.TempDir()
	authority, err := peer.NewAuthority("test", issued)
	if err != nil {
		t.Fatal(err)
	}
	if err := authority.SaveClient(fresh, "worker", issued); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"worker.crt", "worker.key"} {
		if err := os.Rename(filepath.Join(fresh, file), filepath.Join(dir, file)); err != nil {
			t.Fatal(err)
		}
	}
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "worker.crt"), filepath.Join(dir, "worker.key"))
	if err != nil {
		t.Fatal(err)
	}
	return pair
}

// A verdict says how a server treats a certificate.
type verdict int

const (
	alerts  verdict = iota
	hangsUp         // after the handshake
	answers
)

// renewedTool is a tool whose pair was replaced after its start, with a server that answers PONG.
type renewedTool struct {
	Endpoint
	onFirst, onRenewed atomic.Int64 // verdicts
	renewedShown       atomic.Int64
	connections        atomic.Int64
	first              *x509.Certificate
}

func newRenewedTool(t *testing.T, firstIssued time.Time) *renewedTool {
	dir := t.TempDir()
	tool := &renewedTool{first: savePair(t, dir, firstIssued).Leaf}
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{
		Certificates: []tls.Certificate{savePair(t, t.TempDir(), time.Now())},
		ClientAuth:   tls.RequireAnyClientCert,
		MaxVersion:   tls.VersionTLS12, // no reset then overtakes an alert
		VerifyConnection: func(state tls.ConnectionState) error {
			if !state.PeerCertificates[0].Equal(tool.first) {
				tool.renewedShown.Add(1)
			}
			if tool.judge(state) == alerts {
				return errors.New("not admitted")
			}
			return nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go tool.serve(listener)
	login := Login{TLS: true, Insecure: true, Cert: filepath.Join(dir, "worker.crt"), Key: filepath.Join(dir, "worker.key")}
	if tool.Endpoint, err = login.Endpoint(listener.Addr().String(), ""); err != nil {
		t.Fatal(err)
	}
	savePair(t, dir, time.Now())
	return tool
}

func (r *renewedTool) judge(state tls.ConnectionState) verdict {
	if state.PeerCertificates[0].Equal(r.first) {
		return verdict(r.onFirst.Load())
	}
	return verdict(r.onRenewed.Load())
}

func (r *renewedTool) serve(listener net.Listener) {
	for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
		r.connections.Add(1)
		_, err := conn.Read(make([]byte, 64))
		if err == nil && r.judge(conn.(*tls.Conn).ConnectionState()) == answers {
			_, _ = conn.Write([]byte("+PONG\r\n"))
		}
		_ = conn.Close()
	}
}

// connect makes one connection, and waits for the read of the files that it may begin.
func (r *renewedTool) connect(onFirst, onRenewed verdict) error {
	err := r.probe(onFirst, onRenewed)
	for r.isReading() {
		time.Sleep(time.Millisecond)
	}
	return err
}

func (r *renewedTool) probe(onFirst, onRenewed verdict) error {
	r.onFirst.Store(int64(onFirst))
	r.onRenewed.Store(int64(onRenewed))
	c := r.Conn(context.Background(), r.Addr)
	defer c.Close()
	return c.Probe()
}

func (r *renewedTool) isReading() bool {
	r.renewal.mu.Lock()
	defer r.renewal.mu.Unlock()
	return r.renewal.reading
}

// getsThrough tries as a tool does, often enough for any luck.
func (r *renewedTool) getsThrough(onFirst, onRenewed verdict) bool {
	for range 100 {
		if r.connect(onFirst, onRenewed) == nil {
			return true
		}
	}
	return false
}

func TestAToolKeepsItsFilesUntilItIsStuck(t *testing.T) {
	tool := newRenewedTool(t, time.Now())
	for range 3 {
		for range stuckAfter - 1 {
			if err := tool.connect(alerts, answers); !isRefusal(err) {
				t.Fatalf("the error is %v", err)
			}
		}
		if tool.getsThrough(hangsUp, answers) || tool.connect(answers, answers) != nil {
			t.Fatal("an outage has changed the files")
		}
	}
	if n := tool.renewedShown.Load(); n != 0 {
		t.Errorf("the renewed pair was shown %d times", n)
	}
}

func TestAStuckToolSettlesOnTheFilesThatWork(t *testing.T) {
	tool := newRenewedTool(t, time.Now().AddDate(-30, 0, 0))
	for _, step := range []struct {
		name               string
		before             bool // a time in which all is refused
		onFirst, onRenewed verdict
	}{
		{"the server recovers, and would hang up on the early pair", true, answers, hangsUp},
		{"a renewal", false, alerts, answers},
		{"the server alone is rolled back", false, answers, alerts},
		{"a proxy hangs up on the old pair", true, hangsUp, answers},
		{"that proxy is rolled back", false, answers, hangsUp},
	} {
		if step.before && tool.getsThrough(alerts, alerts) || !tool.getsThrough(step.onFirst, step.onRenewed) {
			t.Fatalf("%s: the tool does not follow", step.name)
		}
		for range 10 {
			if err := tool.connect(step.onFirst, step.onRenewed); err != nil {
				t.Fatalf("%s: %v", step.name, err)
			}
		}
	}
}

// A proxy that limits the rate of connections would keep a worker out that made more of them.
func TestEachTryIsOneConnection(t *testing.T) {
	tool := newRenewedTool(t, time.Now().AddDate(-30, 0, 0))
	if tool.getsThrough(alerts, alerts) || tool.getsThrough(hangsUp, hangsUp) {
		t.Fatal("a connection was made")
	}
	if n := tool.connections.Load(); n != 200 {
		t.Errorf("%d connections", n)
	}
}

// A refusal of a worker's own connection ends it.
func TestDialTriesNoNewFiles(t *testing.T) {
	tool := newRenewedTool(t, time.Now())
	if tool.getsThrough(alerts, alerts) {
		t.Fatal("a connection was made")
	}
	tool.onFirst.Store(int64(answers))
	for range 20 {
		conn, err := tool.Dial(t.Context(), tool.Addr)
		if err != nil {
			t.Fatal(err)
		}
		_ = conn.Close()
	}
}

// With its first files the worker would be waiting, and would go on after a rollback.
func TestARefusalOfRenewedFilesEndsNoWorker(t *testing.T) {
	tool := newRenewedTool(t, time.Now())
	if !tool.getsThrough(alerts, answers) {
		t.Fatal("no connection was made")
	}
	tool.onRenewed.Store(int64(alerts))
	if _, err := tool.Dial(t.Context(), tool.Addr); err == nil || isRefusal(err) {
		t.Errorf("the error is %#v", err)
	}
}

// A system's bundle of authorities takes milliseconds to parse, and a tool retries without end.
func TestUnchangedFilesAreParsedOnce(t *testing.T) {
	tool := newRenewedTool(t, time.Now())
	loads := 0
	load := tool.renewal.load
	tool.renewal.load = func() (*tls.Config, error) {
		loads++
		return load()
	}
	if tool.getsThrough(alerts, alerts) || loads != 1 {
		t.Errorf("a connection was made, or the files were parsed %d times", loads)
	}
}

func TestNoConnectionWaitsForFilesThatHang(t *testing.T) {
	tool := newRenewedTool(t, time.Now())
	tool.renewal.load = func() (*tls.Config, error) {
		<-t.Context().Done()
		return nil, t.Context().Err()
	}
	for range 2 * stuckAfter {
		if err := tool.probe(alerts, answers); !isRefusal(err) {
			t.Fatalf("the error is %v", err)
		}
	}
	if err := tool.probe(answers, answers); err != nil {
		t.Error(err)
	}
}

func TestFilesWithAnotherNameAreNotUsed(t *testing.T) {
	tool := newRenewedTool(t, time.Now())
	load := tool.renewal.load
	tool.renewal.load = func() (*tls.Config, error) {
		config, err := load()
		config.Certificates[0].Leaf = &x509.Certificate{Subject: pkix.Name{CommonName: "other"}}
		return config, err
	}
	if tool.getsThrough(alerts, answers) {
		t.Error("the files are in use")
	}
}

func TestOversizedFilesAreNotKept(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ca.crt")
	if err := os.WriteFile(file, []byte(strings.Repeat("x", 5<<20)), 0o600); err != nil {
		t.Fatal(err)
	}
	if size := len(newRenewal(nil, file).text); size > 4<<20 {
		t.Errorf("%d bytes are kept", size)
	}
}
