package server

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/internal/clusterclock"
	"github.com/streamd/streamd/server/certs"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/http"
	"github.com/streamd/streamd/server/internal/purge"
	"github.com/streamd/streamd/server/loop"
	"github.com/streamd/streamd/server/settings"
)

// Server is one running node.
type Server struct {
	settings *settings.Settings
	logger   *slog.Logger
	log      *aof.Log
	journal  *aof.Local // nil with appendonly no
	bundles  *bundles.Store

	diskTight atomic.Bool // see executor.Options.DiskTight

	backups  backups
	executor *executor.Executor
	loops    []*loop.Loop
	listener *loop.Listener
	member   *member      // nil outside of clusters
	monitor  *http.Server // nil without http-port

	continuous continuousBackup
	clock      *clusterclock.Clock // nil outside of clusters
	directory  purge.Directory
	dirWatch   dirWatch

	consolePort int          // see Options
	certs       *certs.Store // nil without tls-port
	forgetCerts func()       // ends that its files are watched

	lowered       []settings.Pair // by fitClients
	stopComparing func()          // ends watchNextStart; may be nil

	serving  atomic.Bool // the loops run
	stop     chan struct{}
	stopOnce sync.Once
	forget   func() bool // the context that may stop it
	failed   chan error  // nothing can be promised any more

	closeOnce sync.Once
	closeErr  error
}

// Options replace parts of the machine a server runs on; the zero value is the real one.
type Options struct {
	FS    aof.FS
	Loops int // event loops, instead of what suits the number of cores
	Clock func() time.Time
	// NodeSynced, if set, is called after a node of a cluster has synced its log. It must not wait.
	NodeSynced func()
	// Calm is never called.
	//
	// Deprecated: it has no effect.
	Calm func() bool
	// MemoryLimit tells how many bytes the process may take before the system ends it, 0 if nobody
	// knows. Close to that, commands that need more are refused. nil: the process has other things
	// in its memory, and looks after it itself.
	MemoryLimit func() int64
	// Beside is called when a server without a cluster begins work in the background, such as a
	// snapshot, and end when that is done; nil: nobody wants to know.
	Beside func() (end func())
	// ConsolePort is the port of 127.0.0.1 that stands in for http-port if that is not set; 0: none.
	ConsolePort int
	// ReadSettings reads the settings as the next start would. If it is set, INFO checks reports
	// files that a start would refuse, and their differences from the running server.
	ReadSettings func() (*settings.Settings, error)
}

// background runs f beside the loops.
func (o *Options) background(f func()) {
	if o.Beside == nil {
		background(f)
		return
	}
	end := o.Beside()
	background(func() {
		defer end()
		f()
	})
}

// Open loads the data directory and listens, but serves nothing before Serve. While it loads, clients are answered as Redis does it: what
// needs data is refused with LOADING.
func Open(st *settings.Settings, logger *slog.Logger) (*Server, error) {
	return OpenWith(st, logger, Options{})
}

// OpenWith is Open on another file system.
func OpenWith(st *settings.Settings, logger *slog.Logger, o Options) (*Server, error) {
	return OpenContext(context.Background(), st, logger, o)
}

// OpenContext is OpenWith for a server that ends with ctx, as by Stop. If that is before its data was loaded, the error is ErrStopped.
func OpenContext(ctx context.Context, st *settings.Settings, logger *slog.Logger, o Options) (*Server, error) {
	s := &Server{settings: st, logger: logger, consolePort: o.ConsolePort, stop: make(chan struct{}), failed: make(chan error, 1)}
	if st.ClusterEnabled() {
		s.clock = clusterclock.New(o.Clock)
		o.Clock = s.clock.Now
	} else if o.Clock == nil {
		o.Clock = time.Now
	}
	if o.Loops == 0 {
		o.Loops = loopCount(runtime.GOMAXPROCS(0))
	}
	if err := s.continuous.prepare(s, o); err != nil {
		return nil, err
	}
	st.RemoveLeftovers()
	s.forget = context.AfterFunc(ctx, s.Stop)
	var err error
	if st.ClusterEnabled() {
		err = openMember(s, o)
	} else {
		err = openLocal(ctx, s, o)
	}
	if err != nil {
		_ = s.Close()
		return nil, err
	}
	s.serveBackups()
	s.servePurges(o)
	if o.ReadSettings != nil {
		s.watchNextStart(o.ReadSettings)
	}
	if s.member == nil {
		s.continuous.start(nil)
		s.dirWatch.start(s.log, logger)
	}
	return s, nil
}

// Addrs returns what the server listens on.
func (s *Server) Addrs() []string { return s.listener.Addrs() }

// ConsoleAddr returns an address at which the console is served, "" if there is none.
func (s *Server) ConsoleAddr() string {
	if s.monitor == nil || !s.settings.Console() {
		return ""
	}
	return s.monitor.Addrs()[0]
}

// Configure changes settings as CONFIG SET does, all of them or none.
func (s *Server) Configure(pairs []settings.Pair) error {
	client := s.executor.NewClient(executor.ClientOptions{Local: true, Trusted: true})
	defer client.Close()
	words := []string{"CONFIG", "SET"}
	for _, p := range pairs {
		words = append(words, p.Name, p.Value)
	}
	reply, err := client.Do(context.Background(), words...)
	if err != nil {
		return err
	}
	return reply.Err()
}

// Serve runs until Stop, or until the log fails under appendfsync always; then it closes everything. It returns nil after a
// clean stop. After an error of a node of a cluster the process has to end.
//
// Clients are served at once. A node of a cluster tells them that it has no slots until it has joined, which can take as long as there is
// no cluster.
func (s *Server) Serve() error {
	s.serving.Store(true)
	for _, l := range s.loops {
		l.Start()
	}
	if s.member != nil {
		return s.serveMember()
	}
	s.logger.Info("ready", "addresses", s.Addrs())
	var cause error
	select {
	case <-s.stop:
	case cause = <-s.failed:
	}
	if err := s.Close(); cause == nil {
		cause = err
	}
	return cause
}

