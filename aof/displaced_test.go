package aof_test

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/streamd/streamd/aof"
)

func openOnDisk(t *testing.T) (l *aof.Log, dir string) {
	dir = t.TempDir()
	l, _, err := aof.Open(aof.Options{Dir: dir, SegmentBytes: 4096, Spawn: func(f func()) { f() }}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l, dir
}

func appendAndSave(l *aof.Log) error {
	if _, err := l.Append([]byte("x")); err != nil {
		return err
	}
	w, _, err := l.BeginSnapshot()
	if err == nil {
		_, err = w.Commit()
	}
	return err
}

func TestMissingFile(t *testing.T) {
	for pattern, needed := range map[string]bool{"*": true, "*.log": true, "*.snap": true, "lock": false} {
		l, dir := openOnDisk(t)
		err := appendAndSave(l)
		files, _ := filepath.Glob(filepath.Join(dir, pattern))
		spares, _ := filepath.Glob(filepath.Join(dir, "spare-*"))
		for _, file := range append(files, spares...) {
			err = errors.Join(err, os.RemoveAll(file))
		}
		if name := l.MissingFile(); err != nil || (name != "") != needed {
			t.Errorf("without %s: %q is missing, %v", pattern, name, err)
		}
		err = appendAndSave(l)
		if !errors.Is(err, aof.ErrFailed) || errors.As(err, new(aof.DisplacedError)) != needed {
			t.Errorf("without %s and the spare: %v", pattern, err)
		}
	}
}

// The copy lacks what is written to the files that were open, until a snapshot replaces them all.
func TestLogGoesOnInACopy(t *testing.T) {
	l, dir := openOnDisk(t)
	original := t.TempDir() + "/original"
	if err := errors.Join(os.Rename(dir, original), os.CopyFS(dir, os.DirFS(original))); err != nil {
		t.Fatal(err)
	}
	for n := range 20 {
		if _, err := l.Append(make([]byte, 1000)); err != nil || l.MissingFile() == "" {
			t.Fatalf("frame %d: %q is missing, %v", n, l.MissingFile(), err)
		}
	}
	if err := appendAndSave(l); err != nil || l.MissingFile() != "" {
		t.Errorf("after a snapshot: %q is missing, %v", l.MissingFile(), err)
	}
}

func TestNoFileIsMissingBesideSnapshots(t *testing.T) {
	l, _ := openOnDisk(t)
	var done atomic.Bool
	var looking sync.WaitGroup
	defer looking.Wait()
	defer done.Store(true)
	looking.Go(func() {
		for !done.Load() {
			if name := l.MissingFile(); name != "" {
				t.Errorf("%s is missing", name)
				return
			}
		}
	})
	for range 20 {
		if err := appendAndSave(l); err != nil {
			t.Fatal(err)
		}
	}
}
