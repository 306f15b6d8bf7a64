package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/http"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/shard"
)

// ErrStopped is returned by Open if its context or the command SHUTDOWN stops the server before the
// data is loaded.
var ErrStopped = errors.New("stopped while the data was being read")

// progress counts the bytes read so far at startup, and the total to read.
type progress struct{ read, all atomic.Int64 }

func (p *progress) get() (read, all int64) { return p.read.Load(), p.all.Load() }

// openLocal opens a server that is not part of a cluster. While the data is read, an Executor
// without data answers the clients. Then the loops pause, and an Executor with the data takes over.
// So each Executor uses the same state machine for its whole life.
func openLocal(ctx context.Context, s *Server, o Options) error {
	st := s.settings
	node := session.NewNode(machine.NewVacant(st.Databases()), st)
	node.StartMS = o.Clock().UnixMilli()
	table := admin.NewTable()
	if err := loadUsers(node, table); err != nil {
		return err
	}
	holds, err := s.openHolds(o.FS)
	if err != nil {
		return err
	}
	parts := executor.Options{
		Node: node, Table: table, Logger: s.logger, Clock: o.Clock, Background: o.background,
		Exit: s.Stop, Sooner: s.sooner, Changed: s.settingChanged, MemoryLimit: o.MemoryLimit,
		Holds: holds, Abort: s.abort, BeforeDrop: s.continuous.spool,
	}
	s.makeBundles(o.FS, &parts)
	done := new(progress)
	loading := executor.NewLoading(parts, done.get)
	s.executor = loading
	if err := s.listen(node, o.Loops); err != nil {
		return err
	}
	warnOfExposure(st, node.NeedsPassword(), s.logger)
	quiet := s.answerSoon()
	m := machine.NewSeeded(st.Databases(), seed())
	parts.Guard(0, m)
	log, fresh, err := s.load(ctx, m, o, done, &parts.SavedBundles)
	s.log = log
	quiet()
	if err != nil {
		return err
	}
	files, err := s.findSource(m, fresh)
	if err != nil {
		return err
	}
	if s.stopping() || ctx.Err() != nil {
		return ErrStopped
	}
	loading.HandOver()
	if st.AppendOnly() {
		s.journal = aof.NewLocal(log, s.onDurable, s.onLogError)
		if now := fsyncPolicy(st.AppendFsync()); now != s.journal.Policy() { // changed by CONFIG SET
			s.journal.SetPolicy(now)
		}
		parts.Journal = s.journal
	}
	parts.Log, parts.Loaded = log, keys(m)
	s.replace(func() http.Source {
		node.Machine, node.Machines = m, []*machine.Machine{m}
		s.executor = executor.New(parts)
		return http.Source{Executor: s.executor, Syncs: log.Syncs}
	})
	for _, l := range s.loops {
		l.Switch(s.executor)
	}
	return s.copySource(files)
}

// answerAfter is how long clients wait at startup before the server begins to answer LOADING. Most
// startups finish sooner, so their clients never see that error.
const answerAfter = 200 * time.Millisecond

// answerSoon starts the loops after answerAfter. The returned function cancels that start, or
// pauses the loops if they already run.
func (s *Server) answerSoon() (quiet func()) {
	started := make(chan struct{})
	timer := time.AfterFunc(answerAfter, func() {
		defer close(started)
		for _, l := range s.loops {
			l.Start()
		}
	})
	return func() {
		if timer.Stop() {
			return
		}
		<-started
		for _, l := range s.loops {
			l.Pause()
		}
	}
}

func keys(m *machine.Machine) (n int64) {
	for db := range m.Databases() {
		n += m.Len(db)
	}
	return n
}

// load opens the log and replays it into m. fresh reports whether the directory had no log entries
// and no snapshot. saved gets the bundles of the snapshot.
func (s *Server) load(
	ctx context.Context, m *machine.Machine, o Options, done *progress, saved *shard.BundleHold,
) (log *aof.Log, fresh bool, err error) {
	fs := o.FS
	if fs == nil {
		fs = aof.OS()
	}
	dir := s.settings.Dir()
	if store.IsNodeDir(fs, dir) {
		return nil, false, fmt.Errorf("%s is the data directory of a cluster node: start it with --cluster (cluster-enabled yes)", dir)
	}
	start := time.Now()
	p := player{machine: m}
	m.UseBundles(shard.ReplaySource(s.bundles))
	listBundles := sync.OnceValue(s.bundles.Load) // once the directory is locked
	left, _ := s.filesOfRedis()
	log, report, err := aof.Open(aof.Options{
		Dir:     dir,
		Others:  append(s.settings.FilesInDir(), left...),
		FS:      fs,
		Now:     o.Clock,
		Policy:  fsyncPolicy(s.settings.AppendFsync()),
		Logger:  s.logger,
		Applied: p.wait,
		Progress: func(read, all int64) error {
			if read == 0 && all > 0 && done.all.Load() == 0 {
				s.logger.Info("loading data", "bytes", all)
			}
			done.read.Store(read)
			done.all.Store(all)
			if s.stopping() || ctx.Err() != nil {
				return ErrStopped
			}
			return listBundles()
		},
	}, func(r io.Reader, _ uint64) error {
		err := restore(m, collector.ThrottledReader(r))
		saved.Take(s.bundles, m.BundleNames())
		return err
	}, p.frame)
	if err == nil {
		err = store.UndoAdoption(fs, dir)
	}
	if err == nil {
		err = listBundles()
	}
	if err == nil {
		s.bundles.Expect(slices.Values(m.BundleNames()))
	}
	if errors.Is(err, ErrStopped) {
		return nil, false, ErrStopped
	}
	if err == nil && report.LastIndex > 0 {
		s.logger.Info("data loaded", "keys", keys(m), "frames", report.Frames, "seconds", time.Since(start).Seconds())
	}
	return log, err == nil && report.LastIndex == 0 && report.Snapshot.Name == "", err
}

// restoreGCPercent is the garbage collector's setting while a snapshot is read. Most memory
// allocated during that time is live state, with little garbage. Scanning millions of new objects
// more often would take longer than reading them.
const restoreGCPercent = 400

// restore loads a snapshot on all cores.
func restore(m *machine.Machine, r io.Reader) error {
	defer debug.SetGCPercent(debug.SetGCPercent(restoreGCPercent))
	others := runtime.GOMAXPROCS(0) - 1
	if others == 0 {
		return m.Restore(r)
	}
	w := startWorkers(others)
	defer w.close()
	return m.RestoreWith(r, w.run)
}
