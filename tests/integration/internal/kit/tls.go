package kit

import (
	"crypto/tls"
	"errors"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/peer"
	"github.com/streamd/streamd/tests/suite"
)

// Certificates has the files of an authority, a server and clients.
type Certificates struct {
	t   *testing.T
	Dir string
}

// NewCertificates issues certificates for a server and the named clients.
func NewCertificates(t *testing.T, clients ...string) *Certificates {
	t.Helper()
	c := &Certificates{t, suite.ShortDir(t)}
	now := time.Now()
	ca, err := peer.NewAuthority("test", now)
	if err == nil {
		err = errors.Join(ca.Save(c.Dir), ca.SaveServer(c.Dir, "server", []string{"localhost", "127.0.0.1"}, now))
	}
	for _, name := range clients {
		err = errors.Join(err, ca.SaveClient(c.Dir, name, now))
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Path returns the path of one of the files.
func (c *Certificates) Path(file string) string { return filepath.Join(c.Dir, file) }

// Server returns the settings of a server with a TLS port.
func (c *Certificates) Server(port string) []string {
	return []string{"tls-port " + port, "tls-cert-file " + c.Path("server.crt"),
		"tls-key-file " + c.Path("server.key"), "tls-ca-cert-file " + c.Path("ca.crt")}
}

// Flags returns the same settings as command line flags.
func (c *Certificates) Flags(port string) (flags []string) {
	for _, line := range c.Server(port) {
		flags = append(flags, strings.SplitN("--"+line, " ", 2)...)
	}
	return flags
}

// Client returns the configuration of a client with the named certificate, or without one for "".
func (c *Certificates) Client(name string) *tls.Config {
	c.t.Helper()
	config := &tls.Config{ServerName: "localhost", InsecureSkipVerify: true} // server/certs tests this
	if name != "" {
		pair, err := tls.LoadX509KeyPair(c.Path(name+".crt"), c.Path(name+".key"))
		if err != nil {
			c.t.Fatal(err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config
}

// SecureConn is a TLS connection that gives tests access to its socket.
type SecureConn struct{ *tls.Conn }

func (c SecureConn) SyscallConn() (syscall.RawConn, error) {
	return c.NetConn().(syscall.Conn).SyscallConn()
}

// Dial opens a TLS connection.
func (c *Certificates) Dial(addr, name string) *Client {
	c.t.Helper()
	conn, err := tls.Dial("tcp", addr, c.Client(name))
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = conn.Close() })
	return NewClient(c.t, SecureConn{conn})
}
