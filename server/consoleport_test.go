package server

import (
	"log/slog"
	"net"
	"strconv"
	"testing"

	"github.com/streamd/streamd/server/settings"
)

// TestConsolePort: the console gets its usual port only where clients come in at 127.0.0.1 too, and
// a port that is taken is no error.
func TestConsolePort(t *testing.T) {
	listen := func() (net.Listener, int) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		return l, l.Addr().(*net.TCPAddr).Port
	}
	for _, tt := range []struct {
		bind          string
		taken, served bool
	}{{"127.0.0.1", false, true}, {"0.0.0.0", false, true}, {"127.0.0.1", true, false}, {"::1", false, false}} {
		clients, port := listen()
		console, consolePort := listen()
		st, _, err := settings.Load("", nil, []settings.Pair{
			{Name: "dir", Value: t.TempDir()}, {Name: "port", Value: strconv.Itoa(port)}, {Name: "bind", Value: "-" + tt.bind},
			{Name: "unixsocket", Value: t.TempDir() + "/s"},
		})
		_ = clients.Close()
		if !tt.taken {
			_ = console.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
		s, err := OpenWith(st, slog.New(slog.DiscardHandler), Options{ConsolePort: consolePort})
		if err != nil {
			t.Fatal(err)
		}
		if got := s.ConsoleAddr(); (got == console.Addr().String()) != tt.served || !tt.served && got != "" {
			t.Errorf("%+v: the console is at %q", tt, got)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}
