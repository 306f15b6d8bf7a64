package store

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"math"
	"path/filepath"

	"github.com/streamd/streamd/aof"
)

// Note is a small file (aof.SaveFile) in a group's directory about the bundles of a snapshot. Its
// body is the snapshot's index, u64, and names of bundles.
type Note string

const (
	// Incoming lists the bundles of a snapshot that a leader is about to send. They are kept over
	// a restart, so that the transfer resumes.
	Incoming Note = "incoming"
	// Moved says that a snapshot has given up its bundles: the shard was moved away, or the replica
	// needs their room to catch up. In the latter case the index of the awaited snapshot, u64,
	// takes the place of the names.
	Moved Note = "moved"

	noteMagic = "STREAMDI"
)

// Save replaces the note of a group in the data directory dir.
func (n Note) Save(fsys aof.FS, dir string, group uint16, index uint64, names []byte) error {
	body := append(binary.LittleEndian.AppendUint64(nil, index), names...)
	return aof.SaveVersion(fsys, GroupDir(dir, group), string(n), noteMagic, 1, body)
}

// Load reads the note of a group. The index is 0 if there is none.
func (n Note) Load(fsys aof.FS, dir string, group uint16) (index uint64, names []byte, err error) {
	body, _, err := aof.LoadVersion(fsys, GroupDir(dir, group), string(n), noteMagic, 1, math.MaxInt32/2)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return 0, nil, nil
	case err != nil:
		return 0, nil, err
	case len(body) < 8:
		return 0, nil, &aof.DamageError{File: string(n), Reason: "wrong size"}
	}
	return binary.LittleEndian.Uint64(body), body[8:], nil
}

// Remove removes an outdated note. If that fails, the next start finds it outdated again.
func (n Note) Remove(fsys aof.FS, dir string, group uint16) {
	_ = fsys.Remove(filepath.Join(GroupDir(dir, group), string(n)))
}

// Released reports whether the newest snapshot of a group has given up its bundles.
func Released(fsys aof.FS, dir string, group uint16) (bool, error) {
	moved, _, err := Moved.Load(fsys, dir, group)
	if err != nil || moved == 0 {
		return false, err
	}
	entries, err := fsys.ReadDir(GroupDir(dir, group))
	if err != nil {
		return false, err
	}
	for _, e := range entries {
		if index, _, ok := aof.ParseSnapshotName(e.Name); ok && index > moved {
			return false, nil
		}
	}
	return true, nil
}
