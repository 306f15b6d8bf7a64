package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/streamd/streamd/aof"
)

// directory is a Store with a file for each object.
type directory struct {
	fs   aof.FS
	root string
	seen atomic.Bool // root has existed

	shared sync.Once  // runs shareExisting
	naming sync.Mutex // makes the check for a name and the rename atomic, where there are no links
}

// realFS is the part of aof.OS that aof.FS lacks.
type realFS interface {
	Link(from, to string) error
	Modified(path string) (time.Time, error)
}

// Dir returns the Store in a directory, which the first write creates. If the directory vanishes
// later, as with its mount, all calls fail until it is back.
func Dir(fsys aof.FS, dir string) Store { return &directory{fs: fsys, root: dir} }

// Local returns the file system and the path of a Store that is a directory.
func Local(s Store) (fsys aof.FS, dir string, ok bool) {
	if d, ok := s.(*directory); ok {
		return d.fs, d.root, true
	}
	return nil, "", false
}

func (d *directory) String() string { return d.root }
func (d *directory) Close()         {}

func (d *directory) path(name string) string { return filepath.Join(d.root, name) }

// gone returns an error if the root has vanished.
func (d *directory) gone() error {
	_, err := d.fs.ReadDir(d.root)
	switch {
	case err == nil:
		d.seen.Store(true)
	case errors.Is(err, fs.ErrNotExist) && d.seen.Load():
		return fmt.Errorf("the directory %s is gone: mount or create it again", d.root)
	}
	return nil
}

func (d *directory) Put(ctx context.Context, name string, data []byte) error {
	return Write(ctx, d, name, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

func (d *directory) Open(ctx context.Context, name string, offset int64) (io.ReadCloser, error) {
	if err := cmp.Or(ctx.Err(), checkName(name)); err != nil {
		return nil, err
	}
	f, err := d.open(name)
	if err != nil {
		return nil, err
	}
	return &fileReader{ctx, d, name, f, offset}, nil
}

func (d *directory) open(name string) (f aof.File, err error) {
	err = retryStale(func() (err error) {
		f, err = d.fs.Open(d.path(name), false)
		return err
	})
	if err != nil {
		return nil, cmp.Or(d.gone(), err)
	}
	d.seen.Store(true)
	return f, nil
}

// fileReader reads an object. After ESTALE it opens the file again.
type fileReader struct {
	ctx    context.Context
	dir    *directory
	name   string
	file   aof.File
	offset int64
}

func (r *fileReader) Read(p []byte) (n int, err error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	if n, err = r.file.ReadAt(p, r.offset); errors.Is(err, syscall.ESTALE) {
		f, failed := r.dir.open(r.name)
		if failed != nil {
			return 0, failed
		}
		_ = r.file.Close() // it was only read
		r.file = f
		n, err = f.ReadAt(p, r.offset)
	}
	r.offset += int64(n)
	return n, err
}

func (r *fileReader) Close() error { return r.file.Close() }

func (d *directory) List(ctx context.Context, prefix string) iter.Seq2[Info, error] {
	return d.ListAfter(ctx, prefix, "")
}

func (d *directory) ListAfter(ctx context.Context, prefix, after string) iter.Seq2[Info, error] {
	return func(yield func(Info, error) bool) {
		folder, _ := path.Split(prefix)
		if _, err := d.walk(ctx, folder, prefix, after, func(info Info) bool {
			return strings.HasSuffix(info.Name, tempSuffix) || yield(info, nil)
		}); err != nil {
			yield(Info{}, err)
		}
	}
}

// walk visits the files below a folder, and reports whether visit wants more.
func (d *directory) walk(ctx context.Context, folder, prefix, after string, visit func(Info) bool) (bool, error) {
	var entries []aof.Entry
	err := retryStale(func() (err error) {
		entries, err = d.fs.ReadDir(d.path(folder))
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return true, d.gone()
	}
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return false, err
	}
	d.seen.Store(true)
	for _, e := range entries {
		name, more := folder+e.Name, true
		switch {
		case !strings.HasPrefix(name, prefix), !e.Dir && name <= after:
		case e.Dir && name+"/" < after && !strings.HasPrefix(after, name+"/"):
		case !e.Dir:
			info := Info{Name: name, Bytes: e.Size}
			if disk, ok := d.fs.(realFS); ok {
				err = retryStale(func() (err error) {
					info.Modified, err = disk.Modified(d.path(name))
					return err
				})
			}
			if errors.Is(err, fs.ErrNotExist) {
				err = nil // deleted meanwhile
			} else if err == nil {
				more = visit(info)
			}
		case !systemName(e.Name):
			more, err = d.walk(ctx, name+"/", prefix, after, visit)
		}
		if err != nil || !more {
			return false, err
		}
	}
	return true, nil
}

func (d *directory) remove(path string) error {
	return retryStale(func() error { return d.fs.Remove(path) })
}

func (d *directory) Delete(ctx context.Context, name string) error {
	if err := cmp.Or(ctx.Err(), checkName(name)); err != nil {
		return err
	}
	if err := d.remove(d.path(name)); errors.Is(err, fs.ErrNotExist) {
		return d.gone()
	} else if err != nil {
		return err
	}
	return d.fs.SyncDir(filepath.Dir(d.path(name)))
}

func (d *directory) Tidy(ctx context.Context, before time.Time) (failed error) {
	_, err := d.walk(ctx, "", "", "", func(info Info) bool {
		if strings.HasSuffix(info.Name, unfinishedSuffix) && info.Modified.Before(before) {
			if err := d.remove(d.path(info.Name)); !errors.Is(err, fs.ErrNotExist) {
				failed = cmp.Or(failed, err)
			}
		}
		return true
	})
	return cmp.Or(err, failed)
}
