package server_test

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/suite"
)

// client is a connection whose replies are compared as they are on the wire.
type client struct {
	t *testing.T
	c net.Conn
	r *bufio.Reader
}

func dial(t *testing.T, socket string) *client {
	t.Helper()
	c, err := net.Dial("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return &client{t, c, bufio.NewReader(c)}
}

func (c *client) send(line string) {
	c.t.Helper()
	if _, err := io.WriteString(c.c, line+"\r\n"); err != nil {
		c.t.Fatal(err)
	}
}

func (c *client) hears(want string) {
	c.t.Helper()
	if got, err := c.r.ReadString('\n'); err != nil || strings.TrimSuffix(got, "\r\n") != want {
		c.t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

func (c *client) ask(line, want string) {
	c.t.Helper()
	c.send(line)
	c.hears(want)
}

// loading is a server that is opening its log on a disk where reads hang until letGo is called.
type loading struct {
	socket string
	letGo  func()
	opened chan error
	server *server.Server // valid after opened has a value
}

func openSlowly(ctx context.Context, t *testing.T, fs *crashfs.FS) *loading {
	t.Helper()
	l := &loading{socket: filepath.Join(suite.ShortDir(t), "s"), opened: make(chan error, 1)}
	st, _, err := settings.Load("", nil, []settings.Pair{
		{Name: "port", Value: "0"},
		{Name: "dir", Value: "/data"},
		{Name: "unixsocket", Value: l.socket},
		{Name: "enable-debug-command", Value: "yes"},
	})
	if err != nil {
		t.Fatal(err)
	}
	reads, free := make(chan struct{}), make(chan struct{})
	l.letGo = sync.OnceFunc(func() { close(free) })
	t.Cleanup(l.letGo)
	begun := sync.OnceFunc(func() { close(reads) })
	fs.SetHook(func(op crashfs.Op) error {
		if op.Kind == crashfs.Read && op.Len > 4096 { // more than a header
			begun()
			<-free
		}
		return nil
	})
	go func() {
		s, err := server.OpenContext(ctx, st, slog.New(slog.DiscardHandler), server.Options{FS: fs})
		l.server = s
		l.opened <- err
	}()
	<-reads
	return l
}

// TestLoading: clients that connect while the data is read get LOADING. Afterwards the same
// connections are served.
func TestLoading(t *testing.T) {
	const refused = "-LOADING Redis is loading the dataset in memory"
	l := openSlowly(context.Background(), t, written(t, [][]byte{payload(3, 100), payload(4, 100)}))
	c, admin, listener, publisher := dial(t, l.socket), dial(t, l.socket), dial(t, l.socket), dial(t, l.socket)
	for _, test := range []struct{ request, reply string }{
		{"PING", refused},
		{"XLEN s", refused},
		{"SET k v", refused},
		{"DBSIZE", refused},
		{"FLUSHALL", refused},
		{"EVAL 'return 1' 0", refused},
		{"SAVE", refused},
		{"BGSAVE", refused},
		{"BGREWRITEAOF", refused},
		{"WAIT 0 0", refused},
		{"XREAD BLOCK 0 STREAMS s $", refused},
		{"SELECT 0", "+OK"},
		{"ECHO a", "$1"},
		{"", "a"},
		{"AUTH x y", "-WRONGPASS invalid username-password pair or user is disabled."},
		{"CONFIG SET stream-node-max-entries 7", "+OK"},
		{"CONFIG SET appendfsync no", "+OK"},
		{"DEBUG RELOAD", refused},
		{"DEBUG DIGEST", refused},
		{"MULTI", "+OK"},
		{"XLEN s", refused},
		{"EXEC", "-EXECABORT Transaction discarded because of previous errors."},
		{"WATCH s", "+OK"},
		{"nosuch", "-ERR unknown command 'nosuch'"},
	} {
		if test.request != "" {
			c.send(test.request)
		}
		c.hears(test.reply)
	}
	admin.send("INFO persistence")
	info := ""
	for !strings.HasSuffix(info, "\r\n\r\n") {
		line, err := admin.r.ReadString('\n')
		if err != nil {
			t.Fatal(err)
		}
		info += line
	}
	for _, want := range []string{
		"\nloading:1\r\n",
		"\nloading_start_time:",
		"\nloading_total_bytes:10",
		"\nloading_loaded_bytes:",
		"\nloading_loaded_perc:",
	} {
		if !strings.Contains(info, want) {
			t.Errorf("INFO lacks %q:\n%s", want, info)
		}
	}
	listener.ask("SUBSCRIBE news", "*3")
	for _, line := range []string{"$9", "subscribe", "$4", "news", ":1"} {
		listener.hears(line)
	}
	admin.ask("CLIENT PAUSE 3600000 WRITE", "+OK")
	publisher.send("PUBLISH news x") // waits for CLIENT UNPAUSE

	l.letGo()
	if err := <-l.opened; err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- l.server.Serve() }()
	admin.ask("XLEN s", ":7")
	admin.ask("PING", "+PONG")
	admin.ask("CLIENT UNPAUSE", "+OK")
	publisher.hears(":1")
	for _, line := range []string{"*3", "$7", "message", "$4", "news", "$1", "x"} {
		listener.hears(line)
	}
	c.ask("MULTI", "+OK")
	c.ask("XLEN s", "+QUEUED")
	c.ask("EXEC", "*1") // nobody has changed s since WATCH
	c.hears(":7")
	l.server.Stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// TestStopWhileLoading: a server that is still reading its data stops cleanly by SHUTDOWN or its
// context, and leaves the data unchanged.
func TestStopWhileLoading(t *testing.T) {
	fs := written(t, [][]byte{payload(3, 100)})
	for _, by := range []string{"SHUTDOWN SAVE", "context"} {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		l := openSlowly(ctx, t, fs)
		c := dial(t, l.socket)
		if by == "context" {
			cancel()
		} else {
			c.send("SELECT 0\r\n" + by) // both are carried out in one round
			c.hears("+OK")
		}
		l.letGo()
		if err := <-l.opened; !errors.Is(err, server.ErrStopped) {
			t.Errorf("%s: %v", by, err)
		}
		// The kernel closes the connection of a client that was not accepted yet.
		if got, err := c.r.ReadString('\n'); got != "" || err != io.EOF && !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%s: the client got %q, %v", by, got, err)
		}
	}
	s, err := open(t, fs)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
