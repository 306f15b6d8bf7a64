package simulation

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/cluster/group"
)

// A snapshot without bundles takes so long that the leader makes the next one meanwhile. The leader
// keeps its log, so the follower needs no second snapshot.
func TestSnapshotOutlastsTheLog(t *testing.T) {
	withBacklog(t, 0, func(b *backlog, leader, one, _ *node) {
		one.down(nil)
		b.must("SET large " + strings.Repeat("x", 300<<10)) // more than a chunk of the file
		b.dropLog()
		var received atomic.Int32
		slow := make(chan struct{})
		speedUp := sync.OnceFunc(func() { close(slow) })
		defer speedUp()
		b.net.Cut(leader.name, one.name)
		b.up(one)
		g := one.life().group
		restores := g.Status().Restores
		one.fs.SetHook(func(op crashfs.Op) error {
			if op.Kind == crashfs.Write && strings.Contains(op.Name, ".snap") && received.Add(1) == 2 {
				<-slow
			}
			return nil
		})
		b.net.HealAll()
		b.until("the snapshot arrives", func() bool { return received.Load() >= 2 })
		for range group.TrailEntries {
			leader.life().group.Raft().Barrier(0)
		}
		b.must("INCR drops")
		b.until("the leader has a snapshot", func() bool { return leader.life().group.Snapshot() == nil })
		speedUp()
		b.agree()
		if got := g.Status().Restores - restores; got != 1 {
			b.t.Errorf("the follower needed %d snapshots", got)
		}
	})
}
