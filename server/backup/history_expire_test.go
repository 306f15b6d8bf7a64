package backup

import (
	"errors"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/server/backup/objects"
)

func TestDamagedBackupStopsNoSweep(t *testing.T) {
	for name, want := range map[string]int{manifestObject(1): 3, snapshotObject(1, 1): 2} {
		ctx, disk := t.Context(), crashfs.New()
		s := objects.Dir(disk, target)
		first := newOrigin(t, 3).backUp(disk)
		disk.WriteFile(target+"/"+name, []byte("damaged"))
		err := errors.Join(first, newOrigin(t, 2).backUp(disk),
			s.Put(ctx, BundleObject(bundles.Name{1}), []byte("unused")), sweepBundles(ctx, s, time.Now()))
		if left, _ := StoredBundles(ctx, s); err != nil || len(left) != want {
			t.Errorf("%s: %d bundles are left, want %d: %v", name, len(left), want, err)
		}
	}
}
