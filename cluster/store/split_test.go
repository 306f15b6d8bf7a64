package store

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/slots"
)

func TestSplitEntry(t *testing.T) {
	give := slots.Range{First: 5000, Last: 5000}
	want := journal.Split{Child: 1, Keep: slots.All().Without(give), Give: slots.Set{give}}
	e, err := DecodeEntry((&Entry{Kind: EntrySplit, Prev: 1, Last: 2, Ops: SplitOps(want)}).Encode())
	if err != nil || string(e.Ops) != "2 0-4999,5001-16383 5000-5000" {
		t.Fatalf("%q: %v", e.Ops, err)
	}
	if got, err := e.Split(); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v: %v", got, err)
	}
	if (&Chain{Proposer: 7, Last: 1}).Counts(&e) {
		t.Error("a split counts after another leader's entry")
	}
	for _, text := range []string{"2 0-1", "1 0-1 2-3", "65 0-1 2-3", "2  2-3", "2 0-1 ", "2 0-2 2-3", "2 0-1 2-16384", "2 0-1 2-3 x"} {
		if _, err := (&Entry{Ops: []byte(text)}).Split(); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

// childsLife begins group 2, gives it entries and hollows it, or does what a crash has left of
// that.
func childsLife(fs aof.FS) error {
	identity, err := LoadIdentity(fs, "/data")
	if err != nil {
		return err
	}
	logs, _, err := OpenNodeLog(aof.Options{Dir: LogDir("/data"), FS: fs, SegmentBytes: 64 << 10}, func(error) {})
	if err != nil {
		return err
	}
	defer func() { _ = logs.Close() }()
	log := logs.Group(2)
	var stable *Stable
	for id := range uint16(3) {
		if id == 2 && identity.Added == 0 {
			if err := BeginChild(fs, "/data", identity, log, []string{"a", "b"}); err != nil {
				return err
			}
		}
		if stable, err = OpenStable(fs, GroupDir("/data", id), func(error) {}); err != nil {
			return err
		}
	}
	snapshots, err := OpenSnapshots(fs, GroupDir("/data", 2), func(error) {})
	if err != nil {
		return err
	}
	log.Behind(snapshots, 100)
	err = Reconcile(log, stable, snapshots)
	for last, _ := log.LastIndex(); last < 4 && err == nil; last++ {
		err = log.StoreLog(&raft.Log{Index: last + 1, Term: 1, Type: raft.LogNoop})
	}
	if err != nil {
		return err
	}
	return log.Hollow(3)
}

func TestCrashWhileAGroupIsAddedOrHollowed(t *testing.T) {
	for n, crashed := 0, true; crashed; n++ {
		fs := crashfs.New()
		if _, err := CreateIdentity(fs, "/data", ""); err != nil {
			t.Fatal(err)
		}
		fs.CrashAt(fs.Ops() + n)
		crashed = childsLife(fs) != nil
		fs = fs.PowerCut(rand.New(rand.NewPCG(uint64(n), 0)))
		if err := childsLife(fs); err != nil {
			t.Fatalf("operation %d: %v", n, err)
		}
		r, err := CheckNode(fs, "/data")
		if err != nil || len(r.Damage) > 0 || r.Added != 1 || r.Groups[2].First != 3 || r.Groups[2].Last != 4 {
			t.Fatalf("operation %d: %+v, %v", n, r, err)
		}
		var g offlineGroup
		if err := g.readDirectory(fs, GroupDir("/data", 2)); err != nil || len(g.meta.Configuration.Servers) != 2 {
			t.Fatalf("operation %d: snapshot %+v, %v", n, g.meta, err)
		}
		if err := fs.Remove("/data/group-2/vote"); err != nil {
			t.Fatal(err)
		}
		if _, err := LoadIdentity(fs, "/data"); err == nil {
			t.Fatal("a directory without the child's vote is accepted")
		}
	}
}
