package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/streamd/streamd/aof"
)

// adoptingName is an empty file that exists while a directory has the files of both a single server
// and a node. The identity decides which of them count:
//
//	mark ─▶ log/, group-1/ ─▶ identity ─▶ remove the server's log ─▶ remove the mark
//	└── the server's: UndoAdoption ──┘└────────── the node's: FinishAdoption ───────┘
const adoptingName = "adopting"

// adoption reports whether a directory has the mark, and whether it has an identity.
func adoption(fsys aof.FS, dir string) (marked, named bool) {
	entries, _ := fsys.ReadDir(dir) // opening the log reports an unreadable directory
	has := func(name string) bool {
		return slices.ContainsFunc(entries, func(e aof.Entry) bool { return e.Name == name && !e.Dir })
	}
	return has(adoptingName), has(identityName)
}

// Adopted reports whether a node's directory may still have the log of the server that it was.
func Adopted(fsys aof.FS, dir string) bool {
	marked, named := adoption(fsys, dir)
	return marked && named
}

// Adopt turns the directory of a single server into that of the first node of a new cluster with
// one shard. The caller has locked it, and has called UndoAdoption. state writes the server's
// state.
func Adopt(fsys aof.FS, dir string, state func(io.Writer) error) (Identity, error) {
	id := NewNodeID()
	identity := Identity{NodeID: id, ClusterID: id, Shards: 1}
	if err := adopt(fsys, dir, identity, state); err != nil {
		_ = UndoAdoption(fsys, dir) // frees a full disk; the next start tries again
		return Identity{}, err
	}
	return identity, nil
}

func adopt(fsys aof.FS, dir string, identity Identity, state func(io.Writer) error) error {
	mark, err := fsys.Create(filepath.Join(dir, adoptingName))
	if err != nil {
		return err
	}
	if err := errors.Join(mark.Sync(), mark.Close(), fsys.SyncDir(dir)); err != nil {
		return err
	}
	logs, _, err := OpenNodeLog(aof.Options{Dir: LogDir(dir), FS: fsys}, func(error) {})
	if err != nil {
		return err
	}
	if err := logs.Close(); err != nil {
		return err
	}
	if err := groupFromState(fsys, GroupDir(dir, FirstShard), identity, state); err != nil {
		return err
	}
	return identity.Save(fsys, dir)
}

// UndoAdoption removes what an interrupted adoption has left in the directory of a single server.
// The caller has locked the directory.
func UndoAdoption(fsys aof.FS, dir string) error {
	marked, named := adoption(fsys, dir)
	if named {
		return fmt.Errorf("%s has become the data directory of a cluster node", dir)
	}
	if !marked {
		return nil
	}
	for _, path := range []string{LogDir(dir), GroupDir(dir, FirstShard), filepath.Join(dir, identityName+tempSuffix)} {
		if err := removeWithFiles(fsys, path); err != nil {
			return fmt.Errorf("undo an interrupted adoption: %w", err)
		}
	}
	return unmarkAdoption(fsys, dir)
}

// removeWithFiles removes a file, or a folder of files, if it exists.
func removeWithFiles(fsys aof.FS, path string) error {
	entries, _ := fsys.ReadDir(path) // removing an unreadable folder fails below
	for _, e := range entries {
		if err := fsys.Remove(filepath.Join(path, e.Name)); err != nil {
			return err
		}
	}
	if err := fsys.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// FinishAdoption removes the single server's log from an Adopted directory, and leaves any other
// directory alone.
func FinishAdoption(fsys aof.FS, dir string) error {
	if !Adopted(fsys, dir) {
		return nil
	}
	lock, err := aof.LockDir(fsys, dir)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }()
	if _, err := LoadIdentity(fsys, dir); err != nil { // also makes the identity durable
		return err
	}
	if err := aof.RemoveLog(fsys, dir); err != nil {
		return err
	}
	return unmarkAdoption(fsys, dir)
}

// unmarkAdoption removes the mark once all earlier removals are durable.
func unmarkAdoption(fsys aof.FS, dir string) error {
	if err := fsys.SyncDir(dir); err != nil {
		return err
	}
	if err := fsys.Remove(filepath.Join(dir, adoptingName)); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}
