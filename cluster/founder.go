package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A restored or bootstrapped directory is a cluster of its own. Its node must not serve beside
// another cluster at the addresses in Join or Peers: both would take writes.

// checkFounder returns an error if this node is the only member of its cluster, and its seeds
// belong to another one. Before the cluster's first start it waits until all seeds have answered.
func (n *Node) checkFounder() error {
	defer n.options.Waiting(n.identity.NodeID, WaitsForData)
	seeds := slices.DeleteFunc(n.seeds(), func(at string) bool { return at == n.options.Advertise })
	for h := (herald{node: n}); ; {
		waiting, err := n.judgeSeeds(n.greet(seeds))
		if err != nil {
			return err
		}
		if len(waiting) == 0 || !n.pending.Load() {
			return nil
		}
		h.say("the other nodes to start with empty directories (to begin without them, leave out " +
			"cluster-peers and cluster-join): " + strings.Join(waiting, "; "))
		select {
		case <-time.After(askEvery):
		case <-n.ctx.Done():
			return context.Cause(n.ctx)
		}
	}
}

// judgeSeeds returns the reasons for a founder to wait, or an error if it must not start. If
// several peers were restored, the first by name wins.
func (n *Node) judgeSeeds(seeds []seedAnswer) (waiting []string, err error) {
	for _, s := range seeds {
		other := cmp.Or(s.Name, s.at)
		switch {
		case s.err != nil:
			waiting = append(waiting, s.err.Error())
		case s.Cluster == "" || s.Cluster == n.identity.ClusterID:
			if s.Protected && n.ownUsers().Open {
				waiting = append(waiting, needsPassword(other))
			}
		case s.Pending && (!n.pending.Load() || len(n.options.Peers) > 0 && n.options.Name < s.Name):
			waiting = append(waiting, other+" was restored too")
		default:
			return nil, fmt.Errorf("%[1]s holds a cluster of its own, and node %[2]s has another one: "+
				"restore or bootstrap only one node. To join %[2]s and get its data, run "+
				"`mv %[1]s %[1]s.old`, and start this node again. To keep the data of this node instead, "+
				"stop the other nodes, and start them with empty directories",
				strings.TrimRight(n.options.Dir, "/"), other)
		}
	}
	return waiting, nil
}
