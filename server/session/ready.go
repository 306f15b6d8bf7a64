package session

import (
	"fmt"

	"github.com/streamd/streamd/cluster/facts"
)

// staleTooLongMS is the age above which a follower's state counts as stale. A follower learns once
// a second how old its state is.
const staleTooLongMS = 5000

// findLeadersMS is the time after its start in which a node hears of all leaders.
const findLeadersMS = 10_000

const notCaughtUp = "it has not caught up with the leaders of its shards"

// Unready returns the reason why a node is not ready to be used, "" if it is ready. A node that is
// not ready still answers some commands.
//
// In a rolling restart, the next node may be restarted once all nodes are ready. Each node has then
// caught up and is in contact with a majority.
func (n *Node) Unready() string {
	t := n.Topology.Load()
	switch why := n.unusable(t); {
	case why != "" || t == nil:
		return why
	case n.ClusterDown(t):
		return n.whyDown(t)
	case n.StalestMS(t, n.Host.NowMS()) > staleTooLongMS:
		return notCaughtUp
	}
	return ""
}

// NodeUnready is Unready for a load balancer. It ignores the shards that nobody serves, as long as
// one shard is served. Otherwise one shard without a majority would take all nodes out of service.
func (n *Node) NodeUnready() string {
	t := n.Topology.Load()
	if why := n.unusable(t); why != "" || t == nil {
		return why
	}
	nowMS, serves, behind := n.Host.NowMS(), false, false
	for i := range t.Shards {
		sh := &t.Shards[i]
		serves = serves || !sh.Lost && (sh.Leader >= 0 || t.Brief)
		if t.holds[i] && sh.Leader != t.Self && n.StaleMS(i, nowMS) > staleTooLongMS {
			// A node that has just started may not have heard of the leader yet.
			behind = behind || sh.Served() || within(n.StartMS, nowMS, findLeadersMS)
		}
	}
	switch {
	case !t.Healthy || !serves:
		return n.whyDown(t)
	case behind:
		return notCaughtUp
	}
	return ""
}

// unusable returns the reason why a node is not ready, whatever the state of its shards.
func (n *Node) unusable(t *Topology) string {
	switch log := n.Host.LogStatus(); {
	case log.Loading && log.LoadingBytes > 0:
		return fmt.Sprintf("it loads its data: %d %% of %d MiB", 100*log.LoadedBytes/log.LoadingBytes, log.LoadingBytes>>20)
	case log.Loading:
		return "it loads its data"
	case log.Refuses != nil:
		return "it refuses writes: " + log.Refuses.Error()
	case t == nil:
		return ""
	case t.Waiting != "" && len(t.Nodes) > 1:
		return "it waits for " + t.Waiting
	case t.Waiting != "":
		return "it is in no cluster yet and waits for " + t.Waiting
	case n.UsersUnread:
		return "it has not heard yet who may do what"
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
			return fmt.Sprintf("the cluster is down: too few of those who vote for shard %d are heard here, "+
				"%d of %d nodes are silent", i+1, silent, len(t.Nodes))
		case sh.Leader < 0:
			return fmt.Sprintf("the cluster is down: shard %d has no leader, %d of %d nodes are silent", i+1, silent, len(t.Nodes))
		}
	}
	return "the cluster is down"
}
