//go:build linux

package aof_test

import (
	"errors"
	"io"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/internal/journal"
)

// A full disk is noticed while the segment in use still has room: writes are refused before they are carried out, and go on
// when there is space again, without a restart.
func TestNoSpacePassesWithoutARestart(t *testing.T) {
	fs := crashfs.New()
	now := time.Unix(1_700_000_000, 0)
	o := options(fs)
	o.Now = func() time.Time { return now }
	var s state
	l, _, err := aof.Open(o, s.restore, s.apply)
	if err != nil {
		t.Fatal(err)
	}
	fs.SetSpace(17 << 10)
	n := 0
	for ; l.Ready() == nil; n++ {
		appendOps(t, l, n+1, n+1)
		if n > 1000 {
			t.Fatal("the disk never got full")
		}
	}
	if err := l.Ready(); !errors.Is(err, journal.ErrNoSpace) || !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("Ready: %v", err)
	}
	if l.Err() != nil {
		t.Errorf("the log failed: %v", l.Err())
	}
	appendOps(t, l, n+1, n+1) // a round that had been let in
	n++
	now = now.Add(2 * time.Second)
	if l.Ready() == nil {
		t.Error("ready while the disk is still full")
	}
	fs.SetSpace(0)
	now = now.Add(2 * time.Second)
	for range 2 { // the first asks for another try, done by the time of the second
		err = l.Ready()
	}
	if err != nil {
		t.Fatalf("there is space again: %v", err)
	}
	appendOps(t, l, n+1, n+50)
	if _, s, _ := mustOpen(t, fs.PowerCut(nil)); !slices.Equal(s.ops, ops(n+50)) {
		t.Errorf("%d ops came back, want %d", len(s.ops), n+50)
	}
}

// Where nobody asks Ready, a frame may not fit, whole or in part. Until there is room it is not in the log, and nor is what comes after
// it; then the log writes them, in their order, and goes on.
func TestNoSpaceInTheMiddleOfAFrame(t *testing.T) {
	for space := int64(8 << 10); space < 10<<10; space += 13 {
		fs := crashfs.New()
		l, _, _ := mustOpen(t, fs)
		fs.SetSpace(space)
		n := 0
		for {
			if _, err := l.Append([]byte(op(n + 1))); err != nil {
				if !errors.Is(err, journal.ErrNoSpace) || !errors.Is(err, syscall.ENOSPC) {
					t.Fatal(err)
				}
				break
			}
			if err := l.Sync(); err != nil {
				t.Fatal(err)
			}
			n++
		}
		for k := 2; k <= 3; k++ { // of rounds that had been let in
			if index, err := l.Append([]byte(op(n + k))); index != uint64(n+k) || !errors.Is(err, journal.ErrNoSpace) {
				t.Fatalf("append %d: index %d, %v", n+k, index, err)
			}
		}
		if err := l.Sync(); !errors.Is(err, journal.ErrNoSpace) || l.Synced() != uint64(n) || l.Err() != nil {
			t.Fatalf("sync: %v, up to %d of %d, the log: %v", err, l.Synced(), n, l.Err())
		}
		if _, _, err := l.BeginSnapshot(); !errors.Is(err, journal.ErrNoSpace) {
			t.Fatalf("a snapshot of what is not in the log: %v", err)
		}
		again := fs.Fork()
		again.SetSpace(0)
		if _, s, _ := mustOpen(t, again); !slices.Equal(s.ops, ops(n)) {
			t.Fatalf("space %d: %d ops came back, want %d", space, len(s.ops), n)
		}
		fs.SetSpace(0)
		if err := l.Sync(); err != nil || l.Owes() != nil {
			t.Fatalf("space %d: there is room again: %v, %v", space, err, l.Owes())
		}
		appendOps(t, l, n+4, n+40)
		if _, s, _ := mustOpen(t, fs.PowerCut(nil)); !slices.Equal(s.ops, ops(n+40)) {
			t.Fatalf("space %d: %d ops came back, want %d", space, len(s.ops), n+40)
		}
	}
}

