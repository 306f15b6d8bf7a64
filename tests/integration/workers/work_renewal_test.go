package workers

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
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
	t      *testing.T
	server *kit.Client
	dir    string
	out    suite.Log
}

// startTLSWorker starts with the certificate named worker, and awaits a first job.
func startTLSWorker(t *testing.T, server *kit.Client, addr string, from *kit.Certificates) *tlsWorker {
	w := &tlsWorker{t: t, server: server, dir: t.TempDir()}
	w.install(from, "ca.crt", "worker.crt", "worker.key")
	cmd := kit.Command(t, kit.Binary, "work", "s", "g", "--addr", addr, "--tls",
		"--cacert", filepath.Join(w.dir, "ca.crt"), "--cert", filepath.Join(w.dir, "cert.crt"),
		"--key", filepath.Join(w.dir, "cert.key"), "--", "cat")
	cmd.Stdout = &w.out
	suite.Start(t, cmd)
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

func (w *tlsWorker) runs(job string) {
	w.server.Do("XADD", "s", "*", "name", job)
	kit.Until(w.t, job, func() bool { return strings.Contains(w.out.String(), job) })
}

func (w *tlsWorker) reconnects(job string) {
	w.server.Do("CLIENT", "KILL", "TYPE", "normal")
	w.runs(job)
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
			w := startTLSWorker(t, c, "127.0.0.1:"+port, old)
			w.install(renewed, early...)
			w.reconnects("too early")
			c.Want("+OK", "CONFIG", "SET", "tls-cert-file", renewed.Path("server.crt"),
				"tls-key-file", renewed.Path("server.key"), "tls-ca-cert-file", renewed.Path("ca.crt"))
			w.install(renewed, "ca.crt", "worker.crt", "worker.key")
			w.reconnects("renewed")
		})
	}
}

func TestWorkGetsACertificateBeforeItsUserExists(t *testing.T) {
	t.Parallel()
	certs := kit.NewCertificates(t, "worker", "next")
	port := kit.FreePort(t)
	c := kit.StartStreamd(t, kit.Binary, append(certs.Flags(port), "--tls-auth-clients-user", "CN")...).Client()
	c.RunLines("ACL SETUSER worker on ~* &* +@all")
	c.Want("+OK", "CONFIG", "SET", "requirepass", "secret")
	otherPort := kit.FreePort(t)
	other := kit.StartStreamd(t, kit.Binary, kit.NewCertificates(t).Flags(otherPort)...).Client()
	var misroutes atomic.Bool
	link := startRoutedLink(t, func() string {
		if misroutes.Swap(false) {
			return "127.0.0.1:" + otherPort
		}
		return "127.0.0.1:" + port
	}, 0)
	w := startTLSWorker(t, c, link.addr, certs)
	w.install(certs, "next.crt", "next.key")
	w.reconnects("too early")
	var cuts atomic.Int64
	link.breaks.Store(new(func(bytes []byte) bool {
		const handshake = 22 // the type of a TLS record
		return bytes[0] == handshake && cuts.Add(1) == 1
	}))
	w.reconnects("after a hang-up")
	misroutes.Store(true)
	w.reconnects("after a server of another authority")
	other.Want("+OK", "CONFIG", "SET", "tls-cert-file", certs.Path("server.crt"), "tls-key-file", certs.Path("server.key"))
	misroutes.Store(true)
	w.reconnects("after a server that refuses the client")
}

// pickyProxy ends TLS as nginx does: it hangs up on a client whose certificate it does not admit.
type pickyProxy struct {
	addr     string
	admitted atomic.Pointer[x509.Certificate]
	alerts   atomic.Bool // the next handshake ends with an alert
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

func TestWorkRenewsBehindAProxyThatHangsUp(t *testing.T) {
	t.Parallel()
	certs := kit.NewCertificates(t, "next")
	authority := kit.Must[*peer.Authority](t)(peer.NewAuthority("test", time.Now()))
	kit.Equal(t, "an expired certificate", authority.SaveClient(certs.Dir, "worker", time.Now().AddDate(-30, 0, 0)), nil)
	p := kit.StartStreamd(t, kit.Binary)
	proxy := startPickyProxy(t, certs, p.Sock)
	w := startTLSWorker(t, p.Client(), proxy.addr, certs)
	w.install(certs, "next.crt", "next.key")
	proxy.admit(certs, "next")
	w.reconnects("renewed")
}

func TestWorkReturnsToTheCertificateThatAProxyAdmits(t *testing.T) {
	t.Parallel()
	certs := kit.NewCertificates(t, "worker")
	p := kit.StartStreamd(t, kit.Binary)
	proxy := startPickyProxy(t, certs, p.Sock)
	w := startTLSWorker(t, p.Client(), proxy.addr, certs)
	w.install(kit.NewCertificates(t, "worker"), "worker.crt", "worker.key")
	proxy.alerts.Store(true)
	w.reconnects("after an alert")
}

// A renewal can fall between the search for the leader and the connection to it.
func TestWorkOutlastsARefusedHandshake(t *testing.T) {
	t.Parallel()
	right, wrong := kit.NewCertificates(t, "worker"), kit.NewCertificates(t)
	port, otherPort := kit.FreePort(t), kit.FreePort(t)
	p := kit.StartStreamd(t, kit.Binary, right.Flags(port)...)
	kit.StartStreamd(t, kit.Binary, wrong.Flags(otherPort)...)
	connections := 0
	link := startRoutedLink(t, func() string {
		connections++
		if connections%2 == 0 && connections <= 6 {
			return "127.0.0.1:" + otherPort
		}
		return "127.0.0.1:" + port
	}, 0)
	p.Client().RunLines("XADD s * name first")
	kit.WantRun(t, 0, "first", "work", "s", "g", "--until-empty", "--addr", link.addr, "--tls", "--cacert", right.Path("ca.crt"),
		"--cert", right.Path("worker.crt"), "--key", right.Path("worker.key"), "--", "cat")
}
