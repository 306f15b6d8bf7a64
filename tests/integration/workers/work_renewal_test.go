package workers

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// tlsWorker is a `streamd work` whose certificates a test replaces.
type tlsWorker struct {
	t       *testing.T
	server  *kit.Client
	dir     string
	out     suite.Log
	process *suite.Process
}

func startTLSWorker(t *testing.T, server *kit.Client, addr string, from *kit.Certificates) *tlsWorker {
	return startTLSTool(t, server, addr, from, "work", "s", "g", "--", "cat")
}

// startTLSTool starts with the certificate named worker, and awaits a first job.
func startTLSTool(t *testing.T, server *kit.Client, addr string, from *kit.Certificates, words ...string) *tlsWorker {
	w := &tlsWorker{t: t, server: server, dir: t.TempDir()}
	w.install(from, "ca.crt", "worker.crt", "worker.key")
	cmd := kit.Command(t, kit.Binary, slices.Insert(words, 1, "--addr", addr, "--tls",
		"--cacert", filepath.Join(w.dir, "ca.crt"), "--cert", filepath.Join(w.dir, "cert.crt"),
		"--key", filepath.Join(w.dir, "cert.key"))...)
	cmd.Stdout = &w.out
	cmd.Stderr = t.Output()
	w.process = suite.Start(t, cmd)
	w.runs("first")
	return w
}

func (w *tlsWorker) install(from *kit.Certificates, files ...string) {
	for _, file := range files {
		text := kit.Must[[]byte](w.t)(os.ReadFile(from.Path(file)))
		if file != "ca.crt" {
			file = "cert" + filepath.Ext(file)
		}
		kit.Equal(w.t, file, os.WriteFile(filepath.Join(w.dir, file), text, 0o600), nil)
	}
}

// gets installs files, and ends the connections that have begun without them.
func (w *tlsWorker) gets(from *kit.Certificates, files ...string) {
	w.install(from, files...)
	w.reconnects("with new files")
}

func (w *tlsWorker) runs(job string) {
	id := string(w.server.Do("XADD", "s", "*", "name", job).Text)
	kit.Until(w.t, job, func() bool { return strings.Contains(w.out.String(), id) })
}

func (w *tlsWorker) reconnects(job string) {
	w.server.Do("CLIENT", "KILL", "TYPE", "normal")
	w.runs(job)
}

func (w *tlsWorker) exitsWithin(d time.Duration) bool {
	select {
	case <-w.process.Done:
		return true
	case <-time.After(d):
		return false
	}
}

// steadyLink leads to one address at a time, and moves during an outage.
type steadyLink struct {
	addr   string
	target atomic.Pointer[string] // nil during the outage
	missed atomic.Int64
}

func startSteadyLink(t *testing.T, target string) *steadyLink {
	l := new(steadyLink)
	l.target.Store(&target)
	l.addr = startRoutedLink(t, func() string {
		if target := l.target.Load(); target != nil {
			return *target
		}
		l.missed.Add(1)
		return "no address"
	}, 0).addr
	return l
}

// cut waits until w searches, because a change between its search and its connection ends a worker.
func (l *steadyLink) cut(w *tlsWorker) {
	l.target.Store(nil)
	kit.Until(w.t, "the worker searches", func() bool {
		w.server.Do("CLIENT", "KILL", "TYPE", "normal")
		return l.missed.Load() >= 10
	})
}

// The authority changes, and the worker gets some files before the server does.
func TestWorkWithRenewedCertificate(t *testing.T) {
	t.Parallel()
	for name, early := range map[string][]string{
		"half a pair":   {"worker.crt"},
		"the pair":      {"worker.crt", "worker.key"},
		"the authority": {"ca.crt"},
	} {
		t.Run(name+" before the server", func(t *testing.T) {
			t.Parallel()
			old, renewed := kit.NewCertificates(t, "worker"), kit.NewCertificates(t, "worker")
			port := kit.FreePort(t)
			c := kit.StartStreamd(t, kit.Binary, old.Flags(port)...).Client()
			link := startSteadyLink(t, "127.0.0.1:"+port)
			w := startTLSWorker(t, c, link.addr, old)
			w.gets(renewed, early...)
			w.gets(renewed, "ca.crt", "worker.crt", "worker.key")
			link.cut(w)
			c.Want("+OK", "CONFIG", "SET", "tls-cert-file", renewed.Path("server.crt"),
				"tls-key-file", renewed.Path("server.key"), "tls-ca-cert-file", renewed.Path("ca.crt"))
			link.target.Store(new("127.0.0.1:" + port))
			w.runs("renewed")
		})
	}
}