// Under everysec a full disk leaves the round in doubt, and nothing waits for the log meanwhile; under always its replies wait until it is
// on the disk. Either way the journal goes on by itself.
func TestFullDiskPasses(t *testing.T) {
	for _, policy := range []aof.Policy{aof.EverySec, aof.Always} {
		fs := crashfs.New()
		l, _, _ := mustOpen(t, fs)
		settled := make(chan uint64, 100)
		j := aof.NewLocal(l, func(index uint64) { settled <- index }, func(err error) { t.Errorf("%v: failed: %v", policy, err) })
		j.SetPolicy(policy)
		fs.SetSpace(8 << 10)
		index := uint64(0)
		for l.Owes() == nil {
			var err error
			if index, err = j.Append(append(make([]byte, aof.HeaderSize), op(30)...)); err != nil && policy == aof.Always {
				t.Fatal(err)
			}
		}
		done, fate := j.Settled(j.Written())
		if policy == aof.Always && (done || j.Err() != nil || index != j.Written()) {
			t.Errorf("always: settled %v, %v; %v; index %d of %d", done, fate, j.Err(), index, j.Written())
		}
		if policy == aof.EverySec && (!errors.Is(fate, journal.ErrInDoubt) || !errors.Is(j.Err(), journal.ErrNoSpace)) {
			t.Errorf("everysec: settled %v, %v; %v", done, fate, j.Err())
		}
		if !errors.Is(j.Ready(), journal.ErrNoSpace) {
			t.Errorf("%v: ready: %v", policy, j.Ready())
		}
		fs.SetSpace(0)
		for upTo := uint64(0); upTo < j.Written(); {
			upTo = <-settled
		}
		if done, fate := j.Settled(j.Written()); !done || fate != nil || j.Err() != nil {
			t.Errorf("%v: there is room again: settled %v, %v; %v", policy, done, fate, j.Err())
		}
		if err := j.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestNoSpaceForASnapshotLeavesTheLogAlone(t *testing.T) {
	fs := crashfs.New()
	l, _, _ := mustOpen(t, fs)
	appendOps(t, l, 1, 20)
	w, _, err := l.BeginSnapshot()
	if err != nil {
		t.Fatal(err)
	}
	fs.SetSpace(1)
	_, err = w.Write(make([]byte, 1<<20))
	if err == nil {
		_, err = w.Commit()
	} else if _, again := w.Commit(); again == nil {
		t.Error("Commit after a failed Write")
	}
	if !errors.Is(err, syscall.ENOSPC) || l.Err() != nil {
		t.Errorf("%v, log: %v", err, l.Err())
	}
	fs.SetSpace(0)
	appendOps(t, l, 21, 40)
	snapshot(t, l, &state{ops: ops(40)})
	if _, s, _ := mustOpen(t, fs.PowerCut(nil)); !slices.Equal(s.ops, ops(40)) {
		t.Errorf("%d ops came back", len(s.ops))
	}
}

// The same against the kernel: a limit on the size of files stands for a full disk.
func TestFileSizeLimit(t *testing.T) {
	o := aof.Options{Dir: t.TempDir(), SegmentBytes: 64 << 10, Policy: aof.Always, Spawn: func(f func()) { f() }}
	var s state
	l, _, err := aof.Open(o, s.restore, s.apply)
	if err != nil {
		t.Fatal(err)
	}
	limitFileSize(t, 8<<20) // more than the file has in which the go command has tests note what they open
	w, _, err := l.BeginSnapshot()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.CopyN(w, zeros{}, 16<<20); !errors.Is(err, syscall.EFBIG) {
		t.Errorf("snapshot: %v", err)
	}
	w.Abort()
	if _, err := l.Append([]byte("fits")); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Append(make([]byte, 9<<20)); !errors.Is(err, aof.ErrFailed) || !errors.Is(err, syscall.EFBIG) {
		t.Errorf("append: %v", err)
	}
	_ = l.Close()
	l, report, err := aof.Open(o, s.restore, s.apply)
	if err != nil || !slices.Equal(s.ops, []string{"fits"}) {
		t.Fatalf("%d ops came back, %+v, %v", len(s.ops), report, err)
	}
	_ = l.Close()
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}

// A directory in which Begin failed can be tried again.
func TestBeginAgain(t *testing.T) {
	fs := crashfs.New()
	damaged := errors.New("the backup is damaged")
	if _, err := aof.Begin(dir, fs, func(io.Writer) error { return damaged }); !errors.Is(err, damaged) {
		t.Fatal(err)
	}
	if _, err := aof.Begin(dir, fs, func(io.Writer) error { return nil }); err != nil {
		t.Error(err)
	}
}

func TestAbortedSnapshotGivesItsRoomToTheLogAtOnce(t *testing.T) {
	fs := crashfs.New()
	o := options(fs)
	o.Now = func() time.Time { return time.Unix(1_700_000_000, 0) }
	var s state
	l, _, err := aof.Open(o, s.restore, s.apply)
	if err != nil {
		t.Fatal(err)
	}
	fs.SetSpace(17 << 10)
	appendOps(t, l, 1, 1)
	w, _, err := l.BeginSnapshot()
	if err != nil {
		t.Fatal(err)
	}
	for n := 2; l.Ready() == nil; n++ {
		appendOps(t, l, n, n)
	}
	fs.SetSpace(0) // as if the snapshot had been large
	w.Abort()
	if err := l.Ready(); err != nil {
		t.Error(err)
	}
}
