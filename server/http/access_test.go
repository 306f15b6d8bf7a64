package http

import (
	"net/http"
	"strings"
	"testing"

	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// TestAccess sends requests with all kinds of logins, addresses and host names.
func TestAccess(t *testing.T) {
	const ok, unauthorized, forbidden = http.StatusOK, http.StatusUnauthorized, http.StatusForbidden
	open := newRig(t)
	closed := newRig(t, "requirepass", "secret")
	closed.do("ACL SETUSER watcher on >w +info +xinfo %R~jobs:*", "ACL SETUSER worker on >w +@stream ~*", "ACL SETUSER off >w +@all")
	unprotected := newRig(t, "protected-mode", "no")
	const far = "203.0.113.7" // reserved for documentation
	for _, tt := range []struct {
		r    *rig
		q    request
		code int
		want string
	}{
		{open, request{path: "/metrics"}, ok, "streamd_ready 1"},
		{open, request{path: "/metrics", from: "::1"}, ok, "streamd_ready 1"},
		{open, request{path: "/metrics", host: "[::1]:9121"}, ok, "streamd_ready 1"},
		{open, request{path: "/metrics", host: "evil.example:9121"}, forbidden, "ask by address or as localhost"},
		{open, request{path: "/metrics", from: far}, forbidden, "protected mode"},
		{open, request{path: "/debug/pprof/", from: far}, forbidden, "protected mode"},
		{open, request{path: "/debug/pprof/"}, ok, "goroutine"},
		{open, request{path: "/debug/pprof/cmdline"}, http.StatusNotFound, ""},
		{open, request{path: "/version"}, ok, `"version"`},
		{open, request{path: "/readyz", from: far}, ok, "ready"},
		{open, request{path: "/livez", from: far}, ok, "ok"},
		{open, request{path: "/nothing"}, http.StatusNotFound, ""},
		{unprotected, request{path: "/metrics", from: far, host: "streams.example"}, ok, "streamd_ready 1"},
		{closed, request{path: "/metrics"}, unauthorized, "give the name and the password"},
		{closed, request{path: "/metrics", password: "secret"}, ok, "streamd_ready 1"},
		{closed, request{path: "/metrics", user: "default", password: "secret", from: far, host: "streams.example"}, ok, "streamd_ready 1"},
		{closed, request{path: "/metrics", user: "default", password: "wrong"}, unauthorized, "WRONGPASS"},
		{closed, request{path: "/metrics", user: "off", password: "w"}, unauthorized, "WRONGPASS"},
		{closed, request{path: "/metrics", user: "worker", password: "w"}, forbidden, "NOPERM"},
		{closed, request{path: "/metrics", user: "watcher", password: "w"}, ok, "streamd_ready 1"},
		{closed, request{path: "/debug/pprof/heap", user: "watcher", password: "w"}, forbidden, "NOPERM"},
		{closed, request{path: "/version"}, unauthorized, ""},
		{closed, request{path: "/livez"}, ok, "ok"},
	} {
		w := tt.r.ask(tt.q)
		if w.Code != tt.code || !strings.Contains(w.Body.String(), tt.want) {
			t.Errorf("%+v: %d, want %d; %s", tt.q, w.Code, tt.code, w.Body)
		}
		if challenged := w.Header().Get("WWW-Authenticate") != ""; challenged != (tt.code == unauthorized) {
			t.Errorf("%+v: %v", tt.q, w.Header())
		}
	}
	if n := closed.node.Clients.Count(); n != 0 {
		t.Errorf("%d clients are left", n)
	}
}

// TestStreamsOfUser: users see only the streams that they may read.
func TestStreamsOfUser(t *testing.T) {
	r := newRig(t, "requirepass", "secret")
	r.do("ACL SETUSER watcher on >w +info +xinfo %R~jobs:*", "XADD jobs:a 1-1 a 1", "XADD mine 1-1 a 1")
	body := r.ask(request{path: "/metrics", user: "watcher", password: "w"}).Body.String()
	r.has(body, `streamd_streams 1`, `streamd_stream_entries{db="0",stream="jobs:a"} 1`)
	if strings.Contains(body, "mine") {
		t.Error("a stream is shown that the user may not read")
	}
}

// TestReady asks a server while it loads, serves and stops.
func TestReady(t *testing.T) {
	r := newRig(t)
	loaded := r.ex
	node := session.NewNode(machine.New(1), r.st)
	loading := executor.NewLoading(executor.Options{Node: node, Table: admin.NewTable()}, func() (read, all int64) {
		return 30 << 20, 100 << 20
	})
	r.http.Switch(func() Source { return Source{Executor: loading} })
	ready := func(from string, code int, want string) {
		t.Helper()
		if w := r.ask(request{path: "/readyz", from: from}); w.Code != code || w.Body.String() != want {
			t.Errorf("%d %q, want %d %q", w.Code, w.Body, code, want)
		}
	}
	ready("", http.StatusServiceUnavailable, "not ready: it loads its data: 30 % of 100 MiB\n")
	ready("203.0.113.7", http.StatusServiceUnavailable, "not ready: log in to be told why\n")
	r.has(r.figures(), "streamd_ready 0", "streamd_loaded_ratio 0.3")
	r.http.Switch(func() Source { return Source{Executor: loaded} })
	ready("", http.StatusOK, "ready\n")
	r.http.Retire()
	ready("", http.StatusServiceUnavailable, "not ready: it stops\n")
}

// TestMetricsWithoutLogin asks for metrics without a login, as some scrapers do.
func TestMetricsWithoutLogin(t *testing.T) {
	const far, name = "203.0.113.7", `stream="jobs:a"`
	for _, tt := range []struct {
		settings []string
		q        request
		code     int
		named    bool // metrics of single streams are shown
	}{
		{[]string{"no", "requirepass", "secret"}, request{}, http.StatusUnauthorized, false},
		{[]string{"totals", "requirepass", "secret"}, request{}, http.StatusOK, false},
		{[]string{"totals", "requirepass", "secret"}, request{password: "secret"}, http.StatusOK, true},
		{[]string{"totals", "requirepass", "secret"}, request{password: "wrong"}, http.StatusUnauthorized, false},
		{[]string{"streams", "requirepass", "secret"}, request{}, http.StatusOK, true},
		{[]string{"no"}, request{}, http.StatusForbidden, false}, // protected mode refuses this
		{[]string{"totals"}, request{}, http.StatusOK, false},
		{[]string{"totals"}, request{from: "127.0.0.1", host: "localhost"}, http.StatusOK, true},
		{
			[]string{
				"totals", "requirepass", "secret", "port", "0", "tls-port", "1",
				"tls-cert-file", "a", "tls-key-file", "b", "tls-ca-cert-file", "c",
			},
			request{},
			http.StatusOK,
			false,
		},
	} {
		r := newRig(t, append([]string{"metrics-without-login"}, tt.settings...)...)
		r.do("XADD jobs:a 1-1 a 1", "XGROUP CREATE jobs:a billing 0")
		if tt.q.from == "" {
			tt.q.from, tt.q.host = far, "10.1.2.3:9121"
		}
		tt.q.path = "/metrics"
		w := r.ask(tt.q)
		body := w.Body.String()
		if w.Code != tt.code || strings.Contains(body, name) != tt.named || strings.Contains(body, "billing") != tt.named {
			t.Errorf("%q, %+v: %d, want %d; %s", tt.settings, tt.q, w.Code, tt.code, body)
		}
		if w.Code == http.StatusOK {
			r.has(body, "streamd_streams 1", "streamd_streams_groups 1")
		}
		tt.q.path = "/version"
		if code := r.ask(tt.q).Code; (code == http.StatusOK) != (tt.q.password == "secret" || tt.q.from != far) {
			t.Errorf("%q, %+v: %d", tt.settings, tt.q, code)
		}
	}
}