func TestTailGetsACertificateBeforeItsUserExists(t *testing.T) {
	t.Parallel()
	certs := kit.NewCertificates(t, "worker", "next")
	port := kit.FreePort(t)
	c := kit.StartStreamd(t, kit.Binary, append(certs.Flags(port), "--tls-auth-clients-user", "CN")...).Client()
	c.RunLines("ACL SETUSER worker on ~* &* +@all")
	c.Want("+OK", "CONFIG", "SET", "requirepass", "secret")
	proxy := startPickyProxy(t, certs, "no socket")
	var refuses atomic.Bool
	link := startRoutedLink(t, func() string {
		if refuses.Swap(false) {
			proxy.alerts.Store(true)
			return proxy.addr
		}
		return "127.0.0.1:" + port
	}, 0)
	w := startTLSTool(t, c, link.addr, certs, "tail", "-f", "s")
	w.gets(certs, "next.crt", "next.key")
	for range 15 { // single alerts do not add up
		refuses.Store(true)
		w.reconnects("after an alert")
	}
}

// pickyProxy ends TLS as nginx does: it hangs up on a client whose certificate it does not admit.
type pickyProxy struct {
	addr     string
	admitted atomic.Pointer[x509.Certificate]
	alerts   atomic.Bool  // the next handshake ends with an alert
	strict   atomic.Bool  // it refuses with an alert, not by hanging up
	shown    atomic.Int64 // counts the certificates that it did not admit
}

func startPickyProxy(t *testing.T, certs *kit.Certificates, socket string) *pickyProxy {
	p := new(pickyProxy)
	p.admit(certs, "worker")
	pair := kit.Must[tls.Certificate](t)(tls.LoadX509KeyPair(certs.Path("server.crt"), certs.Path("server.key")))
	config := &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	config.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		if p.alerts.Swap(false) {
			return nil, errors.New("reloading")
		}
		return &pair, nil
	}
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if state.PeerCertificates[0].Equal(p.admitted.Load()) {
			return nil
		}
		p.shown.Add(1)
		if p.strict.Load() {
			return errors.New("not admitted")
		}
		return nil
	}
	listener := kit.Must[net.Listener](t)(tls.Listen("tcp", "127.0.0.1:0", config))
	t.Cleanup(func() { _ = listener.Close() })
	p.addr = listener.Addr().String()
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go p.carry(client.(*tls.Conn), socket)
		}
	}()
	return p
}

func (p *pickyProxy) admit(certs *kit.Certificates, name string) {
	p.admitted.Store(certs.Client(name).Certificates[0].Leaf)
}

func (p *pickyProxy) carry(client *tls.Conn, socket string) {
	defer func() { _ = client.Close() }()
	if client.Handshake() != nil || !client.ConnectionState().PeerCertificates[0].Equal(p.admitted.Load()) {
		return
	}
	server, err := net.Dial("unix", socket)
	if err != nil {
		return
	}
	var link badLink
	go link.carry(server, client, 0)
	link.carry(client, server, 0)
}

func TestWorkRenewsAnExpiredPair(t *testing.T) {
	t.Parallel()
	certs, renewed := kit.NewCertificates(t), kit.NewCertificates(t, "worker")
	authority := kit.Must[*peer.Authority](t)(peer.NewAuthority("test", time.Now()))
	kit.Equal(t, "an expired certificate", authority.SaveClient(certs.Dir, "worker", time.Now().AddDate(-30, 0, 0)), nil)
	p := kit.StartStreamd(t, kit.Binary)
	proxy := startPickyProxy(t, certs, p.Sock)
	proxy.strict.Store(true)
	link := startSteadyLink(t, proxy.addr)
	w := startTLSWorker(t, p.Client(), link.addr, certs)
	w.gets(renewed, "worker.crt", "worker.key")
	link.cut(w)
	proxy.admit(renewed, "worker")
	link.target.Store(&proxy.addr)
	w.runs("renewed")
}

