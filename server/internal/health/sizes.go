package health

import (
	"fmt"
	"slices"

	"github.com/streamd/streamd/server/session"
)

// checkSizes finds nodes that cannot hold what another node of their shards would accept. Machines
// of one type differ a little, so a tenth is tolerated.
func checkSizes(c cluster, found report) {
	for n := range c.online {
		large := c.largestPartner(n)
		own, other := n.Room.MemoryLimit, large.Room.MemoryLimit
		if own == 0 || own >= other/10*9 || n.Room.Max.Memory >= large.Room.Max.Memory {
			continue
		}
		found(fmt.Sprintf("node %s has less memory than node %s (%d and %d MiB), so it can limit their shards or fall behind",
			name(n), name(large), own>>20, other>>20),
			"give the nodes the same memory, or set a `maxmemory` on all that fits the smallest")
	}
}

// largestPartner returns the node with the most memory among n and those that share a shard with it.
func (c cluster) largestPartner(n *session.ClusterNode) *session.ClusterNode {
	largest := n
	for _, sh := range c.Shards {
		if !slices.ContainsFunc(sh.Replicas, func(r session.Replica) bool { return &c.Nodes[r.Node] == n }) {
			continue
		}
		for _, r := range sh.Replicas {
			if other := &c.Nodes[r.Node]; other.Room.MemoryLimit > largest.Room.MemoryLimit {
				largest = other
			}
		}
	}
	return largest
}
