package server

import (
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"testing"

	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/suite"
)

// TestConsolePort: the console gets its usual port only where clients come in at 127.0.0.1 too, and
// a port that is taken is no error.
func TestConsolePort(t *testing.T) {
	suite.NeedFiles(t, minConsoleFiles)
	for _, tt := range []struct {
		bind          string
		taken, served bool
	}{{"127.0.0.1", false, true}, {"0.0.0.0", false, true}, {"127.0.0.1", true, false}, {"::1", false, false}} {
		port := suite.FreePort(t)
		consolePort := suite.FreePort(t)
		console := fmt.Sprint("127.0.0.1:", consolePort)
		if tt.taken {
			l, err := net.Listen("tcp", console)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = l.Close() })
		}
		st, _, err := settings.Load("", nil, []settings.Pair{
			{Name: "dir", Value: t.TempDir()}, {Name: "port", Value: strconv.Itoa(port)}, {Name: "bind", Value: "-" + tt.bind},
			{Name: "unixsocket", Value: suite.ShortDir(t) + "/s"},
		})
		if err != nil {
			t.Fatal(err)
		}
		s, err := OpenWith(st, slog.New(slog.DiscardHandler), Options{ConsolePort: consolePort})
		if err != nil {
			t.Fatal(err)
		}
		if got := s.ConsoleAddr(); (got == console) != tt.served || !tt.served && got != "" {
			t.Errorf("%+v: the console is at %q", tt, got)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}
