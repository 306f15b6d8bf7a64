//go:build linux

package torture

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

// ledByC starts a cluster with one shard, which c leads, and its writer. The nodes talk without
// links in between, so the rules of the bridge apply.
func ledByC(t *testing.T, disk diskKind) *greyCluster {
	c := newCluster(t, greyProgram(t), plan{nodes: 3, disk: disk})
	g := &greyCluster{cluster: c, a: c.nodes[0], b: c.nodes[1], c: c.nodes[2], tags: []string{"{a}"}}
	g.until(suite.Timeout, func() error { return g.transfer(g.c) })
	g.startWriters(writerRest)
	return g
}

// awaitSuccessor waits until another node than c leads, and a's status contains all the texts.
func (g *greyCluster) awaitSuccessor(texts ...string) {
	g.t.Helper()
	a, err := g.id(g.a)
	g.must(err)
	b, err := g.id(g.b)
	g.must(err)
	g.until(suite.Timeout, func() error {
		status, err := g.ask(g.a, "CLUSTER", "STATUS")
		ok := strings.Contains(status, `"leader":"`+a) || strings.Contains(status, `"leader":"`+b)
		for _, text := range texts {
			ok = ok && strings.Contains(status, text)
		}
		if err == nil && !ok {
			err = fmt.Errorf("want another leader and %q in %s", texts, status)
		}
		return err
	})
	wait(2 * plannedPause)
}

func TestGreyLeaderWithSlowSyncs(t *testing.T) {
	for _, syncTime := range []time.Duration{300 * time.Millisecond, time.Second} {
		t.Run(syncTime.String(), func(t *testing.T) {
			g := ledByC(t, plain)
			needs(t, "strace")
			stop, err := g.c.inject("fdatasync", "fdatasync:delay_enter="+syncTime.String())
			g.must(err)
			t.Cleanup(stop)
			g.awaitSuccessor("has a slow disk")
			stop()
			g.judge(1 + int(balanceTime/time.Second)*int(syncTime/plannedPause)) // a slow write counts as a pause
		})
	}
}

func TestGreyLeaderLosesLargePackets(t *testing.T) {
	g := ledByC(t, plain)
	const large = "meta length > 1450 drop"
	g.must(g.fabric.rules([]rule{{g.c.host, g.a.host, large}, {g.c.host, g.b.host, large}}))
	g.fill(1, 10_000)
	g.awaitSuccessor("cannot send large messages")
	g.must(g.fabric.rules(nil))
	g.until(time.Minute, func() error { return g.transfer(g.c) })
	g.judge(1)
}

func TestGreyLeaderWithFrozenDisk(t *testing.T) {
	g := ledByC(t, image)
	t.Cleanup(func() { thaw(g.c.disk.dir) })
	g.must(g.c.disk.freeze())
	g.awaitSuccessor("has a disk that has not answered", `"survives":{"nodes":0`)
	thaw(g.c.disk.dir)
	g.judge(1)
}
