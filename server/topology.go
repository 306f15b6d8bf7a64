package server

import (
	"net"
	"slices"
	"strconv"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/server/session"
)

// topology converts a view of the cluster to the form that commands use.
func topology(v *cluster.View) session.Topology {
	t := session.Topology{
		Healthy: len(v.Shards) > 0 && v.Current, Epoch: v.Epoch, Level: v.Level, Policies: v.Policies, Users: v.Users,
		MessagesSent: v.MessagesSent, MessagesReceived: v.MessagesReceived, Messages: v.Messages, Libraries: v.Libraries,
		Split: v.Split, Replicas: v.Replicas,
	}
	place := map[string]int{}
	for i, n := range v.Nodes {
		place[n.ID] = i
		if n.ID == v.Self {
			t.Self = i
		}
		t.Nodes = append(t.Nodes, clusterNode(&n))
	}
	convert := func(sh cluster.ShardView) session.ClusterShard {
		c := session.ClusterShard{
			ID:    session.ClusterID(v.Cluster + "/" + strconv.Itoa(int(sh.Group))),
			Slots: sh.Slots, Leader: -1, Term: sh.Term, Lost: !sh.Quorum,
			Crowd: v.Crowd(&sh), NoRoom: v.LacksRoom(&sh),
		}
		if at, ok := place[sh.Leader]; ok {
			c.Leader = at
		}
		for _, r := range sh.Replicas {
			if at, ok := place[r.Node]; ok {
				c.Replicas = append(c.Replicas, session.Replica{
					Node: at, Offset: int64(max(r.Applied, r.Synced)), Loading: !r.Votes, Fitness: r.Fitness,
				})
			}
		}
		// After a restart, a third node can name a leader that the known replicas do not include.
		listed := slices.ContainsFunc(c.Replicas, func(r session.Replica) bool { return r.Node == c.Leader })
		if c.Leader >= 0 && !listed {
			c.Replicas = append(c.Replicas, session.Replica{Node: c.Leader})
		}
		return c
	}
	t.Meta = convert(v.Meta)
	for _, sh := range v.Shards {
		t.Shards = append(t.Shards, convert(sh))
	}
	setEpochs(&t)
	if !v.Current {
		t.Waiting, t.Users = waitsForNews, formerUsers(v.Users)
	}
	return t
}

// setEpochs sets the epoch of each node to the term of the shard under which clients see the node.
// So a later leader of a shard has a higher epoch, as in Redis.
func setEpochs(t *session.Topology) {
	for i := range t.Shards {
		if sh := &t.Shards[i]; sh.Leader >= 0 {
			t.Nodes[sh.Leader].Epoch = max(t.Nodes[sh.Leader].Epoch, sh.Term)
		}
	}
	for i := range t.Shards {
		for _, r := range t.Shards[i].Replicas {
			if n := &t.Nodes[r.Node]; n.Epoch == 0 {
				n.Epoch = t.Shards[i].Term
			}
		}
	}
}

func clusterNode(n *cluster.NodeView) session.ClusterNode {
	c := session.ClusterNode{
		ID: session.ClusterID(n.ID), IP: n.Client.IP, Hostname: n.Client.Hostname, Port: n.Client.Port, TLSPort: n.Client.TLSPort,
		Name: n.Name, Zone: n.Zone, State: string(n.State), Contact: n.Contact,
	}
	if _, port, err := net.SplitHostPort(n.Peer); err == nil {
		c.BusPort, _ = strconv.Atoi(port)
	}
	return c
}
