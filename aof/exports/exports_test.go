package exports

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/stream"
)

func TestExportKeepsItsBundlesWhileItIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		noError := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		disk, st := crashfs.New(), stream.New()
		noError(disk.MkdirAll("/d"))
		store := bundles.New(disk, "/d", bundles.Options{})
		defer store.Close()
		noError(st.Append(stream.ID{MS: 1}, [][]byte{{'f'}, {'v'}}, stream.Limits{}))
		st.MakeBundle(store.Source(), 1000, true)
		noError(store.Flush(t.Context()))
		names, table := store.Names(), Table{Store: store}
		defer table.Close()
		sweep := func() {
			_, err := store.Sweep(store.Mark(), func(bundles.Name) bool { return false })
			noError(err)
		}
		id, err := table.Begin(1, 1, func() (Snapshot, error) {
			sweep()
			f, err := disk.Create("/d/snapshot")
			return Snapshot{File: f, Bundles: names}, err
		})
		noError(err)
		if _, err := table.Begin(1, 1, nil); err == nil {
			t.Error("the limit does not hold")
		}
		if _, err := table.ReadBundle(t.Context(), id, bundles.Name{}, 0, 1); err == nil || store.Damaged() != nil {
			t.Error("another bundle:", err)
		}
		var got []byte
		for more := true; more; {
			time.Sleep(Idle / 2)
			sweep()
			piece, err := table.ReadBundle(t.Context(), id, names[0], int64(len(got)), 10)
			noError(err)
			got, more = append(got, piece...), len(piece) == 10
		}
		if !bytes.Equal(got, disk.ReadFile(store.Path(names[0]))) {
			t.Errorf("read %q", got)
		}
		time.Sleep(2 * Idle)
		sweep()
		if store.Has(names[0]) {
			t.Error("an idle export still holds its bundle")
		}
	})
}
