package server

import (
	"slices"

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
	shown, lacks := *t, false
	shown.Shards = slices.Clone(t.Shards)
	for i := range shown.Shards {
		sh := &shown.Shards[i]
		if sh.Leader >= 0 {
			l.byShard[sh.ID] = t.Nodes[sh.Leader].ID
			continue
		}
		lacks = true
		sh.Leader = standIn(sh, t.Find(l.byShard[sh.ID]))
	}
	t.Starting = lacks && len(l.byShard) == 0
	if lacks {
		t.ForClients, _ = session.NewTopology(shown) // it fails only if t does too
	}
}

// standIn returns the node at which clients should ask for a shard without a leader: the last one
// if it still has a replica, or else a voter. The result is -1 if there is none.
func standIn(sh *session.ClusterShard, last int) int {
	voter := -1
	for _, r := range sh.Replicas {
		if r.Node == last {
			return last
		}
		if voter < 0 && !r.Loading {
			voter = r.Node
		}
	}
	return voter
}
