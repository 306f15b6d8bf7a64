// Package inprocess runs a server in the process of a test. Unlike the public package servertest,
// it lets the test choose the disk and the clock, and read the log.
package inprocess

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/suite"
)

// Server is a server that listens on a unix socket.
type Server struct {
	*server.Server
	Socket string
	Log    *suite.Log
	Done   chan struct{} // closed when Serve has returned

	t   testing.TB
	err error // valid when Done is closed
}

// Open opens a server. Each line is a setting's name, a blank and a value, or else a variable of
// the environment, NAME=value. The default of dir is /data on o.FS, or a temporary directory.
func Open(t testing.TB, o server.Options, lines ...string) (*Server, error) {
	t.Helper()
	root := suite.ShortDir(t)
	dir := filepath.Join(root, "data")
	if o.FS != nil {
		dir = "/data"
	}
	var pairs []settings.Pair
	var environ []string
	for _, line := range append([]string{"port 0", "unixsocket " + root + "/s", "dir " + dir}, lines...) {
		if name, value, _ := strings.Cut(line, " "); strings.Contains(name, "=") {
			environ = append(environ, line)
		} else {
			pairs = append(pairs, settings.Pair{Name: name, Value: value})
		}
	}
	conf, _, err := settings.Load("", environ, pairs)
	if err != nil {
		return nil, err
	}
	s := &Server{Socket: conf.UnixSocket(), Log: &suite.Log{}, Done: make(chan struct{}), t: t}
	s.Server, err = server.OpenWith(conf, slog.New(slog.NewTextHandler(s.Log, nil)), o)
	return s, err
}

// Run serves until End, or the end of the test. The server may fail.
func (s *Server) Run() {
	go func() {
		s.err = s.Serve()
		close(s.Done)
	}()
	s.t.Cleanup(func() { _ = s.End() })
}

// End stops a server that runs, and returns the result of Serve. It may be called twice.
func (s *Server) End() error {
	s.Stop()
	<-s.Done
	return s.err
}

// Start opens and runs a server. The test fails if the server does.
func Start(t testing.TB, o server.Options, lines ...string) *Server {
	t.Helper()
	s, err := Open(t, o, lines...)
	if err != nil {
		t.Fatal(err)
	}
	s.Run()
	t.Cleanup(func() {
		if err := s.End(); err != nil {
			t.Errorf("%v\n%s", err, s.Log)
		}
	})
	return s
}