// serveMember is Serve for a node of a cluster, once its loops run.
func (s *Server) serveMember() error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	joined := make(chan error, 1)
	go func() { joined <- s.member.open(ctx) }()
	select {
	case <-s.stop:
		cancel()
	case err := <-joined:
		joined <- err
	case cause := <-s.failed:
		return cause // nothing of a node that cannot trust its data can be closed in order
	}
	select {
	case err := <-joined:
		if err != nil {
			if s.stopping() {
				err = nil
			}
			return errors.Join(err, s.closeMember())
		}
	case cause := <-s.failed:
		return cause
	}
	select {
	case <-s.stop:
		return s.closeMember()
	case cause := <-s.failed:
		return cause
	}
}

// closeMember is Close, unless the node fails or is removed meanwhile: then nothing that waits for it ends.
func (s *Server) closeMember() error {
	closed := make(chan error, 1)
	go func() { closed <- s.Close() }()
	select {
	case err := <-closed:
		return err
	case cause := <-s.failed:
		return cause
	}
}

func (s *Server) stopping() bool {
	select {
	case <-s.stop:
		return true
	default:
		return false
	}
}

// Stop makes Serve return after a clean stop: replies are sent, the log is synced. Safe from any goroutine.
func (s *Server) Stop() { s.stopOnce.Do(func() { close(s.stop) }) }

// Shutdown is Stop as the SHUTDOWN command does it: with save, a snapshot is written first.
func (s *Server) Shutdown(save bool) error {
	s.executor.Lock()
	defer s.executor.Unlock()
	s.executor.BeginBatch()
	defer s.executor.EndBatch()
	return s.executor.Shutdown(save)
}

// Close stops the loops and closes the log. It may be called twice.
func (s *Server) Close() error {
	s.closeOnce.Do(func() {
		if s.forget != nil {
			s.forget()
		}
		if s.monitor != nil {
			s.monitor.Retire()
		}
		if s.member != nil && s.serving.Load() {
			s.member.retire()
		}
		for _, l := range s.loops {
			l.Stop()
		}
		for _, l := range s.loops {
			l.Wait()
		}
		if s.listener != nil {
			_ = s.listener.Close()
		}
		if s.monitor != nil {
			s.monitor.Close()
		}
		if s.forgetCerts != nil {
			s.forgetCerts()
		}
		if s.stopComparing != nil {
			s.stopComparing()
		}
		s.dirWatch.close()
		s.saveAtStop()
		s.continuous.close()
		if s.member != nil {
			s.closeErr = s.member.close()
		}
		if s.executor != nil {
			s.executor.Close()
		}
		s.backups.Close()
		if s.bundles != nil {
			s.bundles.Close()
		}
		switch {
		case s.journal != nil:
			s.closeErr = s.journal.Close()
		case s.log != nil:
			s.closeErr = s.log.Close()
		}
		for _, l := range s.loops {
			l.Close()
		}
	})
	return s.closeErr
}

// onDurable wakes the loops: replies they hold may leave.
func (s *Server) onDurable(uint64) {
	if !s.serving.Load() {
		return // the loops are still being made
	}
	for _, l := range s.loops {
		l.Wake()
	}
	s.executor.MoreSettled()
}

// sooner tells the loop that ticks of an earlier deadline. Under the executor's lock.
func (s *Server) sooner() {
	if len(s.loops) > 0 {
		s.loops[0].Sooner()
	}
}

// onLogError ends the process under `always`: what was promised cannot be kept any more. Otherwise writes are refused.
// A server that has lost its directory stays too, because it may have the last copy of the data.
func (s *Server) onLogError(err error) {
	s.logger.Error("the log failed", "err", err)
	s.onDurable(0) // replies that wait for the log wait in vain: they become INDOUBT
	if s.settings.AppendFsync() == settings.FsyncAlways && !errors.As(err, new(aof.DisplacedError)) {
		s.fail(fmt.Errorf("the log failed under appendfsync always; stopping so that nothing is promised that cannot be kept: %w", err))
	}
}

// fail makes Serve return an error. Only the first counts.
func (s *Server) fail(err error) {
	select {
	case s.failed <- err:
	default: // it ends already
	}
}

// settingChanged makes a setting that lives above the executor take effect. Under the executor's lock.
func (s *Server) settingChanged(name string) error {
	switch {
	case s.member != nil && name == "appendfsync":
		return errors.New("in a cluster every write is logged, and synced by a majority of the nodes before it is answered")
	case name == "maxclients", name == "cluster-forward", name == "cluster-forward-connections":
		return s.checkDescriptors()
	case strings.HasPrefix(name, "tls-") && s.certs != nil:
		if err := s.certs.Use(s.settings.TLS()); err != nil {
			return fmt.Errorf("Unable to update TLS configuration: %w", err) //nolint:staticcheck // as Redis begins it
		}
	case name == "appendfsync" && s.journal != nil:
		s.journal.SetPolicy(fsyncPolicy(s.settings.AppendFsync()))
	}
	return nil
}

func fsyncPolicy(setting int) aof.Policy {
	switch setting {
	case settings.FsyncAlways:
		return aof.Always
	case settings.FsyncNo:
		return aof.No
	}
	return aof.EverySec
}

// seed is secret, so that nobody can choose keys that collide.
func seed() uint64 {
	var b [8]byte
	rand.Read(b[:]) // never fails: crypto/rand ends the process instead
	return binary.LittleEndian.Uint64(b[:])
}
