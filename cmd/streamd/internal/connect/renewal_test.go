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
	limited            atomic.Bool // the server hangs up before the handshake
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
	tool.renewal.timeout = time.Hour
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
		if r.limited.Load() {
			_ = conn.Close()
			continue
		}
		_, err := conn.Read(make([]byte, 64))
		if err == nil && r.judge(conn.(*tls.Conn).ConnectionState()) == answers {
			_, _ = conn.Write([]byte("+PONG\r\n"))
		}
		_ = conn.Close()
	}
}

// connect makes a connection that no search for a leader has prepared.
func (r *renewedTool) connect(onFirst, onRenewed verdict) error {
	r.onFirst.Store(int64(onFirst))
	r.onRenewed.Store(int64(onRenewed))
	c := r.Conn(context.Background(), r.Addr)
	defer c.Close()
	return c.Connect()
}

func TestEachConnectionChoosesItsPair(t *testing.T) {
	valid := newRenewedTool(t, time.Now())
	expired := newRenewedTool(t, time.Now().AddDate(-30, 0, 0))
	cases := []struct {
		name               string
		tool               *renewedTool
		onFirst, onRenewed verdict
		want               verdict
		showsRenewed       bool
	}{
		{"only the renewed pair is admitted", valid, alerts, answers, answers, true},
		{"both are admitted", valid, answers, answers, answers, false},
		{"neither is admitted", valid, alerts, alerts, alerts, true},
		{"the renewed pair is early", valid, answers, alerts, answers, false},
		{"a proxy hangs up on the first pair", valid, hangsUp, answers, answers, true},
		{"an outage behind a proxy", valid, hangsUp, hangsUp, hangsUp, true},
		{"an outage after the refusal", valid, alerts, hangsUp, hangsUp, true},
		{"an expired pair is refused", expired, alerts, answers, answers, true},
		{"a proxy admits an expired pair", expired, answers, alerts, answers, false},
	}
	if err := errors.Join(valid.connect(alerts, answers), expired.connect(alerts, answers)); err != nil {
		t.Fatal(err)
	}
	for range 10 { // the number of tries is random
		for _, c := range cases {
			err := c.tool.connect(c.onFirst, c.onRenewed)
			got := answers
			if isAlert(err) {
				got = alerts
			} else if err != nil {
				got = hangsUp
			}
			if shown := c.tool.renewedShown.Swap(0) > 0; got != c.want || shown != c.showsRenewed {
				t.Fatalf("%s: the error is %v, and the renewed pair was shown: %t", c.name, err, shown)
			}
		}
	}
}

// A proxy that limits the rate of connections hangs up, so more tries would keep a worker out.
func TestAHangUpBeforeTheHandshakeCostsOneConnection(t *testing.T) {
	for name, issued := range map[string]time.Time{"valid": time.Now(), "expired": time.Now().AddDate(-30, 0, 0)} {
		tool := newRenewedTool(t, issued)
		if err := tool.connect(alerts, answers); err != nil {
			t.Fatal(err)
		}
		tool.limited.Store(true)
		tool.connections.Store(0)
		_, err := tool.Dial(t.Context(), tool.Addr)
		if n := tool.connections.Load(); err == nil || n != 1 {
			t.Errorf("%s pair: %d connections, and the error is %v", name, n, err)
		}
	}
}

// The files may be ahead of the server by a second renewal.
func TestAnOutageKeepsTheRenewedPair(t *testing.T) {
	tool := newRenewedTool(t, time.Now())
	if err := tool.connect(alerts, answers); err != nil {
		t.Fatal(err)
	}
	known := tool.renewal.current()
	savePair(t, filepath.Dir(tool.Login.Cert), time.Now())
	if err := tool.connect(alerts, hangsUp); err == nil || tool.renewal.current() != known {
		t.Errorf("the files were read, or the connection did not fail: %v", err)
	}
}

// A worker searches for the leader again after any error but a TLS refusal.
func TestDialHidesRefusalsDuringARenewal(t *testing.T) {
	tool := newRenewedTool(t, time.Now())
	_, err := tool.Dial(context.Background(), tool.Addr)
	if err == nil || isAlert(err) || !strings.Contains(err.Error(), "bad certificate") {
		t.Errorf("the error is %#v", err)
	}
}

