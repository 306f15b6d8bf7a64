package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/streamd/streamd/aof"
)

// removedName is an empty file in the directory of a node that has learnt of its removal.
const removedName = "removed"

// MarkRemoved records that the cluster has removed the node of a directory.
func MarkRemoved(dir string) error { return os.WriteFile(filepath.Join(dir, removedName), nil, 0o600) }

// ClearRemoved empties a directory that MarkRemoved has marked, and reports whether it had the
// mark. The mark is removed last, so the next call finishes an interrupted one.
func ClearRemoved(dir string) (bool, error) {
	mark := filepath.Join(dir, removedName)
	if _, err := os.Stat(mark); errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	disk := aof.OS()
	lock, err := disk.Lock(filepath.Join(dir, lockName))
	if err != nil {
		return true, err
	}
	defer func() { _ = lock.Close() }() // nothing was written to it
	entries, err := disk.ReadDir(dir)
	for _, e := range entries {
		if e.Name != removedName && e.Name != lockName && e.Name != "lost+found" {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name)))
		}
	}
	if err := errors.Join(err, disk.SyncDir(dir)); err != nil {
		return true, err
	}
	return true, errors.Join(disk.Remove(mark), disk.SyncDir(dir))
}
