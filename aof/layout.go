package aof

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
)

// HoldsName is the file of a data directory in which the server notes the keys on hold.
const HoldsName = "holds"

const (
	// BundlesName is the folder of a data directory that has the old entries of streams, in files
	// whose names end in BundleSuffix.
	BundlesName  = "bundles"
	BundleSuffix = ".bundle"
	// UploadsName is the folder of a data directory that belongs to the continuous backup.
	UploadsName = "backup"
	// BackupMark is the file that marks a directory of `streamd backup`.
	BackupMark = "streamd-backup"
	// EncryptedBackupMark takes the place of BackupMark if the backups are encrypted.
	EncryptedBackupMark = "backup-encrypted"
)

// LockDir takes the lock that a server or node holds on its data directory.
func LockDir(fs FS, dir string) (io.Closer, error) { return fs.Lock(filepath.Join(dir, lockName)) }

// layout is what the names in a directory say.
type layout struct {
	segments  []segmentFile // by first index
	snapshots []snapshotFile
	temps     []string // leftovers of a crash
	ignored   []string
	shared    bool // it has a base: this is a log of several groups
}

type segmentFile struct {
	name  string
	first uint64
}

type snapshotFile struct {
	name  string
	index uint64
}

// readLayout lists the directory. Names that look like ours but are not, and any other file where there is no log, are
// refused: the directory is then likely the wrong one. So may be others, files that the server keeps there itself.
func readLayout(fs FS, dir string, others ...string) (layout, error) {
	entries, err := fs.ReadDir(dir)
	if err != nil {
		return layout{}, fmt.Errorf("read data directory: %w", err)
	}
	if err := checkRestored(dir, entries); err != nil {
		return layout{}, err
	}
	var l layout
	for _, e := range entries {
		if e.Name == lockName || e.Name == HoldsName || e.Name == BundlesName || e.Name == UploadsName && e.Dir {
			continue
		}
		if e.Name == baseName && !e.Dir {
			l.shared = true
			continue
		}
		if first, ok := parseSegmentName(e.Name); ok && !e.Dir {
			l.segments = append(l.segments, segmentFile{e.Name, first})
			continue
		}
		if index, _, ok := ParseSnapshotName(e.Name); ok && !e.Dir {
			l.snapshots = append(l.snapshots, snapshotFile{e.Name, index})
			continue
		}
		switch {
		case !e.Dir && ours(e.Name):
			l.temps = append(l.temps, e.Name)
		case slices.Contains(others, e.Name):
		case nearlyOurs(e.Name):
			return layout{}, stray(e.Name, dir, "")
		default:
			l.ignored = append(l.ignored, e.Name)
		}
	}
	slices.SortFunc(l.snapshots, func(a, b snapshotFile) int { return strings.Compare(a.name, b.name) })
	if l.shared && len(l.snapshots) > 0 {
		return layout{}, fmt.Errorf("%w: %s in %s, where a cluster node's log is", ErrForeign, l.snapshots[0].name, dir)
	}
	if len(l.segments) == 0 && len(l.snapshots) == 0 && !l.shared {
		for _, e := range entries {
			if slices.Contains(l.ignored, e.Name) {
				if err := Stray(dir, e); err != nil {
					return layout{}, err
				}
			}
		}
		return l, orphanedBundles(fs, dir)
	}
	return l, nil
}

// orphanedBundles refuses bundles in a directory without a log: a new server would delete them.
func orphanedBundles(fs FS, dir string) error {
	entries, _ := fs.ReadDir(filepath.Join(dir, BundlesName))
	if !slices.ContainsFunc(entries, func(e Entry) bool { return strings.HasSuffix(e.Name, BundleSuffix) }) {
		return nil
	}
	return fmt.Errorf("%s has bundles, but no log and no snapshot. If `streamd restore` was cut off, "+
		"run it again with an empty directory", dir)
}

// nearlyOurs reports whether a name looks like that of a segment or a snapshot and is none: a copy, say, of one that is missing.
func nearlyOurs(name string) bool {
	return name != "" && name[0] >= '0' && name[0] <= '9' && (strings.HasSuffix(name, segmentSuffix) || strings.HasSuffix(name, snapshotSuffix))
}

// ours reports whether the name is one that this package gives to unfinished files.
func ours(name string) bool {
	base, ok := strings.CutSuffix(name, tempSuffix)
	if !ok {
		return false
	}
	_, _, snapshot := ParseSnapshotName(base)
	return snapshot || base == baseName || strings.HasPrefix(base, "spare-") || numbered(name, "staged-") || Unfinished(name)
}

// Stray returns nil if an entry may be in a directory where a server begins with no data. Folders, and files that belong to the running of
// a server, often are. Anything else means that the directory is likely the wrong one; Redis's data, that somebody expects it to be read.
func Stray(dir string, e Entry) error {
	switch {
	case e.Name == "appendonlydir" && e.Dir, !e.Dir && (strings.HasSuffix(e.Name, ".rdb") || strings.HasSuffix(e.Name, ".aof")):
		return fmt.Errorf("%w: %s in %s is Redis's data, which this start does not load. Give another directory, and copy the keys "+
			"with `streamd import` (docs/migration.md)", ErrForeign, e.Name, dir)
	case (e.Name == BackupMark || e.Name == EncryptedBackupMark) && !e.Dir:
		return fmt.Errorf("%s holds backups: `streamd restore %s NEW-DIR` verifies the newest one, and makes "+
			"a data directory of it", dir, dir)
	case !e.Dir && nearlyOurs(e.Name):
		return stray(e.Name, dir, "")
	case e.Dir, e.Name == HoldsName, strings.HasPrefix(e.Name, "."), strings.Contains(e.Name, ".log"):
		return nil
	}
	for _, suffix := range []string{".conf", ".acl", ".pid", ".sock", ".crt", ".key", ".pem", droppedSuffix} {
		if strings.HasSuffix(e.Name, suffix) {
			return nil
		}
	}
	return stray(e.Name, dir, ", and no log")
}

func stray(name, dir, more string) error {
	err := fmt.Errorf("%w: %s in %s%s", ErrForeign, name, dir, more)
	if strings.HasSuffix(name, snapshotSuffix) {
		err = fmt.Errorf("%w. If it is a backup, `streamd restore` makes a data directory of it", err)
	}
	return err
}

// newest returns the snapshot to start from.
func (l *layout) newest() (snapshotFile, bool) {
	if len(l.snapshots) == 0 {
		return snapshotFile{}, false
	}
	return l.snapshots[len(l.snapshots)-1], true
}

// live returns the segments that hold frames above index, or will. Those before are not even opened: they may be half
// recycled.
func (l *layout) live(index uint64) (covered, live []segmentFile) {
	n := 0
	for n+1 < len(l.segments) && l.segments[n+1].first <= index+1 {
		n++
	}
	return l.segments[:n], l.segments[n:]
}