// Only a restart brings the system's new authorities, so this error must still end a worker.
func TestDialShowsAnUnknownAuthorityDuringARenewal(t *testing.T) {
	tool := newRenewedTool(t, time.Now())
	if err := tool.connect(alerts, answers); err != nil {
		t.Fatal(err)
	}
	tool.TLSConfig.InsecureSkipVerify = false
	tool.renewal.current().InsecureSkipVerify = false
	tool.connections.Store(0)
	_, err := tool.Dial(t.Context(), tool.Addr)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	if n := tool.connections.Load(); !untrusted || n != 1 {
		t.Errorf("%d connections, and the error is %#v", n, err)
	}
}

// A system's bundle of authorities takes milliseconds to parse, and a tool retries all through an outage.
func TestUnchangedFilesAreParsedOnce(t *testing.T) {
	tool := newRenewedTool(t, time.Now())
	loads := 0
	load := tool.renewal.load
	tool.renewal.load = func(first *tls.Config) (*tls.Config, error) {
		loads++
		return load(first)
	}
	for range 5 {
		if err := tool.connect(alerts, alerts); !isAlert(err) {
			t.Fatalf("the error is %v", err)
		}
	}
	if loads != 1 {
		t.Errorf("the files were parsed %d times", loads)
	}
}

// Even a short wait for a slow file system can make a heartbeat late.
func TestOnlyARefusalReadsTheFiles(t *testing.T) {
	tool := newRenewedTool(t, time.Now())
	tool.renewal.load = func(*tls.Config) (*tls.Config, error) {
		t.Error("the files were read")
		return nil, os.ErrNotExist
	}
	if err := tool.connect(answers, alerts); err != nil {
		t.Error(err)
	}
	tool.onFirst.Store(int64(hangsUp))
	if _, err := tool.Dial(t.Context(), tool.Addr); err == nil || isAlert(err) {
		t.Errorf("the error of an outage is %v", err)
	}
}

// A worker needs several connections in a row to send a heartbeat, so their waits must not add up.
func TestConnectionsShareOneWaitForFilesThatHang(t *testing.T) {
	tool := newRenewedTool(t, time.Now())
	tool.renewal.load = func(*tls.Config) (*tls.Config, error) {
		<-t.Context().Done()
		return nil, t.Context().Err()
	}
	for _, timeout := range []time.Duration{time.Millisecond, time.Hour} {
		tool.renewal.timeout = timeout
		done := make(chan error, 1)
		go func() { done <- tool.connect(alerts, answers) }()
		select {
		case err := <-done:
			if !isAlert(err) {
				t.Fatalf("the error is %v", err)
			}
		case <-time.After(time.Minute):
			t.Fatal("a connection waits for a read that is already late")
		}
	}
}

// loadOtherName makes the tool's files seem to have changed to a certificate with another name.
func (r *renewedTool) loadOtherName(t *testing.T) {
	pair := savePair(t, filepath.Dir(r.Login.Cert), time.Now())
	pair.Leaf = &x509.Certificate{Subject: pkix.Name{CommonName: "other"}}
	r.renewal.load = func(first *tls.Config) (*tls.Config, error) {
		now := first.Clone()
		now.Certificates = []tls.Certificate{pair}
		now.GetClientCertificate = nil
		return now, nil
	}
}

// New authorities without the new pair would turn a wait for a trusted server into a refusal.
func TestFilesWithAnotherNameBeginNoRenewal(t *testing.T) {
	tool := newRenewedTool(t, time.Now())
	tool.loadOtherName(t)
	tool.onRenewed.Store(int64(answers))
	if _, err := tool.Dial(t.Context(), tool.Addr); !isAlert(err) {
		t.Errorf("the error is %#v, which ends no worker", err)
	}
	if tool.renewal.current() != nil {
		t.Error("the files are in use")
	}
}

// The files of the start have been refused already, so there is no way back.
func TestARenewalCanEndWithAnotherName(t *testing.T) {
	tool := newRenewedTool(t, time.Now())
	if err := tool.connect(alerts, answers); err != nil {
		t.Fatal(err)
	}
	tool.loadOtherName(t)
	if err := tool.connect(alerts, alerts); !isAlert(err) {
		t.Fatalf("the error is %v", err)
	}
	if err := tool.connect(alerts, answers); err != nil {
		t.Error(err)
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
