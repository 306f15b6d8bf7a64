package aof

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"golang.org/x/sys/unix"
)

// TestDiscard: only a file that nobody else can read is shortened.
func TestDiscard(t *testing.T) {
	const size = 3*discardStep + 1
	for _, user := range []string{"nobody", "a reader", "a hard link"} {
		t.Run(user, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "file")
			if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, size)); err != nil {
				t.Fatal(err)
			}
			mode := unix.O_PATH // shows the size, but does not count as a reader
			want := int64(size)
			switch user {
			case "nobody":
				want = discardStep // closing frees the last step
				if free, _, _ := DiskSpace(filepath.Dir(path)); free < 2*discardRoom {
					t.Skip("a disk with little room frees its files at once")
				}
			case "a reader":
				mode = os.O_RDONLY
			case "a hard link":
				if err := os.Link(path, path+".link"); err != nil {
					t.Fatal(err)
				}
			}
			f, err := os.OpenFile(path, mode, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = f.Close() }()
			synctest.Test(t, func(*testing.T) { err = Discard(OS(), path) }) // waits for the goroutine
			if _, gone := os.Stat(path); err != nil || !errors.Is(gone, fs.ErrNotExist) {
				t.Errorf("the name stays: %v, %v", err, gone)
			}
			if got, err := (osFile{f}).Size(); got != want {
				t.Errorf("the file has %d bytes, want %d: %v", got, want, err)
			}
		})
	}
}

func TestDiscardLimits(t *testing.T) {
	const gib = 1 << 30
	d := discards{files: []discarded{{size: gib}}}
	if d.add(discarded{size: gib}, discardRoom+gib) {
		t.Error("a file waits although the disk needs its room")
	}
	for range 2 * maxDiscards {
		d.add(discarded{size: gib}, 1000*gib)
	}
	if len(d.files) != maxDiscards {
		t.Errorf("%d files wait, want %d", len(d.files), maxDiscards)
	}
}
