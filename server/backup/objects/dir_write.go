package objects

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/streamd/streamd/aof"
)

const (
	unfinishedSuffix = ".part" + tempSuffix
	// syncEveryBytes is how much is written between syncs. It bounds the wait of a log that shares
	// its disk with the target.
	syncEveryBytes = 16 << 20
)

// fileWriter writes an object under a temporary name.
type fileWriter struct {
	ctx             context.Context
	dir             *directory
	path, temp      string
	file            aof.File // nil after the end
	written, synced int64
	err             error
}

func (d *directory) Create(ctx context.Context, name string) (Writer, error) {
	if err := cmp.Or(ctx.Err(), checkName(name), d.gone()); err != nil {
		return nil, err
	}
	w := &fileWriter{ctx: ctx, dir: d, path: d.path(name)}
	w.temp = w.path + "." + rand.Text()[:12] + unfinishedSuffix
	d.shared.Do(d.shareExisting)
	err := d.makeRoot(filepath.Clean(d.root))
	for at, c := range name { // an aof.FS need not make the parents
		if c == '/' && err == nil {
			err = d.fs.MkdirAll(d.path(name[:at]))
			d.share(d.path(name[:at]))
		}
	}
	if err == nil {
		w.file, err = d.fs.Create(w.temp)
	}
	if err != nil {
		return nil, w.failure(err)
	}
	d.share(w.temp)
	d.seen.Store(true)
	return w, nil
}

// makeRoot makes the missing folders of a path. Those that exist keep their modes.
func (d *directory) makeRoot(path string) error {
	if disk, ok := d.fs.(realFS); ok {
		if _, err := disk.Modified(path); errors.Is(err, fs.ErrNotExist) && filepath.Dir(path) != path {
			if err := d.makeRoot(filepath.Dir(path)); err != nil {
				return err
			}
			defer d.share(path)
		}
	}
	return d.fs.MkdirAll(path)
}

// failure returns an error that names the object instead of its temporary file.
func (w *fileWriter) failure(err error) error {
	if inner, ok := errors.AsType[*fs.PathError](err); ok && inner.Path == w.temp {
		err = inner.Err
	}
	return fmt.Errorf("write %s: %w", w.path, err)
}

func (w *fileWriter) Write(p []byte) (int, error) {
	w.err = cmp.Or(w.err, w.ctx.Err())
	if w.err != nil || len(p) == 0 {
		return 0, w.err
	}
	n, err := w.file.WriteAt(p, w.written)
	w.written += int64(n)
	if err == nil && w.written-w.synced >= syncEveryBytes {
		w.synced, err = w.written, w.file.Sync()
	}
	if err != nil {
		w.err = w.failure(err)
	}
	return n, w.err
}

func (w *fileWriter) Commit() error {
	if err := cmp.Or(w.err, w.ctx.Err()); err != nil {
		w.Abort()
		return err
	}
	err := cmp.Or(w.file.Sync(), w.file.Close())
	w.file, w.err = nil, errEnded
	if err == nil {
		err = w.name()
	}
	_ = w.dir.remove(w.temp) // otherwise Tidy removes it
	// The writer of an existing file may have died before it synced the name.
	if err == nil || errors.Is(err, ErrExists) {
		err = cmp.Or(w.dir.fs.SyncDir(filepath.Dir(w.path)), err)
	}
	if err != nil {
		return w.failure(err)
	}
	return nil
}

// name gives the file its name, if that is free.
func (w *fileWriter) name() error {
	if disk, ok := w.dir.fs.(realFS); ok {
		if err := disk.Link(w.temp, w.path); err == nil || sameFile(w.temp, w.path) {
			return nil
		} else if errors.Is(err, fs.ErrExist) {
			return ErrExists
		} else if !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	w.dir.naming.Lock()
	defer w.dir.naming.Unlock()
	if f, err := w.dir.fs.Open(w.path, false); err == nil {
		_ = f.Close() // nothing was read
		return ErrExists
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return w.dir.fs.Rename(w.temp, w.path)
}

func (w *fileWriter) Abort() {
	if w.file != nil {
		_ = w.file.Close()       // the file is discarded
		_ = w.dir.remove(w.temp) // otherwise Tidy removes it
		w.file, w.err = nil, errEnded
	}
}
