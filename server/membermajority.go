package server

import (
	"slices"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/internal/room"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// exchangeCapacities tells the cluster that of this node, and the memory watch those of the followers.
// The caller holds the executor's lock.
func (m *member) exchangeCapacities(t *session.Topology) {
	memory := m.server.executor.Memory()
	budget := memory.OwnBudget()
	own := measureCapacity(m.session, budget.DataBytes())
	own.MemoryLimit = budget.Limit
	m.node.SetRoom(own)
	limits := map[*machine.Machine]int64{}
	for at, state := range m.session.Machines {
		if at < len(t.Shards) && t.Shards[at].Leader == t.Self {
			limits[state] = majorityLimit(t, at, own)
		}
	}
	memory.HeedMajorities(limits)
}

// majorityLimit returns room.MajorityLimit for a shard that this node leads. A node that is down
// counts with its last report, so that a restart deletes no finished entries.
func majorityLimit(t *session.Topology, at int, own facts.Room) int64 {
	var followers []room.Voter
	for _, r := range t.Shards[at].Replicas {
		if r.Loading || r.Node == t.Self {
			continue
		}
		theirs := t.Nodes[r.Node].Room
		followers = append(followers, room.Voter{
			Limit: theirs.MemoryLimit,
			Extra: bytesNotOn(t, t.Self, theirs) - bytesNotOn(t, r.Node, own),
		})
	}
	return room.MajorityLimit(followers)
}

// bytesNotOn returns the memory of those shards in a report of which a node has no replica.
func bytesNotOn(t *session.Topology, node int, report facts.Room) (bytes int64) {
	for at := range min(len(t.Shards), len(report.Shards)) {
		if !slices.ContainsFunc(t.Shards[at].Replicas, func(r session.Replica) bool { return r.Node == node }) {
			bytes += report.Shards[at].Memory
		}
	}
	return bytes
}
