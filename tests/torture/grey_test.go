//go:build linux

package torture

import (
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

// In a grey failure one node is slow, not dead. The other two are sound, so they must keep serving.

const (
	writerRest = 20 * time.Millisecond
	// balanceTime is longer than a cluster waits before it spreads its leaderships.
	balanceTime = 15 * time.Second
)

// TestGreyCatchUp: a node that lacks a minute of data gets no leadership before it has caught up.
func TestGreyCatchUp(t *testing.T) {
	g := newGreyCluster(t, greyProgram(t), 3, plain)
	g.stopNode(g.c)
	g.fill(180, 100_000)
	g.startWriters(writerRest)
	g.links.shape(g.c, 0, 25)
	g.startNode(g.c, g.program)
	g.awaitReady(g.c, 160e6)
	wait(balanceTime)
	g.judge(0)
}

// TestGreyHangingDisk: the shards fail over once, and do not return to the disk while it hangs.
func TestGreyHangingDisk(t *testing.T) {
	g := newGreyCluster(t, greyProgram(t), 3, image)
	g.until(suite.Timeout, func() error { return g.transfer(g.c) })
	g.startWriters(writerRest)
	t.Cleanup(func() { thaw(g.c.disk.dir) }) // a process that waits for the disk cannot be killed
	g.must(g.c.disk.freeze())
	wait(4 * balanceTime)
	thaw(g.c.disk.dir)
	g.awaitReady(g.c, 0)
	wait(balanceTime)
	g.judge(1)
}

// TestGreyTransfer: a transfer to a node that is behind waits or is refused, and works later.
func TestGreyTransfer(t *testing.T) {
	g := newGreyCluster(t, greyProgram(t), 1, plain)
	g.stopNode(g.c)
	g.fill(120, 100_000)
	g.startWriters(writerRest)
	g.links.shape(g.c, 0, 25)
	g.startNode(g.c, g.program)
	for range 2 {
		wait(2 * time.Second)
		t.Logf("transfer: %v", g.transfer(g.c))
	}
	g.awaitReady(g.c, 100e6)
	g.until(suite.Timeout, func() error { return g.transfer(g.c) })
	wait(2 * plannedPause)
	g.judge(0)
}

// TestGreyDistantFollower: a distant follower keeps up, so it can replace the near one at once.
func TestGreyDistantFollower(t *testing.T) {
	for _, roundTrip := range []time.Duration{30 * time.Millisecond, 150 * time.Millisecond} {
		t.Run(roundTrip.String(), func(t *testing.T) {
			g := newGreyCluster(t, greyProgram(t), 1, plain)
			g.until(suite.Timeout, func() error { return g.transfer(g.a) })
			g.links.shape(g.c, roundTrip, 0)
			g.startWriters(0)
			wait(20 * time.Second)
			g.stopNode(g.b)
			wait(5 * plannedPause)
			g.links.shape(g.c, 0, 0)
			g.judge(0)
		})
	}
}

// TestGreyRollingUpgrade upgrades the last release as docs/upgrade.md says. Each node misses more
// entries than the others keep, so it gets snapshots of at least 1 GB over a slow link.
func TestGreyRollingUpgrade(t *testing.T) {
	program := greyProgram(t)
	release := suite.LastRelease()
	if err := release.Missing(); err != nil {
		suite.Missing(t, err.Error())
	}
	old, err := release.Build(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	g := newGreyCluster(t, old, 3, plain)
	g.fill(1000, 250_000)
	g.startWriters(writerRest)
	for _, n := range []*node{g.c, g.b, g.a} {
		t.Logf("%s stops at %s", n.name, time.Now().Format(time.TimeOnly))
		g.stopNode(n)
		g.fill(13, 1000)
		for _, other := range g.up() {
			g.until(suite.Timeout, func() error {
				_, err := g.ask(other, "BGSAVE")
				return err
			})
			g.awaitInfo(other, "persistence", "rdb_bgsave_in_progress", "0")
		}
		before := g.links.in[n].Bytes()
		g.links.shape(n, 2*time.Millisecond, 200)
		g.startNode(n, program)
		g.awaitReady(n, before+990e6)
	}
	wait(balanceTime)
	g.judge(0)
}
