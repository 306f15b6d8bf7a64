package group

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// leaderHistory remembers the current and the previous leader of the group, so that a change of
// leader can be logged in one line.
type leaderHistory struct {
	mu     sync.Mutex // guards the fields below
	leader string     // the last known leader
	before string     // the leader before `leader`; "" if none was known
	lost   time.Time  // when `leader` was last heard; zero while there is a leader
	took   time.Duration
}

// noteNoLeader records that the group has no known leader. heard is when the previous leader was
// last heard.
func (s *leaderHistory) noteNoLeader(heard time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lost.IsZero() {
		s.lost = heard
	}
}

// noteLeader records who leads, and reports whether the leader has changed.
func (s *leaderHistory) noteLeader(leader string, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	lost := s.lost
	s.lost = time.Time{}
	if leader == s.leader {
		return false
	}
	s.before, s.leader, s.took = s.leader, leader, 0
	if !lost.IsZero() {
		s.took = now.Sub(lost)
	}
	return true
}

// watchLeader notes who leads. Raft's main goroutine calls it when it learns of a leader or loses
// one, and waits until watchLeader returns.
func (g *Group) watchLeader(o *raft.Observation) bool {
	news, ok := o.Data.(raft.LeaderObservation)
	self := string(g.options.Node)
	switch now := time.Now(); {
	case !ok:
	case news.LeaderID != "":
		if g.succession.noteLeader(string(news.LeaderID), now) && string(news.LeaderID) != self {
			g.logLeaderChange(0)
		}
	case o.Raft.LastContact().IsZero(), g.raftLeads.Load():
		g.succession.noteNoLeader(now)
	default:
		g.succession.noteNoLeader(o.Raft.LastContact())
	}
	return false
}

// logLeaderChange logs who leads. more is the time that the new leader needed after its election.
// Operators ask about shards, so changes in the meta group (Options.Small) are logged at level
// debug.
func (g *Group) logLeaderChange(more time.Duration) {
	s := &g.succession
	s.mu.Lock()
	before, leader, took := s.before, s.leader, s.took+more
	s.mu.Unlock()
	level := slog.LevelInfo
	if g.options.Small {
		level = slog.LevelDebug
	}
	if before == "" {
		g.logger.Log(context.Background(), level, "the shard has a leader", "leader", leader)
		return
	}
	g.logger.Log(context.Background(), level, "the shard has a new leader",
		"before", before, "leader", leader, "took", took.Round(time.Millisecond))
}
