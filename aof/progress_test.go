package aof_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
)

// TestProgress: opening a log reports its progress, and can be cancelled at any time without
// changing anything.
func TestProgress(t *testing.T) {
	fs := crashfs.New()
	l, s, _ := mustOpen(t, fs)
	appendOps(t, l, 1, 100)
	s.ops = ops(100)
	snapshot(t, l, s)
	appendOps(t, l, 101, 200)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	calls, last, whole := 0, int64(0), int64(0)
	o := options(fs)
	open := func(progress func(read, all int64) error) ([]string, error) {
		var s state
		o.Progress = progress
		l, _, err := aof.Open(o, s.restore, s.apply)
		if err == nil {
			err = l.Close()
		}
		return s.ops, err
	}
	got, err := open(func(read, all int64) error {
		calls++
		if read < last || read > all || whole > 0 && all != whole {
			t.Errorf("%d of %d after %d of %d", read, all, last, whole)
		}
		last, whole = read, all
		return nil
	})
	if err != nil || !slices.Equal(got, ops(200)) || last != whole || whole == 0 || calls < 5 {
		t.Fatalf("%d ops, %v; read %d of %d in %d steps", len(got), err, last, whole, calls)
	}
	enough := errors.New("enough")
	for at := range calls {
		before, n := fs.Ops(), 0
		if _, err := open(func(int64, int64) error {
			n++
			if n > at {
				return enough
			}
			return nil
		}); !errors.Is(err, enough) {
			t.Errorf("ended at step %d: %v", at, err)
		}
		if fs.Ops() != before {
			t.Errorf("ended at step %d, it changed %d things", at, fs.Ops()-before)
		}
	}
}
