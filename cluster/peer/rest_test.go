package peer

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/cluster/nettest"
)

const beatEvery = 100 * time.Millisecond

// idleGroup is three nodes with about a cluster's default timing, a few seconds after a write.
type idleGroup struct {
	*peerKit
	lead  *peerNode
	disks map[string]*crashfs.FS
	files map[string]*fileStores
}

func withIdleGroup(t *testing.T, test func(*testing.T, idleGroup)) {
	t.Helper()
	nettest.Bubble(t, func(t *testing.T) {
		g := idleGroup{peerKit: newPeerKit(t, "a", "b", "c")}
		g.disks, g.files = g.onDisks()
		g.limit.HeartbeatDelay = beatEvery
		g.tune = func(_ string, c *raft.Config) {
			c.CommitTimeout = 250 * time.Millisecond
			c.LeaderLeaseTimeout = c.HeartbeatTimeout
		}
		started := make(chan struct{})
		g.reported = func(id string, _ uint16) (term, commit uint64) {
			<-started
			r := g.nodes[id].raft
			return r.CurrentTerm(), r.CommitIndex()
		}
		g.start()
		close(started)
		g.lead = g.leader()
		g.lead.applyAll(t, "first", 1)
		time.Sleep(2 * time.Second)
		test(t, g)
		g.stop()
		for _, s := range g.files {
			if err := s.logs.Close(); err != nil {
				t.Error(err)
			}
		}
	})
}

func (g idleGroup) setRoundTrip(d time.Duration) {
	for _, id := range g.others(g.lead.id) {
		g.net.Delay(g.lead.id, id, d/2, 0)
		g.net.Delay(id, g.lead.id, d/2, 0)
	}
	time.Sleep(2 * time.Second)
}

func TestIdleLeaderSendsOnlyHeartbeats(t *testing.T) {
	withIdleGroup(t, func(t *testing.T, g idleGroup) {
		_, before, _ := g.lead.net.Messages()
		time.Sleep(50 * beatEvery)
		_, after, _ := g.lead.net.Messages()
		if sent := after - before; sent < 2*49 || sent > 2*51 {
			t.Errorf("%d messages to two followers in 50 beats", sent)
		}
	})
}

func TestWriteAfterRestTakesOneRoundTrip(t *testing.T) {
	withIdleGroup(t, func(t *testing.T, g idleGroup) {
		const trip = 20 * time.Millisecond
		g.setRoundTrip(trip)
		for range 10 {
			began := time.Now()
			g.lead.applyAll(t, "rare", 1)
			if took := time.Since(began); took > trip*3/2 {
				t.Errorf("a write took %v of simulated time, a round trip %v", took, trip)
			}
			time.Sleep(1013 * time.Millisecond)
		}
	})
}

// TestHandoverEndsTheRest: before it hands over, Raft may wait for a request without entries.
func TestHandoverEndsTheRest(t *testing.T) {
	withIdleGroup(t, func(t *testing.T, g idleGroup) {
		<-g.lead.net.heartbeats.due() // the next heartbeats would be counted too
		time.Sleep(beatEvery / 2)
		_, before, _ := g.lead.net.Messages()
		g.lead.transport.Handover()
		time.Sleep(time.Millisecond)
		if _, after, _ := g.lead.net.Messages(); after-before != 2 {
			t.Errorf("%d held requests were sent to two followers", after-before)
		}
	})
}

// slowLearner learns of the commit of one more entry with each request.
type slowLearner struct{ commit atomic.Uint64 }

func (l *slowLearner) LimitCommit(commit uint64) uint64 { return min(commit, l.commit.Add(1)) }

func (*slowLearner) Overloaded() bool { return false }

func (*slowLearner) Adopt(*raft.InstallSnapshotRequest, io.Reader) error { return nil }

func TestCommitIsRepeatedUntilAFollowerKnowsIt(t *testing.T) {
	withIdleGroup(t, func(t *testing.T, g idleGroup) {
		g.lead.applyAll(t, "many", 10)
		slow := g.nodes[g.others(g.lead.id)[0]]
		slow.transport.UseFollower(&slowLearner{})
		g.lead.applyAll(t, "last", 1)
		time.Sleep(10 * time.Second)
		if got := len(slow.fsm.values()); got != 12 {
			t.Errorf("the follower has applied %d entries of 12", got)
		}
	})
}

func TestRestingLeaderLosesItsLease(t *testing.T) {
	withIdleGroup(t, func(t *testing.T, g idleGroup) {
		g.cutOff(g.lead.id)
		time.Sleep(2 * beatEvery)
		write := g.lead.raft.Apply([]byte("lost"), 0)
		time.Sleep(320 * time.Millisecond)
		if g.lead.raft.State() == raft.Leader {
			t.Error("a write has prolonged the lease")
		}
		if err := write.Error(); !errors.Is(err, raft.ErrLeadershipLost) {
			t.Errorf("the write ended with %v", err)
		}
	})
}

func TestFormerLeaderSendsNoHeartbeats(t *testing.T) {
	withIdleGroup(t, func(t *testing.T, g idleGroup) {
		if err := g.lead.raft.DemoteVoter(raft.ServerID(g.lead.id), 0, 0).Error(); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Millisecond)
		before := g.lead.net.traffic.counts[appends].sent.Load()
		g.leader(g.others(g.lead.id)...)
		if sent := g.lead.net.traffic.counts[appends].sent.Load() - before; sent > 0 {
			t.Errorf("%d requests after it has stepped down", sent)
		}
	})
}

// TestHeartbeatsAreRegular: a follower never waits longer than it would with Raft's own pauses.
func TestHeartbeatsAreRegular(t *testing.T) {
	withIdleGroup(t, func(t *testing.T, g idleGroup) {
		follower := g.nodes[g.others(g.lead.id)[0]].raft
		const ms = time.Millisecond
		for _, c := range []struct{ trip, gap time.Duration }{
			{0, beatEvery},
			{80 * ms, beatEvery}, // only if Raft skips its pause
			{130 * ms, 2 * beatEvery},
		} {
			g.setRoundTrip(c.trip)
			var longest time.Duration
			for range 1000 {
				time.Sleep(3 * ms)
				longest = max(longest, time.Since(follower.LastContact()))
			}
			if longest > c.gap+ms {
				t.Errorf("round trip of %v: no heartbeat for %v, want %v", c.trip, longest, c.gap)
			}
		}
	})
}
