package shard

import (
	"io"
	"sync/atomic"
)

// progress tracks the snapshots of a shard. Their goroutines update it without the lock.
type progress struct {
	writers atomic.Int32
	written atomic.Int64
}

// SnapshotProgress returns the bytes that all snapshots of the shard have written so far, and
// reports whether one is being written.
func (s *Shard) SnapshotProgress() (written int64, writing bool) {
	return s.progress.written.Load(), s.progress.writers.Load() > 0
}

// progressWriter counts the bytes that it passes on.
type progressWriter struct {
	to       io.Writer
	progress *progress
}

func (w progressWriter) Write(p []byte) (int, error) {
	n, err := w.to.Write(p)
	w.progress.written.Add(int64(n))
	return n, err
}
