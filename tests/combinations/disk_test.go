package combinations

import (
	"bytes"
	"log/slog"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/executor"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/tests/suite"
)

// disk has the bundles of a node. Runs with a disk need a synctest bubble, in which each round can
// wait for the loads that it has started.
type disk struct {
	store *bundles.Store
	log   bytes.Buffer
}

// openDisks are those of the run under way.
var openDisks []*disk

// delayedOps counts the logged ops that have bundled or merged delayed entries.
var delayedOps = map[machine.Kind]int{}

// wantDelayedOps checks that the runs of a test move delayed entries to disk, and merge them there.
// Call it at the start. A few runs may well have no delays.
func wantDelayedOps(t *testing.T, runs uint64) {
	clear(delayedOps)
	t.Cleanup(func() {
		t.Logf("ops on delayed entries: %v", delayedOps)
		if runs >= 40 && len(delayedOps) < 2 {
			t.Error("no bundles of delayed entries were made, or none were merged")
		}
	})
}

// useDisk prepares a start with tiny bundles.
func (n *node) useDisk(o *executor.Options) {
	if n.disk == nil {
		files := crashfs.New()
		must("the bundles cannot be opened", files.MkdirAll("data"))
		store, err := bundles.Open(files, "data", bundles.Options{Forget: true})
		must("the bundles cannot be opened", err)
		store.HoldAll() // the server does not know the snapshots of this test
		n.disk = &disk{store: store}
		openDisks = append(openDisks, n.disk)
	}
	o.Node.Settings.SetTinyBundles(true)
	o.Node.Machines[0].UseBundles(n.disk.store.Source())
	o.Bundles, o.Logger = n.disk.store, slog.New(slog.NewTextHandler(&n.disk.log, nil))
}

func closeDisks() {
	for _, d := range openDisks {
		d.store.Close()
	}
	openDisks = nil
}

// settle waits for all loads. d may be nil.
func (d *disk) settle() {
	if d == nil {
		return
	}
	synctest.Wait()
	if _, stack, found := bytes.Cut(d.log.Bytes(), []byte("an unforeseen read")); found {
		fail("a read stalls", "%s", bytes.ReplaceAll(stack, []byte(`\n`), []byte("\n")))
	}
	d.log.Reset()
}

// reads counts the loaded parts. d may be nil.
func (d *disk) reads() int64 {
	if d == nil {
		return 0
	}
	return d.store.Stats().Reads
}

// inBubble runs a test that may have disks.
func inBubble(t *testing.T, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Hour) // the watchdogs of scripts end when they are idle
		test(t)
	})
}

// TestCombinationsOnDisk makes and rewrites bundles before each command, and caches none of them.
// The replica keeps them in memory, so it never aborts an op.
func TestCombinationsOnDisk(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(800))
	count, reported := *runs, map[string]bool{}
	if count == 0 && *duration == 0 {
		count = suite.Pick(quickSeeds(8), 40)
	}
	wantDelayedOps(t, count)
	for seed, end := *firstSeed, time.Now().Add(*duration/4); seed < *firstSeed+count || time.Now().Before(end); seed++ {
		t.Run(itoa(int64(seed)), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				if f := explore(seed, true, func(step, resp.Value) {}); f != nil && !reported[f.signature()] {
					reported[f.signature()] = true
					report(t, seed, f)
				}
			})
		})
	}
}
