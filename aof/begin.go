package aof

import (
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"path/filepath"
	"time"
)

// Vacant returns nil if there is no such directory, or nothing in it that anybody could miss.
func Vacant(fs FS, dir string) error {
	entries, err := fs.ReadDir(dir)
	if errors.Is(err, iofs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read directory: %w", err)
	}
	for _, e := range entries {
		if e.Name != "lost+found" && e.Name != lockName { // that is left of a Begin which failed
			return fmt.Errorf("%s holds %s; an empty directory, or none, is needed", dir, e.Name)
		}
	}
	return nil
}

// beginIndex is that of a state which did not come from a log: the first frame comes after it.
const beginIndex = 1

// Begin makes a data directory whose state is what write writes, the body of a snapshot, and the log that goes on behind it.
// The directory must be Vacant.
func Begin(dir string, fs FS, write func(io.Writer) error) (SnapshotInfo, error) {
	if err := Vacant(fs, dir); err != nil {
		return SnapshotInfo{}, err
	}
	if err := fs.MkdirAll(dir); err != nil {
		return SnapshotInfo{}, fmt.Errorf("create data directory: %w", err)
	}
	lock, err := fs.Lock(filepath.Join(dir, lockName))
	if err != nil {
		return SnapshotInfo{}, err
	}
	defer func() { _ = lock.Close() }()
	return beginAt(dir, fs, beginIndex, write)
}

// Supersede gives a single server's directory another state, as if the frame with an index had made
// it. The log must end before that frame. Its files are kept as Repair keeps them.
func Supersede(dir string, fs FS, index uint64, write func(io.Writer) error) ([]Aside, error) {
	lock, err := LockDir(fs, dir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = lock.Close() }() // nothing was written to it
	old, err := fs.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	info, err := beginAt(dir, fs, index, write)
	if err != nil {
		return nil, err
	}
	p, next := &examination{replay: replay{fs: fs, dir: dir}}, segmentName(index+1)
	aside := []Aside{{info.Name, p.asideName(info.Name)}, {next, p.asideName(next)}}
	for _, e := range old {
		_, segment := parseSegmentName(e.Name)
		if _, _, snapshot := ParseSnapshotName(e.Name); segment || snapshot {
			a := Aside{p.asideName(e.Name), e.Name}
			if err := fs.Rename(filepath.Join(dir, a.To), filepath.Join(dir, a.From)); err != nil {
				return nil, err
			}
			aside = append(aside, a)
		}
	}
	return aside, fs.SyncDir(dir)
}

// beginAt writes a snapshot with an index, and the segment behind it.
func beginAt(dir string, fs FS, index uint64, write func(io.Writer) error) (SnapshotInfo, error) {
	info := SnapshotInfo{Index: index, CreatedMS: time.Now().UnixMilli(), Chain: uint32(newSalt())}
	f, err := CreateSnapshot(fs, dir, info, "")
	if err != nil {
		return SnapshotInfo{}, err
	}
	if err := write(f); err != nil {
		f.Abort()
		return SnapshotInfo{}, err
	}
	// With the snapshot alone the directory is refused: no crash makes it look like an empty one.
	if info, err = f.Commit(); err != nil {
		return SnapshotInfo{}, err
	}
	l := &Log{opts: Options{Dir: dir, FS: fs}.withDefaults(), fs: fs}
	if err := l.begin(index + 1); err != nil {
		return SnapshotInfo{}, err
	}
	return info, l.last().file.Close()
}
