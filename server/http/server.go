package http

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/certs"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/settings"
)

// MostConnections is the largest number of connections at a time. Each takes a descriptor.
const MostConnections = 100

// maxRequests bounds the requests under way, apart from those for /livez. Requests that wait for
// a stalled disk would otherwise take all connections.
const maxRequests = MostConnections - 10

// Limits for clients.
const (
	headerTime  = 5 * time.Second
	idleTime    = time.Minute
	answerTime  = time.Minute
	headerBytes = 16 << 10
)

// Source holds the objects from which the responses are built.
type Source struct {
	Executor *executor.Executor
	Syncs    func() aof.TimingStats // syncs of the log; nil: not known yet
}

// Options are what a Server is built from.
type Options struct {
	Settings *settings.Settings
	Certs    *certs.Store // certificates for TLS; nil: no TLS
	Logger   *slog.Logger
	Source   Source
}

// Server answers monitoring requests. Its methods are safe from any goroutine.
type Server struct {
	options   Options
	http      *http.Server
	listeners []net.Listener
	places    connLimiter
	requests  atomic.Int32 // see maxRequests
	stopping  atomic.Bool
	dir       string // data directory
	space     func(dir string) (free, size int64, ok bool)
	reading   sync.Mutex // held while metrics are read: one request at a time

	mu     sync.RWMutex // held for reading while source is in use
	source Source
}

// Listen opens the addresses, and answers requests until Close.
func Listen(addresses []string, o Options) (*Server, error) {
	s := &Server{options: o, source: o.Source, dir: o.Settings.Dir(), space: aof.DiskSpace}
	s.http = &http.Server{
		Handler: s.handler(), ReadHeaderTimeout: headerTime, IdleTimeout: idleTime, MaxHeaderBytes: headerBytes,
		ConnContext: withConn, ConnState: s.places.changed, ErrorLog: slog.NewLogLogger(o.Logger.Handler(), slog.LevelWarn),
	}
	for _, address := range addresses {
		host, _, _ := net.SplitHostPort(address) // Listen reports a wrong address
		l, err := net.Listen(settings.Network(host), address)
		if err != nil {
			s.Close()
			return nil, fmt.Errorf("listen for monitoring (http-port): %w", err)
		}
		s.listeners = append(s.listeners, l)
		go s.serve(l)
	}
	return s, nil
}

func (s *Server) serve(l net.Listener) {
	err := s.http.Serve(&listener{Listener: l, server: s})
	if !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
		s.options.Logger.Error("the HTTP server for the console and metrics has stopped", "address", l.Addr().String(), "err", err)
	}
}

// Addrs returns the addresses on which the server listens.
func (s *Server) Addrs() []string {
	var list []string
	for _, l := range s.listeners {
		list = append(list, l.Addr().String())
	}
	return list
}

// Switch replaces the source by the result of change. No request uses the old source while change
// runs.
func (s *Server) Switch(change func() Source) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.source = change()
}

// Retire makes the server report that it is not ready, because it is shutting down.
func (s *Server) Retire() { s.stopping.Store(true) }

// Close ends all connections. It may be called twice.
func (s *Server) Close() {
	_ = s.http.Close() // the listeners may be closed already
	for _, l := range s.listeners {
		_ = l.Close() // Serve may not have begun
	}
}
