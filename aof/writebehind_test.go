package aof

import (
	"io"
	"sync/atomic"
	"testing"
	"time"
)

// evictingFS counts the advice for its files, which drop their frames.
type evictingFS struct {
	FS
	advice *atomic.Int64
}

type evictingFile struct {
	File
	advice *atomic.Int64
}

func (fs evictingFS) Open(path string, write bool) (File, error) {
	f, err := fs.FS.Open(path, write)
	return evictingFile{f, fs.advice}, err
}

func (fs evictingFS) Create(path string) (File, error) {
	f, err := fs.FS.Create(path)
	return evictingFile{f, fs.advice}, err
}

func (f evictingFile) Evict(int64)                          { f.advice.Add(1) }
func (evictingFile) WriteAt(b []byte, _ int64) (int, error) { return len(b), nil }

func TestOnlyFastLogLeavesTheCache(t *testing.T) {
	for perMiB, want := range map[time.Duration]bool{time.Millisecond: true, 10 * time.Millisecond: false} {
		var advice, clock atomic.Int64
		l, _, err := Open(Options{
			Dir: t.TempDir(),
			FS:  evictingFS{OS(), &advice},
			Now: func() time.Time { return time.Unix(0, clock.Load()) },
		},
			func(io.Reader, uint64) error { return nil }, func([]byte, uint64) error { return nil })
		if err != nil {
			t.Fatal(err)
		}
		frame := make([]byte, 1<<20)
		for range 20 {
			clock.Add(int64(perMiB))
			if _, err := l.AppendFrame(frame); err != nil {
				t.Fatal(err)
			}
		}
		if err := l.Close(); err != nil || advice.Load() > 0 != want {
			t.Errorf("a MiB in %v: %d pieces of advice, %v", perMiB, advice.Load(), err)
		}
	}
}
