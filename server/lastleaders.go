package server

import (
	"slices"

	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// lastLeaders remembers who has led each shard. Clients that see slots without a node keep that
// map, and some never ask for another.
type lastLeaders struct {
	byShard map[string]string // ids
}

// complete notes the leaders of t, and sets its fields ForClients and Starting.
func (l *lastLeaders) complete(t *session.Topology) {
	if l.byShard == nil {
		l.byShard = map[string]string{}
	}
	shown, lacks, owned := *t, false, 0
	shown.Shards = slices.Clone(t.Shards)
	for i := range shown.Shards {
		sh := &shown.Shards[i]
		for _, r := range sh.Slots {
			owned += r.To - r.From + 1
		}
		if sh.Leader >= 0 {
			l.byShard[sh.ID] = t.Nodes[sh.Leader].ID
			continue
		}
		lacks = true
		sh.Leader = standIn(t, sh, t.Find(l.byShard[sh.ID]))
	}
	// A restarted node may not even know the shards until it has heard from a majority.
	t.Starting = lacks && len(l.byShard) == 0 || t.Waiting != "" && owned < machine.Slots
	if lacks {
		t.ForClients, _ = session.NewTopology(shown) // it fails only if t does too
	}
}

// standIn returns the node at which clients should ask for a shard without a leader: the last one
// if it still has a replica, or else the most promising replica. The result is -1 if there is none.
func standIn(t *session.Topology, sh *session.ClusterShard, last int) int {
	best, bestRank := -1, -1
	for _, r := range sh.Replicas {
		if r.Node == last {
			return last
		}
		rank := 0
		if t.Nodes[r.Node].Connected {
			rank += 2
		}
		if !r.Loading { // a restarted node may know of no voter yet
			rank++
		}
		if rank > bestRank {
			best, bestRank = r.Node, rank
		}
	}
	return best
}
