package bundles

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/stream"
)

const (
	// maxWriters is above 1, so that one file can be compressed while others are synced.
	maxWriters = 4
	// A writer syncs the folder once for up to batchBundles files, or batchBytes.
	batchBundles = 16
	batchBytes   = 2 << 20

	firstRetry   = 10 * time.Millisecond
	longestRetry = time.Second
)

// pendingBundle is a bundle that is not yet known to be durable.
type pendingBundle struct {
	*stream.Bundle
	name   Name
	bytes  int64
	wanted Mark // when the bundle was last kept or pinned by Hold
	// failed says that an attempt to write the bundle failed. After a failed sync a file may read
	// well and still not be on the disk.
	failed bool
}

// writeQueue is the state of the writers.
type writeQueue struct {
	pending  map[Name]*pendingBundle
	queue    []Name // pending bundles that no writer has taken, and some that are no longer pending
	writers  int
	writeErr error         // error of the last failed write, while failing > 0
	failedAt Mark          // when writeErr was set
	failing  int           // pending bundles whose last write failed
	progress chan struct{} // closed at the next change; nil if nobody waits
}

// Keep takes a new bundle. The bundle is readable at once, and is written in the background unless
// it has a good file already.
func (s *Store) Keep(b *stream.Bundle) {
	name := b.Directory.Name()
	if s.options.ReadOnly && s.HasGoodFile(name) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending[name] == nil {
		p := &pendingBundle{Bundle: b, name: name, bytes: int64(len(b.Encoded))}
		for _, raw := range b.Blocks {
			p.bytes += int64(len(raw))
		}
		if s.damaged[name] != nil {
			s.dropFile(name) // so that it is replaced even if its checksums are valid
			s.healed(name)
		}
		s.pending[name], s.queue = p, append(s.queue, name)
		s.pendingBytes.Add(p.bytes)
		if !s.options.ReadOnly && s.writers < maxWriters && s.spawn(s.writeQueued) {
			s.writers++
		}
	}
	s.want(name)
}

// PendingBytes returns the memory of the bundles that are not yet durable.
func (s *Store) PendingBytes() int64 { return s.pendingBytes.Load() }

// NumPending counts the bundles that are not yet durable.
func (s *Store) NumPending() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.pending)
}

// WriteError returns why a pending bundle could not be written, or nil. The store keeps trying.
func (s *Store) WriteError() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.writeErr
}

// Flush blocks until all bundles that were kept so far are durable, or a write fails.
func (s *Store) Flush(ctx context.Context) error {
	s.mu.Lock()
	names := slices.Collect(maps.Keys(s.pending))
	s.mu.Unlock()
	return s.Wait(ctx, slices.Values(names))
}

// Wait blocks until none of the bundles is pending, or a write fails. A damaged or missing file is
// no error, because a snapshot must be possible then too.
func (s *Store) Wait(ctx context.Context, names iter.Seq[Name]) error {
	for name := range names {
		if s.PendingBytes() == 0 {
			break
		}
		if err := s.waitUntil(ctx, func() bool { return s.pending[name] == nil }); err != nil {
			return err
		}
	}
	return nil
}

// WaitBelow blocks until at most pendingBytes are pending, or a write fails.
func (s *Store) WaitBelow(ctx context.Context, pendingBytes int64) error {
	return s.waitUntil(ctx, func() bool { return s.PendingBytes() <= max(pendingBytes, 0) })
}

// waitUntil blocks until done, which is called under the lock, returns true. Only a write failure
// during the wait counts: the cause of an earlier one may be gone.
func (s *Store) waitUntil(ctx context.Context, done func() bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for began := s.clock; !done() && !s.options.ReadOnly; {
		if s.writeErr != nil && s.failedAt > began {
			return s.writeErr
		}
		if s.progress == nil {
			s.progress = make(chan struct{})
		}
		progress := s.progress
		s.mu.Unlock()
		err := s.await(ctx, progress)
		s.mu.Lock()
		if err != nil {
			return err
		}
	}
	return nil
}

// writeQueued is the loop of a writer goroutine.
func (s *Store) writeQueued() {
	pause := firstRetry
	for batch := s.takeBatch(); batch != nil; batch = s.takeBatch() {
		written, err := s.writeBatch(batch)
		s.settle(batch, written, err)
		if err == nil {
			pause = firstRetry
			continue
		}
		s.sleep(pause)
		pause = min(2*pause, longestRetry)
	}
}

