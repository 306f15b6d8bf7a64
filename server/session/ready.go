package session

import (
	"fmt"

	"github.com/streamd/streamd/cluster/facts"
)

// staleTooLongMS is the age above which a follower's state counts as stale. A follower learns once
// a second how old its state is.
const staleTooLongMS = 5000

// Unready returns the reason why a node is not ready to be used, "" if it is ready. A node that is
// not ready still answers some commands.
//
// In a rolling restart, the next node may be restarted once all nodes are ready. Each node has then
// caught up and is in contact with a majority.
func (n *Node) Unready() string {
	log := n.Host.LogStatus()
	t := n.Topology.Load()
	switch {
	case log.Loading && log.LoadingBytes > 0:
		return fmt.Sprintf("it loads its data: %d %% of %d MiB", 100*log.LoadedBytes/log.LoadingBytes, log.LoadingBytes>>20)
	case log.Loading:
		return "it loads its data"
	case log.Refuses != nil:
		return "it refuses writes: " + log.Refuses.Error()
	case t == nil:
		return ""
	case t.Waiting != "":
		return "it is in no cluster yet and waits for " + t.Waiting
	case n.UsersUnread:
		return "it has not heard yet who may do what"
	case n.ClusterDown(t):
		return n.whyDown(t)
	}
	if ms := n.StalestMS(t, n.Host.NowMS()); ms > staleTooLongMS {
		return "it has not caught up with the leaders of its shards"
	}
	return ""
}

// whyDown returns the reason why the cluster is down, as far as this node knows.
func (n *Node) whyDown(t *Topology) string {
	silent := 0
	for i := range t.Nodes {
		if t.Nodes[i].Health != facts.Online {
			silent++
		}
	}
	for i := range t.Shards {
		switch sh := &t.Shards[i]; {
		case sh.Lost:
			return fmt.Sprintf("the cluster is down: too few of those who vote for shard %d are heard here, %d of %d nodes are silent", i, silent, len(t.Nodes))
		case sh.Leader < 0:
			return fmt.Sprintf("the cluster is down: shard %d has no leader, %d of %d nodes are silent", i, silent, len(t.Nodes))
		}
	}
	return "the cluster is down"
}
