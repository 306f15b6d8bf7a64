package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/server/machine"
	_ "github.com/streamd/streamd/server/machine/types"
)

const target = "/target"

// origin is a state to back up.
type origin struct {
	*machine.Machine
	files *bundles.Store
}

// newOrigin returns a stream with some bundles. Longer ones begin with the same bundles.
func newOrigin(t *testing.T, count int) origin {
	o := origin{machine.New(1), bundles.New(crashfs.New(), "/", bundles.Options{ReadOnly: true})}
	t.Cleanup(o.files.Close)
	o.UseBundles(o.files.Source())
	key := []byte("s")
	for range count {
		add := machine.Logged{Kind: machine.XAdd, Key: key, AtMS: 1, Flags: machine.AddAutoID, Args: [][]byte{key, key}}
		move := machine.Logged{Kind: machine.StreamBundle, Key: key, AtMS: 1, Flags: machine.BundleTail}
		move.N[machine.BundleMostBytes] = 1000
		o.Apply(&machine.Op{Logged: add}, nil)
		o.Apply(&machine.Op{Logged: move}, nil)
	}
	return o
}

func (o origin) backUp(disk aof.FS) error { return o.backUpTo(objects.Dir(disk, target)) }

func (o origin) backUpTo(s objects.Store) error {
	w, err := Create(context.Background(), s, time.Unix(1, 0))
	if err != nil {
		return err
	}
	defer w.Close()
	err = w.AddShard(cluster.BackupShard{Group: 1}, o.BundleNames(), func(to io.Writer) error {
		img := o.Freeze()
		for !img.Step(100) {
		}
		return img.Encode(to)
	})
	for _, name := range o.BundleNames() {
		if err == nil && !w.Had(name) {
			err = w.CopyBundle(name, o.files)
		}
	}
	if err != nil {
		return err
	}
	return w.Commit(io.Discard)
}

// verify returns the number of bundles of a complete backup.
func verify(disk aof.FS, path string) (int, error) {
	dir, number := Locate(path)
	return verifyIn(objects.Dir(disk, dir), number)
}

func verifyIn(s objects.Store, number int) (int, error) {
	ctx := context.Background()
	r, err := Open(ctx, s, number)
	if err != nil {
		return 0, err
	}
	names, err := r.State(ctx, 0, io.Discard)
	return len(names), errors.Join(err, Each(names, func(_ int, n bundles.Name) error { return CheckBundle(ctx, r.Store, n) }))
}

const firstManifest = target + "/manifests/00000001.json"

func TestFaultSpoilsNoBackup(t *testing.T) {
	earlier, later := newOrigin(t, 1), newOrigin(t, 3)
	for n, reached := 1, true; reached; n++ {
		for kind := range uint64(4) {
			disk := crashfs.New()
			if err := earlier.backUp(disk); err != nil {
				t.Fatal(err)
			}
			at := disk.Ops() + n
			if kind == 0 {
				disk.FailAt(at, syscall.ENOSPC)
			} else {
				disk.CrashAt(at)
			}
			failed := later.backUp(disk)
			reached = failed != nil || disk.Ops() >= at
			disk = disk.PowerCut(rand.New(rand.NewPCG(uint64(n), kind)))
			if got, err := verify(disk, target); err != nil || failed == nil && got != 3 {
				t.Fatalf("fault at %d (%v): %d bundles, %v", n, failed, got, err)
			}
			again := later.backUp(disk)
			newest, err1 := verify(disk, target)
			first, err2 := verify(disk, firstManifest)
			if err := errors.Join(again, err1, err2); err != nil || newest != 3 || first != 1 {
				t.Fatalf("after the fault at %d: %d and %d bundles, %v", n, first, newest, err)
			}
		}
	}
}

func TestRefusals(t *testing.T) {
	disk := crashfs.New()
	want := func(err error, text string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("%v, want %q", err, text)
		}
	}
	w, err := Create(context.Background(), objects.Dir(disk, target), time.Unix(1, 0))
	if err != nil {
		t.Fatal(err)
	}
	want(newOrigin(t, 1).backUp(disk), "another backup is being written")
	_, err = verify(disk, target)
	want(err, "has no complete backup")
	w.Close()
	if err := errors.Join(newOrigin(t, 1).backUp(disk), newOrigin(t, 2).backUp(disk)); err != nil {
		t.Fatal(err)
	}
	_, err = Create(t.Context(), objects.Dir(disk, target+"/snapshots"), time.Unix(1, 0))
	want(err, "needs an empty directory")

	good := bytes.Clone(disk.ReadFile(firstManifest))
	for _, tt := range [][3]string{
		{`"version": 1`, `"more": 1, "version": 3`, "newer version"},
		{`"version": 1`, `"more": 1, "version": 1`, "is damaged"},
		{`"number": 1`, `"number": 2`, "not the snapshot that the manifest names"},
	} {
		disk.WriteFile(firstManifest, bytes.Replace(good, []byte(tt[0]), []byte(tt[1]), 1))
		_, err = verify(disk, firstManifest)
		want(err, tt[2])
	}
}
