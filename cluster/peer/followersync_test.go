package peer

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// TestFollowersSyncBeforeTheyAnswer: their syncs outlast the election timeout. The entry is
// committed no sooner, and they keep their leader.
func TestFollowersSyncBeforeTheyAnswer(t *testing.T) {
	withIdleGroup(t, func(t *testing.T, g idleGroup) {
		for _, id := range g.others(g.lead.id) {
			slowSyncs(g.disks[id], 3*time.Second)
		}
		commit := g.lead.raft.CommitIndex()
		write := g.lead.raft.Apply([]byte("slow"), 0)
		time.Sleep(2900 * time.Millisecond)
		if g.lead.raft.CommitIndex() != commit {
			t.Error("committed before a follower has synced")
		}
		for _, id := range g.others(g.lead.id) {
			if _, leader := g.nodes[id].raft.LeaderWithID(); string(leader) != g.lead.id {
				t.Errorf("%s has lost its leader during the sync", id)
			}
		}
		if err := write.Error(); err != nil {
			t.Error(err)
		}
	})
}

// TestFollowerAppliesNothingUnsynced: the others commit entries, and the leader repeats its request
// on a new connection, while one follower still syncs the first.
func TestFollowerAppliesNothingUnsynced(t *testing.T) {
	withIdleGroup(t, func(t *testing.T, g idleGroup) {
		slow := g.nodes[g.others(g.lead.id)[0]]
		slowSyncs(g.disks[slow.id], 3*time.Second)
		g.lead.applyAll(t, "slow", 1)
		time.Sleep(beatEvery)
		g.net.Reset(g.lead.id, slow.id)
		time.Sleep(2 * time.Second)
		if got := len(slow.fsm.values()); got != 1 {
			t.Errorf("%d entries are applied, and one is synced", got)
		}
		g.disks[slow.id].SetHook(nil)
		time.Sleep(2 * time.Second)
		if got := len(slow.fsm.values()); got != 2 {
			t.Errorf("%d entries are applied after the sync, want 2", got)
		}
	})
}

func TestWhichRequestsSyncLate(t *testing.T) {
	for name, c := range map[string]struct {
		commit      uint64
		entries     int
		alone, late bool
	}{
		"a new entry":            {commit: 7, entries: 1, alone: true, late: true},
		"a committed entry":      {commit: 8, entries: 2, alone: true},
		"behind another request": {commit: 7, entries: 1},
		"no entry":               {commit: 7, alone: true},
	} {
		var s followerSync
		m := &raft.AppendEntriesRequest{PrevLogEntry: 7, LeaderCommitIndex: c.commit, Entries: make([]*raft.Log, c.entries)}
		s.admit(m, c.alone)
		if got := s.allowed.Load(); got != c.late {
			t.Errorf("%s: late sync is %v, want %v", name, got, c.late)
		}
	}
}
