package store

import (
	"errors"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof/crashfs"
)

func TestSnapshotWithoutSpaceIsFatalOnlyInASync(t *testing.T) {
	for kind, wantFatal := range map[crashfs.Kind]bool{crashfs.Write: false, crashfs.Sync: true} {
		fs := crashfs.New()
		fatal := false
		s, err := OpenSnapshots(fs, "/group", func(error) { fatal = true })
		if err != nil {
			t.Fatal(err)
		}
		sink, err := s.Create(raft.SnapshotVersionMax, 5, 1, raft.Configuration{}, 1, nil)
		if err != nil {
			t.Fatal(err)
		}
		fs.SetHook(func(op crashfs.Op) error {
			if op.Kind == kind {
				return syscall.ENOSPC
			}
			return nil
		})
		err = sink.Close()
		left, _ := fs.ReadDir("/group")
		if !errors.Is(err, syscall.ENOSPC) || fatal != wantFatal || len(left) > 0 {
			t.Errorf("%v: error %v, fatal %v, files %v", kind, err, fatal, left)
		}
	}
}
