package loop_test

import (
	"bufio"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/certs"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/loop"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/tests/executortest"
	"github.com/streamd/streamd/tests/suite"
)

// patience is how long a test waits for what must come.
const patience = suite.Timeout

// rig is a shard with loops, on a unix socket and a TCP port, and files in memory.
type rig struct {
	t      *testing.T
	fs     *crashfs.FS
	log    *aof.Log
	sock   string
	tcp    string // host:port
	tls    string // likewise, where certificates are set
	node   *session.Node
	ex     *executor.Executor
	all    []*loop.Loop
	exit   chan struct{}
	memory atomic.Int64 // that the process may take
}

func newRig(t *testing.T, loops int, pairs ...string) *rig {
	t.Helper()
	return newRigOf(t, rigOptions{loops: loops}, pairs...)
}

type rigOptions struct {
	loops      int
	replicated bool             // the shard has no journal before a group joins it
	clock      func() time.Time // nil: the real one
	prepare    func(*loop.Loop) // if set, it gets each loop before the loop starts
}

// newRigOf is newRig with more options. With an absolute dir among the settings, the log is on the
// real disk.
func newRigOf(t *testing.T, o rigOptions, pairs ...string) *rig {
	t.Helper()
	dir := suite.ShortDir(t)
	st := executortest.Settings(t, pairs...)
	r := &rig{t: t, fs: crashfs.New(), sock: filepath.Join(dir, "s"), exit: make(chan struct{})}
	fsync, _ := st.Get("appendfsync")
	policy, _ := aof.ParsePolicy(fsync)
	options := aof.Options{FS: r.fs, Policy: policy, Spawn: func(f func()) { f() }} // so only the log itself syncs
	if filepath.IsAbs(st.Dir()) {
		options.FS = aof.OS()
		options.Dir = st.Dir()
	}
	log := executortest.OpenLog(t, options)
	r.log = log
	var all []*loop.Loop
	wake := func() {
		for _, l := range all {
			l.Wake()
		}
	}
	logger := slog.New(slog.DiscardHandler)
	journal := aof.NewLocal(log, func(uint64) { wake() }, func(error) { wake() })
	r.node = executortest.Node(st)
	r.ex = executortest.New(executor.Options{Node: r.node, Log: log, Journal: journal, Logger: logger, Replicated: o.replicated,
		Clock: o.clock, Exit: func() { close(r.exit) }, Sooner: func() { all[0].Sooner() }, MemoryLimit: r.memory.Load})
	for i := range o.loops {
		l, err := loop.New(r.ex, r.node, st, logger, i == 0)
		if err != nil {
			t.Fatal(err)
		}
		if o.prepare != nil {
			o.prepare(l)
		}
		l.SizeSockets()
		all = append(all, l)
	}
	listener, err := loop.Listen(all, []string{"127.0.0.1:0"}, r.sock, 0, logger)
	if err != nil {
		t.Fatal(err)
	}
	r.all, r.tcp = all, listener.Addrs()[0]
	if st.TLS().Cert != "" {
		store, err := certs.Open(st.TLS(), logger)
		if err == nil {
			err = listener.ListenTLS([]string{"127.0.0.1:0"}, store)
		}
		if err != nil {
			t.Fatal(err)
		}
		r.tls = listener.Addrs()[2]
	}
	for _, l := range all {
		l.Start()
	}
	t.Cleanup(func() {
		for _, l := range all {
			l.Stop()
		}
		for _, l := range all {
			l.Wait()
		}
		_ = listener.Close()
		r.ex.Close()
		_ = journal.Close()
		for _, l := range all {
			l.Close()
		}
	})
	return r
}

// patientConn gives each read and write its own deadline, so a slow machine does not fail a test
// that makes progress.
type patientConn struct {
	*net.UnixConn
	wait time.Duration // for a read
}

func (c *patientConn) Read(b []byte) (int, error) {
	_ = c.SetReadDeadline(time.Now().Add(c.wait)) // Read reports a closed connection
	return c.UnixConn.Read(b)
}

func (c *patientConn) Write(b []byte) (int, error) {
	written := 0
	for piece := range slices.Chunk(b, 1<<20) {
		_ = c.SetWriteDeadline(time.Now().Add(patience)) // Write reports a closed connection
		n, err := c.UnixConn.Write(piece)
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}

// client is a connection that a test drives by hand.
type client struct {
	t    testing.TB
	conn *patientConn
	in   *resp.Reader
	w    *bufio.Writer
}

func (r *rig) client() *client {
	r.t.Helper()
	c, err := suite.DialUnix(r.sock)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { c.Close() })
	conn := &patientConn{UnixConn: c.(*net.UnixConn), wait: patience}
	_ = conn.SetWriteBuffer(loop.SendBufferBytes) // the server may have closed the connection already
	return &client{r.t, conn, resp.NewReader(conn), bufio.NewWriter(conn)}
}

func (c *client) send(words ...string) {
	if _, err := c.conn.Write(resp.AppendRequest(nil, words...)); err != nil {
		c.t.Errorf("send %s: %v", words[0], err)
	}
}

// taken waits until the loop has read all that was sent.
func (c *client) taken() {
	c.t.Helper()
	raw, err := c.conn.SyscallConn()
	if err != nil {
		c.t.Fatal(err)
	}
	left := 1
	for deadline := time.Now().Add(patience); left > 0 && err == nil; <-time.After(time.Millisecond) {
		if time.Now().After(deadline) {
			c.t.Fatalf("%d bytes are not read", left)
		}
		if failed := raw.Control(func(fd uintptr) { left, err = loop.Unacknowledged(int(fd)) }); failed != nil {
			err = failed
		}
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// again sends a command as go-redis does, until it is not refused for load, and returns the reply.
func (c *client) again(words ...string) string {
	for deadline := time.Now().Add(patience); ; <-time.After(8 * time.Millisecond) {
		c.send(words...)
		if got := c.read(); !strings.HasPrefix(got, "-TRYAGAIN ") || time.Now().After(deadline) {
			return got
		}
	}
}

// read returns the next reply in the notation of transcripts, or the error.
func (c *client) read() string {
	v, err := c.in.Read()
	if err != nil {
		return err.Error()
	}
	return v.String()
}

func (c *client) want(reply string, words ...string) {
	c.t.Helper()
	if len(words) > 0 {
		c.send(words...)
	}
	if got := c.read(); got != reply {
		c.t.Errorf("%v: %s, want %s", words, got, reply)
	}
}

// silent fails if anything comes within a moment.
func (c *client) silent() {
	c.t.Helper()
	c.conn.wait = 50 * time.Millisecond
	if v, err := c.in.Read(); !os.IsTimeout(err) {
		c.t.Errorf("%s (%v), want nothing", v, err)
	}
	c.conn.wait = patience
}

// until repeats a query until it answers as wanted.
func (c *client) until(reply string, words ...string) {
	c.t.Helper()
	got := ""
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
		c.send(words...)
		if got = c.read(); got == reply {
			return
		}
	}
	c.t.Fatalf("%v: still %s, want %s", words, got, reply)
}

// info returns a field of INFO clients.
func (c *client) info(name string) string {
	c.send("INFO", "clients")
	_, rest, _ := strings.Cut(c.read(), name+":")
	value, _, _ := strings.Cut(rest, `\r`)
	return value
}

func (c *client) untilInfo(name string, want int) {
	c.t.Helper()
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
		if c.info(name) == strconv.Itoa(want) {
			return
		}
	}
	c.t.Fatalf("%s is not %d", name, want)
}
