package server_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/settings"
)

// TestFailedFirstStart: if files of a Redis are missing, each start fails, until they are back.
// None begins without data.
func TestFailedFirstStart(t *testing.T) {
	dir := t.TempDir()
	logs := filepath.Join(dir, "appendonlydir")
	if err := os.Mkdir(logs, 0o700); err != nil {
		t.Fatal(err)
	}
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(logs, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("appendonly.aof.manifest", "file appendonly.aof.1.incr.aof seq 1 type i\n")
	open := func() (*server.Server, error) {
		// the parameters of the state differ from the defaults, so that the log has something at
		// once
		st, _, err := settings.Load("", nil, []settings.Pair{{Name: "port", Value: "0"}, {Name: "dir", Value: dir},
			{Name: "unixsocket", Value: filepath.Join(dir, "s")}, {Name: "stream-node-max-entries", Value: "7"}})
		if err != nil {
			t.Fatal(err)
		}
		return server.Open(st, slog.New(slog.DiscardHandler))
	}
	for range 2 {
		if s, err := open(); err == nil || !strings.Contains(err.Error(), "appendonly.aof.1.incr.aof") {
			t.Fatalf("%v, %v", s, err)
		}
	}
	write("appendonly.aof.1.incr.aof", "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n")
	s, err := open()
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error)
	go func() { served <- s.Serve() }()
	c := dial(t, filepath.Join(dir, "s"))
	c.ask("GET k", "$1")
	c.hears("v")
	s.Stop()
	if err := <-served; err != nil {
		t.Error(err)
	}
}
