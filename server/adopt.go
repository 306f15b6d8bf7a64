package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/follow"
	"github.com/streamd/streamd/server/internal/collector"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/settings"
)

// mustAdopt reports whether a node adopts the directory of a single server. If the settings do not
// allow that, it removes the log of a server without data, and returns an error for any other.
func mustAdopt(fsys aof.FS, st *settings.Settings) (bool, error) {
	joins := len(st.ClusterJoin()) > 0 || len(st.ClusterPeers()) > 0
	switch dir := st.Dir(); {
	case !aof.HoldsLog(fsys, dir), store.Adopted(fsys, dir):
		return false, nil
	case store.IsNodeDir(fsys, dir):
		return false, fmt.Errorf("%s has the files of both a single server (*.log, *.snap) and a cluster node "+
			"(node, log/, group-*/): move away the files that do not belong there", dir)
	case st.ClusterAdopt() && !joins && st.ClusterShards() <= 1:
		return true, nil
	case hasNoData(fsys, st):
		return false, removeServer(fsys, dir)
	case !st.ClusterAdopt():
		return false, &SingleServerError{Dir: dir, Joins: joins}
	case joins:
		return false, &ConfigError{&SingleServerError{Dir: dir, Joins: true}}
	}
	return false, &ConfigError{errors.New("cluster-adopt begins a cluster of one node and one shard: " +
		"leave out cluster-shards")}
}

// hasNoData reports whether a stopped single server surely has no keys, policies or functions.
func hasNoData(fsys aof.FS, st *settings.Settings) bool {
	files, err := bundles.Open(fsys, st.Dir(), bundles.Options{ReadOnly: true})
	if err != nil {
		return false
	}
	defer files.Close()
	m := machine.NewSeeded(st.Databases(), seed())
	m.UseBundles(files.Source())
	_, err = aof.Read(st.Dir(), fsys,
		func(r io.Reader, _ uint64) error { return bundles.Catch(func() error { return m.Restore(r) }) },
		func(ops []byte, _ uint64) error { return bundles.Catch(func() error { return m.Replay(ops) }) })
	return err == nil && keys(m) == 0 && !m.Follows() && len(m.Policies().All()) == 0 && len(m.Libraries().All()) == 0
}

// removeServer removes the log of a single server. It sets the notes of the continuous backup
// aside, because the node does not continue that server's history.
func removeServer(fsys aof.FS, dir string) error {
	lock, err := aof.LockDir(fsys, dir)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }()
	uploads := filepath.Join(dir, aof.UploadsName)
	if err := fsys.Rename(uploads, uploads+".old"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return aof.RemoveLog(fsys, dir)
}

// adopt reads the directory as a single server does, and writes its state as the first snapshot of
// a node. The node then starts as it always does.
func (s *Server) adopt(ctx context.Context, fsys aof.FS, parts executor.Options) error {
	dir := s.settings.Dir()
	s.logger.Info("adopting the data of a single server", "dir", dir)
	single := &Server{settings: s.settings, logger: s.logger, stop: s.stop}
	identity, err := single.becomeNode(ctx, fsys, parts)
	if err != nil {
		return fmt.Errorf("adopt %s: %w", dir, err)
	}
	collector.Release() // so that the state is never in memory twice
	s.logger.Info("created a new cluster from this node and the single server's data", "cluster", identity.ClusterID)
	return nil
}

// becomeNode does the work of adopt on a Server that is never opened.
func (s *Server) becomeNode(ctx context.Context, fsys aof.FS, parts executor.Options) (store.Identity, error) {
	s.makeBundles(fsys, &parts)
	defer s.bundles.Close()
	m := machine.NewSeeded(s.settings.Databases(), seed())
	parts.Guard(0, m)
	log, _, err := s.load(ctx, m, Options{FS: fsys, Clock: parts.Clock}, new(progress), &parts.SavedBundles)
	if log != nil {
		defer func() { _ = log.Close() }() // nothing is appended; it holds the directory's lock
	}
	if err != nil {
		return store.Identity{}, err
	}
	if follow.LoadsFiles(m) {
		return store.Identity{}, errors.New("the server has not finished loading the files of a Redis: " +
			"start it once without the cluster's settings")
	}
	if err := s.bundles.Flush(ctx); err != nil { // only the old log could rebuild unwritten bundles
		return store.Identity{}, err
	}
	return store.Adopt(fsys, s.settings.Dir(), func(w io.Writer) error {
		return bundles.Catch(func() error {
			const keysAtOnce = 4096
			image := m.Freeze()
			for !image.Step(keysAtOnce) {
			}
			return image.Encode(stoppableWriter{ctx, w})
		})
	})
}

// stoppableWriter fails once its context has ended.
type stoppableWriter struct {
	ctx context.Context
	to  io.Writer
}

func (w stoppableWriter) Write(b []byte) (int, error) {
	if w.ctx.Err() != nil {
		return 0, ErrStopped
	}
	return w.to.Write(b)
}
