// Package servertest gives a Go test its own streamd server, in the process of the test.
//
//	rdb := redis.NewClient(&redis.Options{Addr: servertest.Start(t)})
package servertest

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/settings"
)

// Start runs an empty server until the test ends, and returns its address on loopback. The server
// keeps its data in memory, and ignores the environment. Each directive is a line of a
// configuration file, such as "requirepass secret".
func Start(t testing.TB, directives ...string) (addr string) {
	t.Helper()
	srv, err := open(t.TempDir(), directives)
	for tries := 1; errors.Is(err, syscall.EADDRINUSE) && tries < 10; tries++ {
		srv, err = open(t.TempDir(), directives) // another program took the port meanwhile
	}
	if err != nil {
		t.Fatalf("start streamd: %v", err)
	}
	served := make(chan error, 1)
	go func() { served <- srv.Serve() }()
	t.Cleanup(func() {
		srv.Stop()
		if err := <-served; err != nil {
			t.Errorf("streamd: %v", err)
		}
	})
	return srv.Addrs()[0]
}

func open(dir string, directives []string) (*server.Server, error) {
	port, err := freePort()
	if err != nil {
		return nil, fmt.Errorf("find a free port: %w", err)
	}
	conf, _, err := settings.Read(settings.Sources{
		Defaults: []settings.Pair{
			{Name: "bind", Value: "127.0.0.1"},
			{Name: "port", Value: port},
			{Name: "http-port", Value: "0"},
			{Name: "appendonly", Value: "no"},
			{Name: "save", Value: ""},
			{Name: "dir", Value: dir},
		},
		Stdin: strings.NewReader(strings.Join(directives, "\n")),
	})
	if err != nil {
		return nil, err
	}
	return server.Open(conf, slog.New(slog.DiscardHandler))
}

// freePort asks the kernel for a port, because the server reads port 0 as "no TCP".
func freePort() (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return strconv.Itoa(l.Addr().(*net.TCPAddr).Port), l.Close()
}