// takeBatch returns the oldest bundles of the queue. If it returns none, the writer must end.
func (s *Store) takeBatch() (batch []*pendingBundle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var size int64
	for len(s.queue) > 0 && len(batch) < batchBundles && size < batchBytes && s.ctx.Err() == nil {
		if p := s.pending[s.queue[0]]; p != nil {
			batch, size = append(batch, p), size+p.bytes
		}
		s.queue = s.queue[1:]
	}
	if batch == nil {
		s.writers--
	}
	return batch
}

// writeBatch returns how many bundles at the front of the batch are durable.
func (s *Store) writeBatch(batch []*pendingBundle) (written int, err error) {
	for _, p := range batch {
		if err = s.writeBundle(p); err != nil {
			break
		}
		written++
	}
	if written > 0 {
		if err := s.syncFolder(); err != nil {
			return 0, err
		}
	}
	return written, err
}

func (s *Store) writeBundle(p *pendingBundle) error {
	s.mu.Lock()
	c, failed := s.compression, p.failed
	s.mu.Unlock()
	if !failed && s.HasGoodFile(p.name) {
		return nil
	}
	return s.create(p.name, func(f aof.File) (int64, error) { return encode(f, p.Bundle, c, s.cpu) })
}

func (s *Store) syncFolder() error {
	if err := s.fs.SyncDir(s.folder); err != nil {
		return fmt.Errorf("sync %s: %w", s.folder, err)
	}
	return nil
}

// settle frees the written bundles of a batch, and queues the others again. The bundle that failed
// goes last, so that it does not block the rest.
func (s *Store) settle(batch []*pendingBundle, written int, err error) {
	s.mu.Lock()
	before := s.writeErr
	for i, p := range slices.Backward(batch) {
		switch {
		case s.pending[p.name] != p: // swept meanwhile
		case i < written:
			s.dropPending(p)
			delete(s.unsynced, p.name)
		default:
			if !p.failed {
				s.failing++
			}
			p.failed = true
			s.writeErr, s.failedAt, s.queue = err, s.tick(), append(s.queue, p.name)
		}
	}
	if err != nil {
		s.stats.WriteErrors++
	}
	after := s.writeErr
	s.notify()
	s.mu.Unlock()
	if before == nil && after != nil {
		s.options.Log.Error("cannot write a bundle: its entries stay in memory and in the log until "+
			"a later attempt succeeds", "error", after)
	} else if before != nil && after == nil {
		s.options.Log.Info("bundles can be written again")
	}
}

// dropPending frees the memory of a bundle. The caller holds mu.
func (s *Store) dropPending(p *pendingBundle) {
	delete(s.pending, p.name)
	s.pendingBytes.Add(-p.bytes)
	if p.failed {
		s.failing--
		if s.failing == 0 {
			s.writeErr = nil
		}
	}
}

// create makes a new file, calls fill to write it, syncs it, and renames it to the name of the
// bundle. fill returns the size. The caller syncs the folder.
func (s *Store) create(name Name, fill func(aof.File) (int64, error)) error {
	temp := filepath.Join(s.folder, fmt.Sprintf("%s-%d%s", name, s.temps.Add(1), tempSuffix))
	f, err := s.fs.Create(temp)
	if err != nil { // the first bundle makes the folder
		if err = s.fs.MkdirAll(s.folder); err == nil {
			f, err = s.fs.Create(temp)
		}
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", s.Path(name), err)
	}
	size, err := fill(f)
	if err == nil {
		err = f.Sync()
	}
	closeErr := f.Close()
	if err == nil {
		err = closeErr
	}
	if err == nil {
		err = s.rename(temp, name, size)
	}
	if err != nil {
		_ = s.fs.Remove(temp) // on failure, the next start removes it
		return fmt.Errorf("write %s: %w", s.Path(name), err)
	}
	return nil
}

func (s *Store) rename(temp string, name Name, size int64) error {
	s.naming.take()
	defer s.naming.leave()
	if s.Stats().Bundles == 0 {
		// Another writer, or a killed process, may have made the folder and not yet synced its
		// name.
		if err := s.fs.SyncDir(filepath.Dir(s.folder)); err != nil {
			return err
		}
	}
	if err := s.fs.Rename(temp, s.Path(name)); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addFile(name, size)
	s.startWatch()
	return nil
}
