package http

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/pprof"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/console"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/session"
)

// page is a path that can be requested.
type page struct {
	path, what string
	answer     func(*Server, http.ResponseWriter, *http.Request)
}

func pages() []page {
	return []page{
		{"/metrics", "figures for Prometheus", (*Server).metrics},
		{"/readyz", "200 if this server is ready to be used, else 503 and the reason", (*Server).readyz},
		{"/livez", "200 as long as the process answers", (*Server).livez},
		{"/version", "what runs here", (*Server).version},
		{"/debug/pprof/", "profiles of the program", (*Server).pprof},
	}
}

func (s *Server) handler() http.Handler {
	mux := http.NewServeMux()
	var list strings.Builder
	for _, p := range pages() {
		mux.HandleFunc("GET "+p.path, func(w http.ResponseWriter, r *http.Request) { p.answer(s, w, r) })
		_, _ = fmt.Fprintf(&list, "%-14s %s\n", p.path, p.what)
	}
	pages := console.New(console.Options{
		Enter: s.enterConsole, Settings: s.options.Settings, Certs: s.options.Certs,
		Disk: func() (free, size int64, ok bool) { return s.space(s.dir) },
	})
	pages.Register(mux)
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		if s.options.Settings.Console() && strings.Contains(r.Header.Get("Accept"), "text/html") {
			pages.Home(w, r)
		} else {
			say(w, http.StatusOK, list.String())
		}
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/debug/") { // profiles take as long as the request says
			_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(answerTime)) // connections support deadlines
		}
		defer s.recoverPanic(w, r)
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		if r.URL.Path != "/livez" {
			defer s.requests.Add(-1)
			if s.requests.Add(1) > maxRequests {
				w.Header().Set("Connection", "close")
				say(w, http.StatusServiceUnavailable, "too many requests wait for the server: try again later\n")
				return
			}
		}
		mux.ServeHTTP(w, r)
	})
}

// recoverPanic recovers from a panic in a handler, logs the stack, and answers with status 500.
func (s *Server) recoverPanic(w http.ResponseWriter, r *http.Request) {
	why := recover()
	if why == nil {
		return
	}
	if why == http.ErrAbortHandler { // the handler ends the connection on purpose
		panic(why)
	}
	s.options.Logger.Error("an HTTP request has panicked; please report this bug",
		"path", r.URL.Path, "err", why, "stack", string(debug.Stack()))
	say(w, http.StatusInternalServerError, "the server failed to answer; its log says more\n")
}

func say(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(text)) // the client may be gone
}

// metricsCommand returns the command that a user must be allowed to run to see metrics.
func metricsCommand() []string { return []string{"INFO"} }

func (s *Server) livez(w http.ResponseWriter, _ *http.Request) { say(w, http.StatusOK, "ok\n") }

// readyz reports to any client whether the server is ready. If it is not ready, only users who may
// run INFO get the reason.
func (s *Server) readyz(w http.ResponseWriter, r *http.Request) {
	check := (*session.Node).Unready
	if r.URL.Query().Get("scope") == "node" {
		check = (*session.Node).NodeUnready
	}
	why := s.unready(check)
	if why == "" {
		say(w, http.StatusOK, "ready\n")
		return
	}
	if s.ask(r, metricsCommand(), func(*executor.Client) {}) != nil {
		why = "log in to be told why"
	}
	say(w, http.StatusServiceUnavailable, "not ready: "+why+"\n")
}

func (s *Server) unready(check func(*session.Node) string) (why string) {
	if s.stopping.Load() {
		return "it stops"
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	s.source.Executor.Look(func(n *session.Node) { why = check(n) })
	return why
}

func (s *Server) version(w http.ResponseWriter, r *http.Request) {
	if refused := s.ask(r, metricsCommand(), func(*executor.Client) {}); refused != nil {
		refused.write(w)
		return
	}
	commit, dirty := command.Revision()
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]any{ // the client may be gone
		"version": command.Version, "commit": commit, "dirty": dirty, "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH,
	})
}

// pprof serves the pages of package net/http/pprof, except for the command line of the process.
func (s *Server) pprof(w http.ResponseWriter, r *http.Request) {
	if refused := s.ask(r, []string{"DEBUG", "SLEEP", "0"}, func(*executor.Client) {}); refused != nil {
		refused.write(w)
		return
	}
	switch strings.TrimPrefix(r.URL.Path, "/debug/pprof/") {
	case "cmdline":
		http.NotFound(w, r)
	case "profile":
		pprof.Profile(w, r)
	case "symbol":
		pprof.Symbol(w, r)
	case "trace":
		pprof.Trace(w, r)
	default:
		pprof.Index(w, r)
	}
}
