package aof

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"syscall"
)

// Writes to an open file succeed after it was deleted or its directory was moved. So only a look at
// the paths shows that the next start would not find the log.

// DisplacedError is an ErrFailed of a log whose files have left its directory. The process may have
// the only copy of the data.
type DisplacedError struct{ cause error }

func (e DisplacedError) Error() string {
	return "the data directory was emptied, unmounted or replaced; " +
		"read `streamd status` before any restart: " + e.cause.Error()
}

func (e DisplacedError) Unwrap() []error { return []error{ErrFailed, e.cause} }

// MissingFile returns the name of a segment or snapshot that the next start would not find, or "".
// It waits for the disk, but does not delay appends.
func (l *Log) MissingFile() string {
	l.mu.Lock()
	names, last := l.neededFiles(), l.last().file
	l.mu.Unlock()
	name := l.firstMissing(names, last)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.segments {
		if s.replaced {
			return s.name
		}
	}
	if name == "" || !slices.Contains(l.neededFiles(), name) { // a snapshot may have replaced it
		return ""
	}
	return name
}

// neededFiles returns the files that a start reads, in order. The caller holds mu.
func (l *Log) neededFiles() (names []string) {
	if l.snapBase.Name != "" {
		names = append(names, l.snapBase.Name)
	}
	for _, s := range l.segments {
		names = append(names, s.name)
	}
	return names
}

// firstMissing is MissingFile for the given names. last is the open file of the last name.
func (l *Log) firstMissing(names []string, last File) string {
	if !l.checksPaths {
		return ""
	}
	for _, name := range names {
		_, err := os.Stat(l.path(name))
		// A bare mount point may be closed to the server's user. ESTALE is a deletion on NFS.
		for _, gone := range []error{fs.ErrNotExist, fs.ErrPermission, syscall.ENOTDIR, syscall.ESTALE} {
			if errors.Is(err, gone) {
				return name
			}
		}
	}
	if name := names[len(names)-1]; l.replaced(name, last) {
		return name
	}
	return ""
}

// replaced reports whether the name certainly belongs to another file than f.
func (l *Log) replaced(name string, f File) bool {
	own, ok := f.(osFile)
	if !ok {
		return false
	}
	open, openErr := own.Stat()
	named, namedErr := os.Stat(l.path(name))
	return openErr == nil && namedErr == nil && !os.SameFile(open, named)
}

// noteReplaced marks the last segment before it is closed, if the directory has only a copy of it.
// The caller holds mu.
func (l *Log) noteReplaced() {
	s := l.last()
	s.replaced = l.checksPaths && l.replaced(s.name, s.file)
}
