package server

import (
	"context"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/server/executor"
)

// freeSpaceFS is a file system, other than the machine's own, that can report its free space.
type freeSpaceFS interface {
	FreeSpace() (free int64, ok bool)
}

// makeBundles makes the store of bundles, and puts it into parts. Its Load follows when the data
// directory is locked. fsys is nil for the machine's own file system.
func (s *Server) makeBundles(fsys aof.FS, parts *executor.Options) {
	dir := s.settings.Dir()
	if teller, ok := fsys.(freeSpaceFS); ok {
		parts.FreeSpace = teller.FreeSpace
	} else {
		parts.FreeSpace = func() (int64, bool) {
			free, _, ok := aof.DiskSpace(dir)
			return free, ok
		}
	}
	if fsys == nil {
		fsys = aof.OS()
	}
	compression, _ := bundles.ParseCompression(s.settings.StreamCompression()) // the settings have checked it
	cacheBytes := int64(replayCacheBytes)
	if parts.MemoryLimit != nil && parts.MemoryLimit() > 0 {
		cacheBytes = min(cacheBytes, parts.MemoryLimit()/replayCacheShare)
	}
	s.bundles = bundles.New(fsys, dir, bundles.Options{Compression: compression, CacheBytes: cacheBytes, Log: s.logger})
	parts.Bundles = s.bundles
	parts.DiskTight = s.diskTight.Store
}

// replayCacheBytes is the size of the cache until the executor sets it. The smallest stream-memory
// allows this much. A small process may be full of other data, and gives it 1/replayCacheShare.
const replayCacheBytes, replayCacheShare = 16 << 20, 64

// nodeSaveTimeout bounds the last snapshot of a node, which may wait for a majority that is gone.
const nodeSaveTimeout = 10 * time.Second

// saveAtStop writes a snapshot if there are bundles. The next start then replays no ops, so a
// damaged bundle cannot prevent it.
func (s *Server) saveAtStop() {
	if !s.serving.Load() || s.bundles.Stats().Bundles == 0 {
		return
	}
	switch m := s.member; {
	case m == nil:
		s.executor.FinalSnapshot(context.Background())
	case m.node != nil && m.node.Err() == nil:
		ctx, cancel := context.WithTimeout(context.Background(), nodeSaveTimeout)
		defer cancel()
		s.executor.FinalSnapshot(ctx)
	}
}
