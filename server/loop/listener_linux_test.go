package loop

import (
	"errors"
	"log/slog"
	"path/filepath"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/suite"
)

const testBacklog = 7

// listenIdly listens for a loop that never runs, so nothing is accepted.
func listenIdly(t *testing.T, tcp []string, path string) (*Listener, error) {
	t.Helper()
	backlog := settings.Pair{Name: "tcp-backlog", Value: strconv.Itoa(testBacklog)}
	st, _, err := settings.Load("", nil, []settings.Pair{backlog})
	if err != nil {
		t.Fatal(err)
	}
	p, err := newPoller(false, false)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.free)
	ln, err := Listen([]*Loop{{settings: st, poller: p}}, tcp, path, 0, slog.New(slog.DiscardHandler))
	if err == nil {
		t.Cleanup(func() { _ = ln.Close() })
	}
	return ln, err
}

// TestBacklog: tcp-backlog is the length of the queue in which connections wait to be accepted.
func TestBacklog(t *testing.T) {
	ln, err := listenIdly(t, []string{"127.0.0.1:0"}, "")
	if err != nil {
		t.Fatal(err)
	}
	for fd := range ln.sockets {
		// For a listening socket, this field has the length of its queue.
		if info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO); err != nil || info.Sacked != testBacklog {
			t.Errorf("%+v, %v", info, err)
		}
	}
}

// TestSocketOfBusyServer: a second server leaves the socket of a first one alone, even if the first
// accepts nothing and its queue is full.
func TestSocketOfBusyServer(t *testing.T) {
	path := filepath.Join(suite.ShortDir(t), "s")
	if _, err := listenIdly(t, nil, path); err != nil {
		t.Fatal(err)
	}
	for i := range 2 * testBacklog { // each attempt takes a place in the queue
		if _, err := listenIdly(t, nil, path); !errors.Is(err, errSocketInUse) {
			t.Fatalf("attempt %d: %v", i+1, err)
		}
	}
}
