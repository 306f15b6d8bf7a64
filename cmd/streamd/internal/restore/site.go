package restore

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"

	"github.com/streamd/streamd/aof"
)

const (
	stagingName = "restoring"
	lockName    = "lock"
)

// leftOver matches the names of the files that an unfinished restore has made, except for its
// bundles.
var leftOver = regexp.MustCompile(`^(` + stagingName + `|backup|users|restored\.(acl|conf)|node|log|group-\d+|\d[\d-]*\.(log|snap))$`)

// stagedDir is a data directory that is being restored. It has aof.RestoreMark from before its
// first file until after its last one. Bundles are written to their final paths, and all other
// files go through a staging directory.
type stagedDir struct {
	fs       aof.FS
	dir      string
	lock     io.Closer
	finished bool
}

func (s *stagedDir) path(name string) string { return filepath.Join(s.dir, name) }

func (s *stagedDir) staging() string { return s.path(stagingName) }

// openStagedDir locks a directory that is empty or has an unfinished restore.
func openStagedDir(fs aof.FS, dir string) (s *stagedDir, err error) {
	usable := func() error {
		if aof.CheckRestored(fs, dir) != nil {
			return nil
		}
		return aof.Vacant(fs, dir)
	}
	s = &stagedDir{fs: fs, dir: dir}
	if err := usable(); err != nil {
		return nil, err
	}
	if err := fs.MkdirAll(dir); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	if s.lock, err = fs.Lock(s.path(lockName)); err != nil {
		return nil, err
	}
	if err = usable(); err == nil { // another restore may have ended before the lock was taken
		err = s.mark()
	}
	if err != nil {
		return nil, errors.Join(err, s.lock.Close())
	}
	return s, nil
}

func (s *stagedDir) mark() error {
	if aof.CheckRestored(s.fs, s.dir) != nil {
		return s.clear()
	}
	f, err := s.fs.Create(s.path(aof.RestoreMark))
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), s.fs.SyncDir(s.dir))
}

func (s *stagedDir) clear() error {
	entries, err := s.fs.ReadDir(s.dir)
	for _, e := range entries {
		if leftOver.MatchString(e.Name) {
			err = errors.Join(err, os.RemoveAll(s.path(e.Name)))
		}
	}
	return err
}

func (s *stagedDir) commit() error {
	entries, err := s.fs.ReadDir(s.staging())
	for _, e := range entries {
		if e.Name != lockName {
			err = errors.Join(err, s.fs.Rename(filepath.Join(s.staging(), e.Name), s.path(e.Name)))
		}
	}
	if err := errors.Join(err, os.RemoveAll(s.staging()), s.fs.SyncDir(s.dir)); err != nil {
		return err
	}
	s.finished = true
	return errors.Join(s.fs.Remove(s.path(aof.RestoreMark)), s.fs.SyncDir(s.dir))
}

// close unlocks the directory. After a failure the directory keeps its mark, even without bundles.
// Otherwise a script that starts the server anyway would get an empty server.
func (s *stagedDir) close() {
	if !s.finished {
		_ = s.clear() // the next restore tries again
	}
	_ = s.lock.Close() // nothing was written to it
}
