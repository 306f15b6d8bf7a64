package aof

import (
	"errors"
	"os"
	"time"
)

// Link gives a file a second name, which must be free. Unlike with Rename, only one of several
// competing processes succeeds, even on NFS. The error is errors.ErrUnsupported if the file system
// has no links.
func (*osFS) Link(from, to string) error {
	err := os.Link(from, to)
	if errors.Is(err, os.ErrPermission) { // the answer of FAT and some network file systems
		return errors.ErrUnsupported
	}
	return err
}

// Modified returns when a file was last written.
func (*osFS) Modified(path string) (time.Time, error) {
	info, err := os.Lstat(path)
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}
