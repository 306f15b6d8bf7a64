package server

import (
	"time"

	"github.com/streamd/streamd/aof"
	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/server/session"
)

// figures gives what a node counts and measures the names that operators know (docs/reference/info.md).
type figures struct{ node *cluster.Node }

var _ session.ClusterFigures = figures{}

// Shard implements session.ClusterFigures.
func (f figures) Shard(id string) *session.ShardFigures {
	group, err := actions{node: f.node}.findShard(id)
	if err != nil {
		return nil
	}
	g := f.node.Figures(group)
	if g == nil || g.Last == 0 && g.Applied == 0 {
		return nil
	}
	leaderMS := int64(-1) // it leads, or has never heard of a leader
	if !g.LeaderHeard.IsZero() {
		leaderMS = max(time.Since(g.LeaderHeard).Milliseconds(), 0)
	}
	s := &session.ShardFigures{
		State: session.Figures{
			{Name: "group", Value: group}, {Name: "term", Value: g.Term}, {Name: "commit", Value: g.Commit}, {Name: "applied", Value: g.Applied},
			{Name: "last_index", Value: g.Last}, {Name: "snapshot_index", Value: g.SnapshotIndex}, {Name: "leader_silent_ms", Value: leaderMS},
		},
		Writes: session.Figures{
			{Name: "entries", Value: g.Entries}, {Name: "bytes", Value: g.Bytes}, {Name: "queued_bytes", Value: g.QueuedBytes},
			{Name: "inflight_bytes", Value: g.InFlightBytes}, {Name: "refused", Value: g.Refused}, {Name: "in_doubt", Value: g.InDoubt},
		},
		Reads: append(timings("barriers", &g.Barriers), session.Figure{Name: "failed", Value: g.BarriersFailed}),
		Changes: session.Figures{
			{Name: "elections_won", Value: g.Elections}, {Name: "leaderships_lost", Value: g.Lost}, {Name: "rebuilds", Value: g.Rebuilds},
			{Name: "failovers", Value: g.Failovers},
			{Name: "restores", Value: g.Restores},
		},
	}
	for _, r := range g.Followers {
		s.Replicas = append(s.Replicas, follower(&r))
	}
	return s
}

// follower describes a replica as its leader sees it.
func follower(r *group.Follower) session.Figures {
	votes, silentMS := 0, int64(-1)
	if r.Votes {
		votes = 1
	}
	if !r.Heard.IsZero() {
		silentMS = max(time.Since(r.Heard).Milliseconds(), 0)
	}
	return session.Figures{
		{Name: "node", Value: session.ClusterID(r.Node)}, {Name: "votes", Value: votes}, {Name: "synced", Value: r.Synced},
		{Name: "lag", Value: r.Behind}, {Name: "lag_ms", Value: r.Late.Milliseconds()}, {Name: "silent_ms", Value: silentMS},
	}
}

// Log implements session.ClusterFigures.
func (f figures) Log() session.Figures {
	syncs := f.node.Syncs()
	return append(session.Figures{{Name: "bytes", Value: f.node.LogBytes()}}, timings("syncs", &syncs)...)
}

// timings describes how long what is counted by a name takes.
func timings(name string, t *aof.TimingStats) session.Figures {
	return session.Figures{
		{Name: name, Value: t.Count}, {Name: "usec", Value: t.Total.Microseconds()}, {Name: "recent_usec_mean", Value: t.Mean.Microseconds()},
		{Name: "recent_usec_p99", Value: t.P99.Microseconds()}, {Name: "recent_usec_max", Value: t.Max.Microseconds()},
	}
}
