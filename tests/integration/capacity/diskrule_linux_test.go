package capacity

import (
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/tests/integration/internal/kit"
	"github.com/streamd/streamd/tests/suite"
)

// diskRule checks that no entry within its retention vanishes, unless a write accounts for it.
type diskRule struct {
	*keptQueue
	setup   diskSetup
	random  *rand.Rand
	history int64 // entries at the upgrade
	gone    int64 // at the last check
}

func TestDiskRule(t *testing.T) {
	suite.Long(t, "it builds the last release, and fills file systems")
	release := suite.LastRelease()
	if err := release.Missing(); err != nil {
		suite.Missing(t, err.Error())
	}
	old := kit.Must[string](t)(kit.ReleasePrograms[release.Version]())
	seed := suite.Seed(t)
	for run := range suite.Scale(0, 1, 6) * len(diskSetups) {
		setup := diskSetups[run%len(diskSetups)]
		t.Run(fmt.Sprint(run, " ", setup.name), func(t *testing.T) {
			t.Parallel()
			r := &diskRule{keptQueue: startKeptQueue(t, old, setup, 700), setup: setup, random: rand.New(rand.NewPCG(seed, uint64(run)))}
			r.upgrade()
			steps := []func(){r.neighbour, r.neighbour, r.neighbour, r.write, r.write, r.restart}
			for _, i := range r.random.Perm(len(steps)) {
				steps[i]()
			}
		})
	}
}

// upgrade lets the last release write a history, and starts this one on a disk that is small for it.
func (r *diskRule) upgrade() {
	mib, percent := 80+r.random.IntN(40), 30+r.random.Int64N(15)
	snapshot := int64(mib << 20)
	if r.setup.bundles {
		snapshot = 48 << 20
		percent += 25
	}
	r.passJobs(mib, 0)
	r.history, _ = r.count()
	if len(r.Nodes) > 1 {
		r.Same()
	}
	for _, p := range r.Nodes {
		kit.Rewrite(r.T, p.Client())
	}
	for _, p := range r.Nodes {
		p.Kill()
	}
	for _, p := range r.Nodes {
		free, size, _ := aof.DiskSpace(dirOnSmallDisk(p))
		resizeDisk(p, max(int64(mib<<20)*100/percent, size-free+snapshot+48<<20)) // a snapshot still fits
		p.StartWith(kit.PlainBinary)
	}
	r.connect()
	r.checkIdle(fmt.Sprintf("an upgrade with %d MiB, up to %d %% of the disk", mib, percent))
}

// neighbour fills the disks of some nodes for a while, in which clients may write.
func (r *diskRule) neighbour() {
	nodes := [][]*kit.Process{r.Nodes, {r.Leader()}, r.Nodes[len(r.Nodes)/2:]}[r.random.IntN(3)]
	leftMiB := []int64{5, 30, 60}[r.random.IntN(3)]
	for _, p := range nodes {
		crowdOut(p, leftMiB)
	}
	r.checkIdle(fmt.Sprintf("a neighbour that leaves up to %d MiB on %d disks", leftMiB, len(nodes)))
	if r.random.IntN(2) == 0 {
		r.grow(1)
	}
	for _, p := range nodes {
		kit.Equal(r.T, "error", os.Remove(neighbourFile(p)), nil)
	}
}

func (r *diskRule) restart() {
	for _, p := range r.Nodes {
		p.Restart()
	}
	r.connect()
	r.checkIdle("a restart")
}

func (r *diskRule) write() { r.grow(1 + r.random.IntN(20)) }

// grow adds to the queue or to another key.
func (r *diskRule) grow(mib int) {
	words := [][]string{{"XADD", "jobs", "*", "f"}, {"XADD", "other", "*", "f"}, {"RPUSH", "list"}}[r.random.IntN(3)]
	for range mib {
		r.add(words...)
		kit.Pause(r.T.Context(), 50*time.Millisecond)
	}
	added, gone := r.settle()
	written := added - r.history + kit.MustInt(r.T, r.do("XLEN", "other")) + kit.MustInt(r.T, r.do("LLEN", "list"))
	limit := written + written/2
	switch {
	case written == 0:
	case r.setup.bundles:
		limit += 4 * keptPerMiB // a bundle
	default:
		limit += keptPerMiB // a few blocks
	}
	r.T.Logf("after %d MiB to %s: %d entries are written, %d refused, %d gone", mib, words[1], written, r.refused, gone)
	if gone > min(limit, r.history) {
		r.T.Fatalf("%d of %d finished entries are gone for %d new ones", gone, r.history, written)
	}
	r.gone = gone
}

// settle gives the servers time to measure their disks and to act, and counts the jobs.
func (r *diskRule) settle() (added, gone int64) {
	r.count() // there is a leader
	kit.Pause(r.T.Context(), 1500*time.Millisecond)
	return r.count()
}

func (r *diskRule) checkIdle(event string) {
	r.T.Log(event)
	if _, gone := r.settle(); gone != r.gone {
		r.T.Fatalf("%s has deleted %d of %d entries", event, gone-r.gone, r.history)
	}
}

func TestQueueOutlastsItsDisk(t *testing.T) {
	suite.VeryLong(t, "it fills file systems")
	const diskMiB = 400
	outlast := func(q *keptQueue) {
		q.passJobs(3*diskMiB, 40*time.Millisecond)
		kit.Equal(q.T, "refused additions", q.refused, 0)
		if added, gone := q.count(); added-gone < diskMiB*keptPerMiB/4 {
			q.T.Errorf("only %d entries are kept", added-gone)
		}
	}
	for _, setup := range diskSetups {
		t.Run(setup.name, func(t *testing.T) {
			q := startKeptQueue(t, kit.PlainBinary, setup, diskMiB)
			outlast(q)
			kit.Equal(t, "a finding", hasFinding(q.client, "a third of the disk"), false)
		})
	}
	t.Run("smaller followers", func(t *testing.T) {
		q := startKeptQueue(t, kit.PlainBinary, diskSetup{nodes: 3}, diskMiB)
		resizeDisk(q.Leader(), 4<<30)
		outlast(q)
	})
}

func TestQueueGoesOnAfterAFullDisk(t *testing.T) {
	suite.VeryLong(t, "it fills file systems")
	for _, setup := range diskSetups {
		t.Run(setup.name, func(t *testing.T) {
			q := startKeptQueue(t, kit.PlainBinary, setup, 256)
			for q.refused < 100*keptPerMiB {
				q.addJobs()
				kit.Pause(t.Context(), 40*time.Millisecond)
			}
			for _, p := range q.Nodes {
				p.Restart()
			}
			q.connect()
			q.finishJobs()
			before, _ := q.count()
			q.passJobs(300, 50*time.Millisecond)
			if added, _ := q.count(); added-before < 200*keptPerMiB {
				t.Errorf("%d of 300 MiB were added", (added-before)/keptPerMiB)
			}
		})
	}
}
