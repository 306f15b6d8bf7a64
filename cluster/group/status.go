package group

import (
	"context"

	"github.com/hashicorp/raft"
)

// Status describes a group at one moment. Treat it as a hint: it may have changed by the time it is
// read.
type Status struct {
	Leads         bool // this node is the leader, and its shard carries out commands
	Term          uint64
	Commit        uint64
	Applied       uint64 // newest entry whose effects are in the state
	Last          uint64
	SnapshotIndex uint64
	LogBytes      int64 // size of the log, which all groups of the node share
	Elections     int64 // elections that this node won
	Rebuilds      int64 // how often the state was built again from the disk, see Group.rebuild
	Restores      int64 // snapshots that were restored
}

// Status returns the state of the group at this moment.
func (g *Group) Status() Status {
	return Status{
		Leads: g.leading.Load(), Term: g.raft.CurrentTerm(), Commit: g.raft.CommitIndex(), Applied: g.reached.Load(),
		Last: g.raft.LastIndex(), LogBytes: g.logs.Bytes(), Elections: g.counters.elections.Load(),
		Rebuilds: g.counters.rebuilds.Load(), Restores: g.counters.restores.Load(), SnapshotIndex: g.snapshotIndex.Load(),
	}
}

// Leads reports whether this node leads the group and its host carries out commands.
func (g *Group) Leads() bool { return g.leading.Load() }

// Applied returns the newest entry whose effects are in the state, 0 while the state is freed.
func (g *Group) Applied() uint64 { return g.reached.Load() }

// Queued returns the first of the committed entries that Raft queues in memory until they are
// applied, and how many there are.
func (g *Group) Queued() (first, count uint64) {
	next := g.raft.AppliedIndex() + 1
	if first = g.batch.Load(); first == 0 {
		return next, 0
	}
	return first, max(next, first) - first
}

// MembersEntry returns the index of the newest configuration entry. Raft accepts a membership
// change only if the request names this index.
func (g *Group) MembersEntry() uint64 { return g.configured.Load() }

// StillLeads returns nil once it is certain that this node led the group at a moment after the call
// began.
func (g *Group) StillLeads(ctx context.Context) error { return g.options.Peers.Confirm(ctx, g.raft) }

// SyncedBy returns the newest entry that another node has on its disk, according to that node's
// answers since this node became the leader.
func (g *Group) SyncedBy(id raft.ServerID) uint64 {
	synced, _ := g.options.Peers.Copied(id, g.term.Load())
	return synced
}

// Snapshots returns the store that the group was opened with.
func (g *Group) Snapshots() raft.SnapshotStore { return g.snapshots }

// Follows reports whether this node follows leader in the given term and does not lead itself. With
// "" as leader it reports whether the node knows of no leader.
func (g *Group) Follows(leader raft.ServerID, term uint64) bool {
	_, now := g.raft.LeaderWithID()
	return now == leader && g.raft.CurrentTerm() == term && g.raft.State() != raft.Leader
}
