package kit

import (
	"testing"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/tests/inprocess"
)

// Hosted is a server inside the test, on files in memory that fail on request.
type Hosted struct {
	*inprocess.Server
	*Process
	FS *crashfs.FS
}

// Host runs a server on fs inside the test.
func Host(t *testing.T, fs *crashfs.FS, o server.Options, lines ...string) *Hosted {
	t.Helper()
	o.FS = fs
	s := Must[*inprocess.Server](t)(inprocess.Open(t, o, append(lines, "enable-debug-command yes")...))
	s.Run()
	return &Hosted{s, &Process{T: t, Sock: s.Socket, Log: s.Log}, fs}
}
