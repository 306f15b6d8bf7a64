package aof_test

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/internal/journal"
)

// copyingFS is a file system on which each write needs room, also within a file.
type copyingFS struct {
	aof.FS
	full  bool // nothing can be allocated
	freed bool // the reserve was removed, so writes have room
}

type copyingFile struct {
	aof.File
	fs *copyingFS
}

func (*copyingFS) CopiesOnWrite(string) bool { return true }

func (c *copyingFS) Create(path string) (aof.File, error) {
	f, err := c.FS.Create(path)
	return copyingFile{f, c}, err
}

func (c *copyingFS) Remove(path string) error {
	c.freed = c.freed || strings.Contains(path, "reserve")
	return c.FS.Remove(path)
}

func (f copyingFile) Allocate(size int64) error {
	if f.fs.full {
		return syscall.ENOSPC
	}
	return f.File.Allocate(size)
}

func (f copyingFile) WriteAt(b []byte, off int64) (int, error) {
	if f.fs.full && !f.fs.freed {
		return 0, syscall.ENOSPC
	}
	return f.File.WriteAt(b, off)
}

// TestReserve: on a full disk that copies on write, the log refuses writes but has room for
// deletions.
func TestReserve(t *testing.T) {
	fs, now := &copyingFS{FS: crashfs.New()}, time.Unix(1_700_000_000, 0)
	o := options(fs)
	o.Now = func() time.Time { return now }
	var s state
	l, _, err := aof.Open(o, s.restore, s.apply)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	for n := 1; n <= 2; n++ {
		fs.full, fs.freed = true, false
		appendOps(t, l, n, n)
		now = now.Add(time.Minute)
		if err := l.Ready(); !errors.Is(err, journal.ErrNoSpace) || l.Fits(100) != nil {
			t.Fatalf("on a full disk: Ready %v, Fits %v", err, l.Fits(100))
		}
		fs.full, now = false, now.Add(time.Minute)
		if err := l.Ready(); err != nil || l.Troubled() {
			t.Fatalf("with room: %v", err)
		}
	}
}
