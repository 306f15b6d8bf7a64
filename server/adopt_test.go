package server_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/settings"
	"github.com/streamd/streamd/tests/suite"
)

// TestAdoptionSurvivesFaults interrupts an adoption at each operation on the disk. The directory is
// then the server's or the node's, with all data, and another start completes the adoption.
func TestAdoptionSurvivesFaults(t *testing.T) {
	st, _, err := settings.Load("", nil, []settings.Pair{{Name: "dir", Value: "/data"}, {Name: "cluster-enabled", Value: "yes"},
		{Name: "cluster-insecure-peers", Value: "yes"}, {Name: "cluster-adopt", Value: "yes"}})
	if err != nil {
		t.Fatal(err)
	}
	d := onDisk(t, crashfs.New(), tiny, "appendfsync always")
	d.do("SET a 1", "SAVE", "SELECT 3", "RPUSH l x")
	d.fill("s", 1, 6)
	d.until("there are bundles", func() bool { return len(d.files()) > 0 })
	digest := d.do("DEBUG DIGEST")
	killed := d.fs.Fork() // a clean stop would write a snapshot that names the bundles
	d.stop()
	d.fs = killed
	if err := d.fs.Remove(d.files()[0]); err != nil { // as if only the log had reached the disk
		t.Fatal(err)
	}
	whole := d.fs.Killed()
	if err := server.AdoptOn(whole, st); err != nil {
		t.Fatal(err)
	}
	wantAdopted(t, whole, digest)
	random := rand.New(rand.NewPCG(1, 2))
	faults := []string{"kill", "power cut", "full disk"}
	for i := 0; i < whole.Ops()*len(faults); i += suite.Scale(13, 17, 2) {
		op, fault := i/len(faults), faults[i%len(faults)]
		t.Run(fmt.Sprint(fault, op), func(t *testing.T) {
			fs := d.fs.Killed()
			if fault == "full disk" {
				fs.FailAt(op, syscall.ENOSPC)
			} else {
				fs.CrashAt(op)
			}
			_ = server.AdoptOn(fs, st)
			if fault == "power cut" {
				fs = fs.PowerCut(random)
			} else {
				fs = fs.Killed()
			}
			if !store.IsNodeDir(fs, "/data") {
				back := onDisk(t, fs.Fork())
				if got := back.do("DEBUG DIGEST"); got != digest || store.IsNodeDir(back.fs, "/data") {
					t.Errorf("the server has the digest %s, want %s and no files of a node", got, digest)
				}
			}
			if err := server.AdoptOn(fs, st); err != nil {
				t.Fatal(err)
			}
			wantAdopted(t, fs.PowerCut(random), digest)
		})
	}
}

func wantAdopted(t *testing.T, fs *crashfs.FS, digest string) {
	t.Helper()
	if report, err := store.CheckNode(fs, "/data"); err != nil || len(report.Damage) > 0 || aof.HoldsLog(fs, "/data") {
		t.Fatalf("damaged, or the old log is left: %v, %v", err, report.Damage)
	}
	dir := store.GroupDir("/data", store.FirstShard)
	snapshots, err := store.OpenSnapshots(fs, dir, func(error) {})
	if err != nil {
		t.Fatal(err)
	}
	list, err := snapshots.List()
	if err != nil || len(list) != 1 {
		t.Fatal(list, err)
	}
	_, r, err := snapshots.Open(list[0].ID)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	files, err := bundles.Open(fs, "/data", bundles.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer files.Close()
	m := machine.New(16)
	m.UseBundles(files.Source())
	if _, err = store.ReadPosition(r); err == nil {
		err = m.Restore(r)
	}
	if err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(m.BundleNames(), func(name bundles.Name) bool { return !files.HasGoodFile(name) }) {
		t.Fatal("a bundle is missing")
	}
	if got := fmt.Sprintf("%x", m.Digest()); got != digest {
		t.Errorf("the node has the digest %s, want %s", got, digest)
	}
}
