package objects

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// staleTries bounds the calls for one path that NFS answers with ESTALE.
const staleTries = 5

// retryStale repeats a call after ESTALE, which NFS gives for a file that another machine has
// deleted. The next lookup shows whether the file is gone. A lasting ESTALE means a broken mount,
// and must not pass for a missing object.
func retryStale(call func() error) (err error) {
	for range staleTries {
		if err = call(); !errors.Is(err, syscall.ESTALE) {
			break
		}
	}
	return err
}

// sameFile reports whether two paths name one file. NFS repeats a link whose answer was lost, and
// then reports a failure although the link was made.
func sameFile(a, b string) bool {
	first, errA := os.Lstat(a)
	second, errB := os.Lstat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

// sharedFolder returns the status of a folder that its group may write to, or else nil. A sticky
// folder, such as /tmp, does not count, because it keeps the files of its users apart.
func sharedFolder(path string) fs.FileInfo {
	if info, err := os.Stat(path); err == nil && info.Mode()&(0o020|fs.ModeSticky) == 0o020 {
		return info
	}
	return nil
}

// share opens a file or folder to the group of a shared folder above it, so that nodes with
// different uids can continue each other's backup. It ignores failures: only the owner may make the
// change, and some file systems have no modes.
func (d *directory) share(path string) {
	if _, ok := d.fs.(realFS); !ok {
		return
	}
	parent := sharedFolder(filepath.Dir(filepath.Clean(path)))
	if parent == nil {
		return
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return
	}
	defer func() { _ = f.Close() }() // nothing was written
	info, err := f.Stat()
	if err != nil || info.Mode()&0o060 == 0o060 {
		return
	}
	if f.Chown(-1, int(parent.Sys().(*syscall.Stat_t).Gid)) == nil || parent.Mode()&0o002 != 0 {
		_ = f.Chmod(info.Mode() | info.Mode()&0o700>>3)
	}
}

// shareExisting shares the objects that were written while the root was private, or by 0.4.0.
func (d *directory) shareExisting() {
	if sharedFolder(d.root) == nil {
		return
	}
	_ = fs.WalkDir(os.DirFS(d.root), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
		case !systemName(e.Name()):
			d.share(d.path(name))
		case e.IsDir():
			return fs.SkipDir
		}
		return nil
	})
}

// systemName reports whether a name belongs to the file system, as lost+found and .snapshot do.
func systemName(name string) bool { return name == "lost+found" || name[0] == '.' }