// The proxy would hang up on the old pair, which looks like an outage.
func TestWorkRenewsBehindAProxyOfTheNewAuthority(t *testing.T) {
	t.Parallel()
	old, renewed := kit.NewCertificates(t, "worker"), kit.NewCertificates(t, "worker")
	p := kit.StartStreamd(t, kit.Binary)
	link := startSteadyLink(t, startPickyProxy(t, old, p.Sock).addr)
	w := startTLSWorker(t, p.Client(), link.addr, old)
	w.gets(renewed, "ca.crt", "worker.crt", "worker.key")
	link.cut(w)
	proxy := startPickyProxy(t, renewed, p.Sock)
	link.target.Store(&proxy.addr)
	w.runs("renewed")
	kit.Equal(t, "old certificates", proxy.shown.Load(), 0)
}

func TestTailKeepsTheCertificateThatAProxyAdmits(t *testing.T) {
	t.Parallel()
	certs := kit.NewCertificates(t, "worker")
	p := kit.StartStreamd(t, kit.Binary)
	proxy := startPickyProxy(t, certs, p.Sock)
	w := startTLSTool(t, p.Client(), proxy.addr, certs, "tail", "-f", "s")
	w.gets(kit.NewCertificates(t, "worker"), "worker.crt", "worker.key")
	for range 15 { // single alerts do not add up
		proxy.alerts.Store(true)
		w.reconnects("after an alert")
	}
}

func TestWorkKeepsItsCertificateThroughOutages(t *testing.T) {
	t.Parallel()
	certs := kit.NewCertificates(t, "worker")
	p := kit.StartStreamd(t, kit.Binary)
	proxy := startPickyProxy(t, certs, p.Sock)
	link := startRoutedLink(t, func() string { return proxy.addr }, 0)
	w := startTLSWorker(t, p.Client(), link.addr, certs)
	w.gets(kit.NewCertificates(t, "worker"), "worker.crt", "worker.key")
	var cuts atomic.Bool
	link.breaks.Store(new(func(bytes []byte) bool {
		const handshake = 22 // the type of a TLS record
		return bytes[0] == handshake && cuts.Swap(false)
	}))
	for range 10 {
		cuts.Store(true)
		w.reconnects("after a hang-up")
	}
	kit.Equal(t, "other certificates", proxy.shown.Load(), 0)
}

// alternate sends all connections to one address, and after begin every second one to another.
func alternate(t *testing.T, one, another string) (addr string, begin func()) {
	var begun atomic.Bool
	turn := 0
	link := startRoutedLink(t, func() string {
		if !begun.Load() {
			return one
		}
		turn++
		return []string{another, one}[turn%2]
	}, 0)
	return link.addr, func() { begun.Store(true) }
}

// The search for the leader passes, and the worker's own connection does not. A restart may help.
func TestWorkExitsIfItsOwnConnectionIsRefused(t *testing.T) {
	t.Parallel()
	certs := kit.NewCertificates(t, "worker", "next")
	p := kit.StartStreamd(t, kit.Binary)
	refusing := startPickyProxy(t, certs, p.Sock)
	refusing.admit(certs, "next")
	refusing.strict.Store(true)
	addr, begin := alternate(t, startPickyProxy(t, certs, p.Sock).addr, refusing.addr)
	w := startTLSWorker(t, p.Client(), addr, certs)
	w.gets(certs, "next.crt", "next.key")
	begin()
	kit.Until(t, "the worker exits", func() bool {
		w.server.Do("CLIENT", "KILL", "TYPE", "normal")
		return w.exitsWithin(time.Second)
	})
	kit.Equal(t, "the exit code", w.process.ProcessState.ExitCode(), 1)
}

// Only a restart brings the system's new authorities, or new copies of the files.
func TestWorkExitsIfItsFilesCannotHelp(t *testing.T) {
	t.Parallel()
	right, wrong := kit.NewCertificates(t, "worker"), kit.NewCertificates(t, "worker")
	p := kit.StartStreamd(t, kit.Binary)
	addr, begin := alternate(t, startPickyProxy(t, right, p.Sock).addr, startPickyProxy(t, wrong, p.Sock).addr)
	begin()
	kit.WantRun(t, 1, "unknown authority", "work", "s", "g", "--addr", addr, "--tls", "--cacert", right.Path("ca.crt"),
		"--cert", right.Path("worker.crt"), "--key", right.Path("worker.key"), "--", "cat")
}
