package http

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/executortest"
)

// rig is a server in memory with its monitoring.
type rig struct {
	t    testing.TB
	st   *settings.Settings
	node *session.Node
	ex   *executor.Executor
	http *Server
	log  bytes.Buffer
	disk *crashfs.FS

	scrapes []string     // results of figures so far
	ahead   atomic.Int64 // nanoseconds by which the clock of the server is ahead
	settled int          // jobs that settle has added
}

func newRig(t testing.TB, pairs ...string) *rig {
	t.Helper()
	st := executortest.Settings(t, pairs...)
	r := &rig{t: t, st: st, node: executortest.Node(st), disk: crashfs.New()}
	logger := slog.New(slog.NewTextHandler(&r.log, nil))
	log := executortest.OpenLog(t, aof.Options{FS: r.disk})
	journal := aof.NewLocal(log, nil, nil)
	t.Cleanup(func() { _ = journal.Close() })
	r.ex = executortest.New(executor.Options{
		Node: r.node, Log: log, Journal: journal, Logger: logger,
		Clock: func() time.Time { return time.Now().Add(time.Duration(r.ahead.Load())) },
	})
	syncs := func() aof.TimingStats { return aof.TimingStats{Count: 3} }
	var err error
	if r.http, err = Listen(nil, Options{Settings: st, Logger: logger, Source: Source{Executor: r.ex, Syncs: syncs}}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.http.Close)
	return r
}

// do runs commands, each written as an inline one.
func (r *rig) do(commands ...string) {
	r.t.Helper()
	client := r.ex.NewClient(executor.ClientOptions{User: session.DefaultUser})
	defer client.Close()
	for _, command := range commands {
		if v, err := client.Do(context.Background(), strings.Fields(command)...); err != nil || v.Err() != nil {
			r.t.Fatalf("%s: %s, %v", command, v, err)
		}
	}
}

// request describes an HTTP request.
type request struct {
	path, from, host, user, password string
}

func (r *rig) ask(q request) *httptest.ResponseRecorder {
	req := httptest.NewRequest(http.MethodGet, q.path, nil)
	req.RemoteAddr = "127.0.0.1:5000"
	req.Host = "localhost:9121"
	if q.from != "" {
		req.RemoteAddr = net.JoinHostPort(q.from, "5000")
	}
	if q.host != "" {
		req.Host = q.host
	}
	if q.user != "" || q.password != "" {
		req.SetBasicAuth(q.user, q.password)
	}
	w := httptest.NewRecorder()
	r.http.http.Handler.ServeHTTP(w, req.WithContext(withConn(req.Context(), &conn{server: r.http})))
	return w
}

// figures returns the lines of /metrics about streamd, without the comments.
func (r *rig) figures() string {
	r.t.Helper()
	w := r.ask(request{path: "/metrics"})
	if w.Code != http.StatusOK {
		r.t.Fatalf("%d: %s", w.Code, w.Body)
	}
	var b strings.Builder
	for line := range strings.Lines(w.Body.String()) {
		if strings.HasPrefix(line, "streamd_") {
			b.WriteString(line)
		}
	}
	r.scrapes = append(r.scrapes, b.String())
	return b.String()
}

func (r *rig) has(figures string, lines ...string) {
	r.t.Helper()
	for _, line := range lines {
		if !strings.Contains("\n"+figures, "\n"+line+"\n") {
			r.t.Errorf("there is no line %q in\n%s", line, figures)
		}
	}
}
