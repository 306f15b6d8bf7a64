package objects_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/server/backup/objects"
)

// wantModes checks the permissions of all folders and files below root.
func wantModes(t *testing.T, root string, folders, files fs.FileMode) {
	t.Helper()
	ok(t, filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
		ok(t, err)
		if want := map[bool]fs.FileMode{true: folders, false: files}[info.IsDir()]; info.Mode().Perm() != want {
			t.Errorf("%s has %v, want %v", path, info.Mode(), want)
		}
		return nil
	}))
}

func TestDirectoryOfAGroup(t *testing.T) {
	mount := t.TempDir()
	put := func(target, name string) string {
		root := filepath.Join(mount, target)
		ok(t, open(t, root, objects.Options{}).Put(t.Context(), name, nil))
		return root
	}
	ok(t, os.Chmod(mount, 0o777|fs.ModeSticky))
	wantModes(t, put("private", "a/b/1"), 0o700, 0o600)
	ok(t, os.Chmod(mount, 0o770))
	wantModes(t, put("private", "a/b/2"), 0o700, 0o600)
	wantModes(t, put("team/new", "a/b/1"), 0o770, 0o660)
	ok(t, os.Chmod(filepath.Join(mount, "private"), 0o770))
	wantModes(t, put("private", "c/3"), 0o770, 0o660)
}

// nfs answers every second call of a kind with ESTALE, or all if it is broken. Its links fail
// after they were made.
type nfs struct {
	aof.FS
	failed map[string]bool
	broken bool
}

func (n *nfs) stale(call string) bool {
	n.failed[call] = !n.failed[call]
	return n.failed[call] || n.broken
}

func (n *nfs) Link(from, to string) error {
	_ = os.Link(from, to)
	return os.Link(from, to)
}

func (n *nfs) Modified(string) (time.Time, error) {
	if n.stale("stat") {
		return time.Time{}, syscall.ESTALE
	}
	return time.Time{}, nil
}

func (n *nfs) ReadDir(path string) ([]aof.Entry, error) {
	if n.stale("list") {
		return nil, syscall.ESTALE
	}
	return n.FS.ReadDir(path)
}

func (n *nfs) Remove(path string) error {
	if n.stale("remove") {
		return syscall.ESTALE
	}
	return n.FS.Remove(path)
}

func (n *nfs) Open(path string, write bool) (aof.File, error) {
	if n.stale("open") {
		return nil, syscall.ESTALE
	}
	f, err := n.FS.Open(path, write)
	return nfsFile{f, n}, err
}

type nfsFile struct {
	aof.File
	nfs *nfs
}

func (f nfsFile) ReadAt(p []byte, offset int64) (int, error) {
	if f.nfs.stale("read") {
		return 0, syscall.ESTALE
	}
	return f.File.ReadAt(p, offset)
}

func TestNFS(t *testing.T) {
	mount := &nfs{FS: aof.OS(), failed: map[string]bool{}}
	s := objects.Dir(mount, t.TempDir())
	testContract(t, s, 1000)

	r, err := s.Open(t.Context(), "b/c/3", 0)
	ok(t, err)
	ok(t, s.Delete(t.Context(), "b/c/3"))
	_, err = r.Read(make([]byte, 1))
	wantIs(t, err, fs.ErrNotExist)
	ok(t, r.Close())

	mount.broken = true
	wantText(t, ask(t, s), "stale")
}
