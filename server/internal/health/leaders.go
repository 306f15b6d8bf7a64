package health

import (
	"slices"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/session"
)

// checkLeaderZone finds the lasting reasons why cluster-leader-zone has no effect. Other checks
// report nodes that disagree on it, are down or are unfit.
func checkLeaderZone(c cluster, found report) {
	zones, _ := c.zones()
	wanted, _ := c.partition(func(n *session.ClusterNode) string { return n.LeaderZone })
	for _, zone := range wanted {
		inZone := func(r session.Replica) bool { return c.Nodes[r.Node].Zone == zone }
		near := func(r session.Replica) bool { return inZone(r) && r.Fitness.Grade != facts.Distant }
		absent, distant := c.shardsWithout(inZone), c.shardsWithout(near)
		but := "cluster-leader-zone is " + zone + ", but "
		switch {
		case !slices.Contains(zones, zone):
			found(but+"no node is in that zone", "set it to the `cluster-zone` of a node, on all nodes")
		case absent != "":
			found(but+"that zone has no replica of "+absent,
				"use no more zones than a shard has replicas, and run `streamd cluster rebalance`")
		case distant != "":
			found(but+"that zone is too far from the others to lead "+distant,
				"restart all nodes with `cluster-timing slow`, or choose another zone")
		}
	}
}

// shardsWithout names the shards in which no replica matches.
func (c cluster) shardsWithout(match func(session.Replica) bool) string {
	return c.groups(func(g *session.ClusterShard) bool {
		return g != &c.Meta && !slices.ContainsFunc(g.Replicas, match)
	})
}
