package peer

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/tests/suite"
)

// Leaders whose picture of a follower is an old one. Raft's replication sleeps for up to 10 s after it has failed for some minutes, then makes
// one more attempt, whatever has happened meanwhile: the tests try every third second of that.
const retrySeconds = 24

// lateKit has a leader with a snapshot that one of its followers lacks and could not be sent for 4 minutes.
type lateKit struct {
	*peerKit
	disks             map[string]*crashfs.FS
	stores            map[string]*fileStores
	leader, far, near *peerNode
}

func everyPhase(t *testing.T, test func(t *testing.T, k *lateKit)) {
	for i := range suite.Scale(1, 1, (retrySeconds+2)/3) {
		phase := 3 * i
		t.Run(fmt.Sprint(phase), func(t *testing.T) {
			nettest.Bubble(t, func(t *testing.T) {
				k := beginLate(t)
				defer k.end()
				k.cutOff(k.far.id)
				k.leader.applyAll(t, "second", 30)
				time.Sleep(time.Second)
				if err := k.leader.raft.Snapshot().Error(); err != nil {
					t.Fatal(err)
				}
				time.Sleep(4*time.Minute + time.Duration(phase)*time.Second)
				test(t, k)
			})
		})
	}
}

func beginLate(t *testing.T) *lateKit {
	k := &lateKit{peerKit: newPeerKit(t, "a", "b", "c")}
	k.tune = func(_ string, c *raft.Config) { c.TrailingLogs, c.MaxAppendEntries = 0, 16 } // as Group.config has it
	k.disks, k.stores = k.onDisks()
	k.start()
	k.leader = k.peerKit.leader()
	others := k.others(k.leader.id)
	k.far, k.near = k.nodes[others[0]], k.nodes[others[1]]
	k.leader.applyAll(t, "first", 5)
	time.Sleep(time.Second)
	return k
}

func (k *lateKit) end() {
	k.heal()
	k.stop()
	for _, s := range k.stores {
		_ = s.logs.Close()
	}
}

// TestReplicaThatComesBack: the follower is taken out of the group, put back, and catches up. What it confirms then must not be lost when the
// leader that had given it up sends the snapshot after all.
func TestReplicaThatComesBack(t *testing.T) {
	everyPhase(t, func(t *testing.T, k *lateKit) {
		id := raft.ServerID(k.far.id)
		if err := k.leader.raft.RemoveServer(id, 0, 0).Error(); err != nil {
			t.Fatal(err)
		}
		k.heal()
		if err := k.leader.raft.AddVoter(id, raft.ServerAddress(id), 0, 0).Error(); errors.Is(err, raft.ErrLeadershipLost) {
			t.Skip("there was an election: the old leader's replication has ended")
		} else if err != nil {
			t.Fatal(err)
		}
		for began := time.Now(); len(k.far.fsm.values()) < 35; time.Sleep(time.Millisecond) {
			if time.Since(began) > time.Minute {
				t.Fatalf("the follower has %d entries", len(k.far.fsm.values()))
			}
		}
		for k.near.raft.LastIndex() < k.leader.raft.LastIndex() { // who does not know of the new voter would not vote for it
			time.Sleep(time.Millisecond)
		}
		k.cutOff(k.near.id)
		for i := range 10 { // by the leader and the one that came back
			switch err := k.leader.apply(fmt.Sprint("confirmed-", i)); {
			case errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrNotLeader):
				t.Skip("the leader had no quorum for a moment: its replication has ended")
			case err != nil:
				t.Fatal(err)
			}
		}
		_, last := k.stores[k.far.id].bounds(t)
		for range 30000 {
			if _, now := k.stores[k.far.id].bounds(t); now < last {
				t.Logf("the follower went back from entry %d to %d", last, now)
				break
			}
			time.Sleep(time.Millisecond)
		}
		k.net.Partition([]string{k.leader.id}, []string{k.far.id, k.near.id})
		k.net.Reset(k.leader.id, k.far.id)
		time.Sleep(30 * time.Second) // Raft waits for long before it tries a node again that was away
		next := k.peerKit.leader(k.far.id, k.near.id)
		if err := next.apply("later"); err != nil {
			t.Fatal(err)
		}
		values := next.fsm.values()
		for i := range 10 {
			if !slices.Contains(values, fmt.Sprint("confirmed-", i)) {
				t.Errorf("write %d of 10 is lost with one machine, the leader", i)
			}
		}
	})
}

// TestSnapshotOfALaterTerm: a deposed leader has a snapshot of its successor's by the time of its last attempt. Under its own term that would
// leave a follower that crashes then with a snapshot of a term which it has never been in, and it would not start.
func TestSnapshotOfALaterTerm(t *testing.T) {
	everyPhase(t, func(t *testing.T, k *lateKit) {
		id := raft.ServerID(k.near.id)
		if err := k.leader.raft.LeadershipTransferToServer(id, raft.ServerAddress(id)).Error(); err != nil {
			t.Fatal(err)
		}
		k.peerKit.leader(k.near.id).applyAll(t, "third", 20)
		time.Sleep(300 * time.Millisecond)
		if err := k.leader.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		k.net.Heal(k.leader.id, k.far.id)
		k.net.Heal(k.far.id, k.leader.id)
		s := k.stores[k.far.id]
		for range 5000 {
			_, term, _ := s.snapshots.Newest()
			if now, _ := s.stable.GetUint64([]byte("CurrentTerm")); term > now {
				again, err := startFileStores(k.disks[k.far.id].Branch(nil), 0, func(error) {})
				if err != nil {
					t.Errorf("after a crash now the node does not start: %v", err)
				}
				if again != nil {
					_ = again.logs.Close()
				}
				break
			}
			time.Sleep(time.Millisecond)
		}
	})
}

// TestFollowerAheadOfItsLeadersPicture: a follower has taken entries and heard that they are committed, its answer is lost, and it writes a
// snapshot, with no entries left behind that. Its leader asks about earlier ones, and must get an answer that it can go on with: the third node
// is gone.
func TestFollowerAheadOfItsLeadersPicture(t *testing.T) {
	nettest.Bubble(t, func(t *testing.T) {
		k := beginLate(t)
		defer k.end()
		k.net.Delay(k.far.id, k.leader.id, 200*time.Millisecond, 0)
		time.Sleep(time.Second)
		k.leader.applyAll(t, "second", 10) // the other one answers at once
		for began := time.Now(); len(k.far.fsm.values()) < 15; time.Sleep(time.Millisecond) {
			if time.Since(began) > time.Second {
				t.Fatalf("the follower has %d entries", len(k.far.fsm.values()))
			}
		}
		k.cutOff(k.far.id)
		k.net.Reset(k.far.id, k.leader.id) // with the answer under way
		if err := k.far.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		k.heal()
		time.Sleep(10 * time.Second)
		k.cutOff(k.near.id)
		done := make(chan error, 1)
		future := k.leader.raft.Apply([]byte("third"), 0)
		go func() { done <- future.Error() }()
		select {
		case err := <-done:
			if err != nil {
				t.Error(err)
			}
		case <-time.After(time.Minute):
			t.Error("leader and follower are connected, and commit nothing")
		}
	})
}
