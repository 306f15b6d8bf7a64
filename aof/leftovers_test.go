package aof_test

import (
	"slices"
	"testing"

	"github.com/streamd/streamd/aof/crashfs"
)

func TestStartRemovesWhatAKillLeft(t *testing.T) {
	fs := crashfs.New()
	l, _, _ := mustOpen(t, fs)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	stays := map[string]bool{
		"staged-7.tmp": false, "received-123.tmp": false, "holds.tmp": false, "spare-reserve.tmp": false,
		"notes.tmp": true, "staged-by-hand.tmp": true,
	}
	for name := range stays {
		if _, err := fs.Create(options(fs).Dir + "/" + name); err != nil {
			t.Fatal(err)
		}
	}
	l, _, _ = mustOpen(t, fs)
	defer func() { _ = l.Close() }()
	for name, want := range stays {
		if slices.Contains(names(t, fs), name) != want {
			t.Errorf("%s stays: %v", name, !want)
		}
	}
}
