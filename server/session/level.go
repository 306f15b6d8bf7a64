package session

import (
	"fmt"
	"slices"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
)

// Behind reports whether some node would not understand every op that this program can log. During
// such an upgrade, each op has to be checked with MayLog.
func (t *Topology) Behind() bool { return t.behind }

// isBehind computes Behind. The level is 0 without a cluster, and before the cluster has begun.
func (t *Topology) isBehind() bool { return t.Level != 0 && t.Level < machine.NewestLevel }

// MostLogged returns the highest feature level whose ops all nodes understand. Without a cluster
// this is the newest level of this program. It is 0 while a node that has just started does not
// know the level yet.
func (t *Topology) MostLogged() int {
	switch {
	case t != nil && !t.Healthy:
		return 0
	case t == nil || !t.behind:
		return machine.NewestLevel
	}
	return t.Level
}

// Rising reports whether the feature level is about to rise: all nodes answer, and support a higher
// level.
func (t *Topology) Rising() bool {
	return t.isBehind() && !slices.ContainsFunc(t.Nodes, func(n ClusterNode) bool { return n.Level <= t.Level })
}

// MayRise is like Rising, but ignores the nodes that do not answer.
func (t *Topology) MayRise() bool {
	return t.isBehind() && !slices.ContainsFunc(t.Nodes, func(n ClusterNode) bool { return n.Level != 0 && n.Level <= t.Level })
}

// MayLog returns nil if all nodes understand ops of a feature level
// (docs/internals/format/cluster.md), and otherwise an error that names a node without that level.
// For a single server, whose topology is nil, the answer is always nil.
func (t *Topology) MayLog(level int) error {
	if t == nil || level <= t.Level {
		return nil
	}
	for i := range t.Nodes {
		n := &t.Nodes[i]
		who := n.Name
		if who == "" {
			who = n.ID
		}
		switch {
		case n.Level >= level:
		case n.Level == 0:
			return resp.Error(
				fmt.Sprintf("ERR This needs feature level %d on all nodes, and node %s is not heard: start it, or remove it",
					level, who)).Safe()
		default:
			return resp.Error(fmt.Sprintf(
				"ERR This needs feature level %d on all nodes, and node %s has %d: it must be upgraded first",
				level, who, n.Level)).Safe()
		}
	}
	return resp.Error("TRYAGAIN The cluster has just begun or been upgraded, and its feature level is about to rise")
}
