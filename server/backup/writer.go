package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/server/machine"
)

const (
	// abandonedAfter is the age from which the remains of a killed backup are deleted. Younger ones
	// may belong to a writer that still runs.
	abandonedAfter = 3 * 24 * time.Hour
	// cleanUpWithin bounds the deletions after a failed or interrupted backup.
	cleanUpWithin = 5 * time.Second
)

// Writer adds one backup to a target.
type Writer struct {
	Manifest // the caller sets Source, Cluster and Origin
	Store    objects.Store

	bundleWriter
	lock   io.Closer // lock of a target that is a directory
	unused []string  // snapshots that no manifest names yet

	release func() // releases the target's hold on the bundles
}

// Create begins the next backup of a target, or the first of an empty store. It locks a directory.
// In a bucket, the first snapshot decides between two backups with the same number.
func Create(ctx context.Context, store objects.Store, now time.Time) (*Writer, error) {
	w := &Writer{Store: store, bundleWriter: bundleWriter{ctx: ctx, store: keyed(store)}}
	w.Version, w.Created = manifestVersion, now.UTC().Truncate(time.Millisecond)
	if err := w.prepare(); err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

func (w *Writer) prepare() (err error) {
	if err := Mark(w.ctx, w.Store); err != nil {
		return err
	}
	if fs, dir, ok := objects.Local(w.store.Store); ok {
		if w.lock, err = fs.Lock(filepath.Join(dir, markName(Encrypts(w.Store)))); err != nil {
			return w.explain(err)
		}
	}
	_ = w.Store.Tidy(w.ctx, w.Created.Add(-abandonedAfter)) // a backup needs no permission to delete
	if err := w.takeNumber(); err != nil {
		return err
	}
	if w.release, err = HoldBundles(w.ctx, w.Store); err != nil {
		return err
	}
	w.stored, err = StoredBundles(w.ctx, w.Store)
	return err
}

func (w *Writer) explain(err error) error {
	if errors.Is(err, aof.ErrLocked) || errors.Is(err, objects.ErrExists) {
		return fmt.Errorf("another backup is being written to %s", w.Store)
	}
	return err
}

// takeNumber finds a free backup number, and deletes the old snapshots that have no manifest.
func (w *Writer) takeNumber() error {
	complete, err := Numbers(w.ctx, w.Store)
	if err != nil {
		return err
	}
	w.Number = slices.Max(append(complete, 0)) + 1
	for info, err := range w.Store.List(w.ctx, snapshotFolder) {
		if err != nil {
			return err
		}
		number := snapshotNumber(info.Name)
		if number == 0 {
			continue
		}
		w.Number = max(w.Number, number+1)
		_, needed := slices.BinarySearch(complete, number)
		if !needed && w.Created.Sub(info.Modified) > abandonedAfter {
			_ = w.Store.Delete(w.ctx, info.Name) // otherwise the next backup deletes it
		}
	}
	return nil
}

// AddShard writes the state of the next shard. The caller adds the bundles that the state needs.
func (w *Writer) AddShard(sh cluster.BackupShard, needs []bundles.Name, write func(io.Writer) error) error {
	name, sum, size := snapshotObject(w.Number, sh.Group), sha256.New(), counter(0)
	if err := objects.Write(w.ctx, w.Store, name, func(to io.Writer) error {
		if r := w.store.recipients; r != nil { // a hash of the plain state would confirm guesses
			return r.encrypt(io.MultiWriter(to, sum), name, needs, func(body io.Writer) error {
				return write(io.MultiWriter(body, &size))
			})
		}
		return aof.WriteSealed(to, w.Created.UnixMilli(), func(body io.Writer) error {
			return write(io.MultiWriter(body, sum, &size))
		})
	}); err != nil {
		return w.explain(err)
	}
	w.unused, sh.Bytes = append(w.unused, name), int64(size)
	w.Shards = append(w.Shards, Shard{sh, hex.EncodeToString(sum.Sum(nil))})
	return nil
}

type counter int64

func (c *counter) Write(p []byte) (int, error) {
	*c += counter(len(p))
	return len(p), nil
}

// CopyState copies a state, and returns the bundles that it needs.
func CopyState(to io.Writer, from io.Reader) ([]bundles.Name, error) {
	tee := &stickyReader{from: io.TeeReader(from, to)}
	names, err := machine.SnapshotBundles(tee)
	if tee.err != nil {
		return nil, tee.err
	}
	if err == nil {
		_, err = io.Copy(to, from)
	}
	return names, err
}

// PeekBundles returns the bundles that a state needs, and a reader of the whole state.
func PeekBundles(state io.Reader) ([]bundles.Name, io.Reader, error) {
	var front bytes.Buffer
	tee := &stickyReader{from: io.TeeReader(state, &front)}
	names, err := machine.SnapshotBundles(tee)
	return names, io.MultiReader(&front, state), cmp.Or(tee.err, err)
}

// stickyReader remembers a read error, which a buffered reader on top of it may never return.
type stickyReader struct {
	from io.Reader
	err  error
}

func (r *stickyReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}

// Commit reads the states back into progress, and completes the backup with its manifest.
func (w *Writer) Commit(progress io.Writer) error {
	if !w.HasConfig && !Encrypts(w.Store) {
		w.Version = 1 // release 0.4.0 can restore it
	}
	back := Reader{w.Manifest, w.Store}
	for at := range w.Shards {
		if err := back.readBack(w.ctx, at, progress); err != nil {
			return err
		}
	}
	if fs, dir, ok := objects.Local(w.store.Store); ok && len(w.stored) > 0 {
		// A killed backup may have left a bundle whose name is not durable yet.
		err := fs.SyncDir(filepath.Join(dir, bundles.Folder, w.store.recipients.ID()))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	text, err := w.encode()
	if err != nil {
		return err
	}
	w.unused = nil // the manifest may arrive in spite of an error
	return w.explain(w.Store.Put(w.ctx, manifestObject(w.Number), append(text, '\n')))
}

// Close unlocks the target. Without Commit, it deletes the snapshots and keeps only the bundles.
func (w *Writer) Close() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(w.ctx), cleanUpWithin)
	defer cancel()
	for _, name := range slices.Backward(w.unused) {
		_ = w.Store.Delete(ctx, name) // otherwise a later backup deletes it
	}
	w.unused = nil
	if w.release != nil {
		w.release()
	}
	if w.lock != nil {
		_ = w.lock.Close() // nothing was written to it
		w.lock = nil
	}
}
