package admin

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
)

// infoCluster tells of each shard what this node knows.
func infoCluster(r *infoReport) {
	r.flag("cluster_enabled", r.node.ClusterModeFor(r.session))
	t := r.node.TopologyFor(r.session)
	if t == nil {
		return
	}
	if t.Waiting != "" {
		r.text("cluster_waiting_for", t.Waiting)
	}
	r.flag("cluster_slot_rules", r.node.OneDatabase())
	r.number("cluster_crossslot_commands", r.node.Stats.CrossSlotCommands)
	r.number("cluster_crossslot_scripts", r.node.Stats.CrossSlotScripts)
	for i := range t.Shards {
		sh := &t.Shards[i]
		var slots []string
		for _, s := range sh.Slots {
			slots = append(slots, slotRange(s))
		}
		role, leader := "none", ""
		if t.Holds(i) {
			role = "slave"
		}
		if sh.Leader >= 0 {
			leader = t.Nodes[sh.Leader].ID
		}
		if sh.Leader == t.Self {
			role = "master"
		}
		name := "cluster_shard" + strconv.Itoa(i)
		r.line(name, "id=%s,slots=%s,role=%s,leader=%s,term=%d,replicas=%d",
			sh.ID, strings.Join(slots, " "), role, leader, sh.Term, len(sh.Replicas))
		if t.Holds(i) {
			infoShard(r, name, i, sh.ID)
		}
	}
	if r.node.Figures != nil {
		r.figures("cluster_log", r.node.Figures.Log())
	}
	peers := 0
	for i := range t.Nodes {
		if i != t.Self {
			r.figures("cluster_peer"+strconv.Itoa(peers), peerFigures(r.nowMS, &t.Nodes[i]))
			peers++
		}
	}
	infoPassedOn(r)
}

// infoPassedOn is what this node sends to others for its clients.
func infoPassedOn(r *infoReport) {
	n := r.node
	r.number("cluster_forward_commands", n.Stats.Forwarded)
	r.number("cluster_forward_retries", n.Stats.ForwardRetries)
	r.number("cluster_forward_in_doubt", n.Stats.ForwardDoubts)
	r.number("cluster_forward_connections", n.Forwarding.Connections.Load())
	r.number("cluster_forward_bytes", n.Forwarding.Bytes.Load())
	r.number("cluster_relayed_clients", n.Relayed.Load())
	r.number("cluster_standalone_clients", int64(n.Clients.Standalone()))
	told, dropped := int64(0), n.Stats.MessagesDropped
	if n.Messenger != nil {
		sent, lost := n.Messenger.Notes()
		told, dropped = sent, dropped+lost
	}
	r.number("cluster_pubsub_sent", told)
	r.number("cluster_pubsub_dropped", dropped)
	r.number("cluster_pubsub_received", n.Stats.MessagesHeard)
}

// infoShard tells what this node counts and measures of its replica of a shard.
func infoShard(r *infoReport, name string, shard int, id string) {
	if r.node.Figures == nil {
		return
	}
	f := r.node.Figures.Shard(id)
	if f == nil {
		return
	}
	r.figures(name, f.State)
	r.figures(name+"_writes", f.Writes)
	r.figures(name+"_reads", f.Reads)
	r.figures(name+"_changes", f.Changes)
	r.figures(name+"_checks", checkFigures(r.node, shard))
	for i, replica := range f.Replicas {
		r.figures(name+"_replica"+strconv.Itoa(i), replica)
	}
}

// figures writes a line for each: exporters pass on whatever numbers there are whose names begin with cluster_.
func (r *infoReport) figures(name string, list session.Figures) {
	for _, f := range list {
		r.line(name+"_"+f.Name, "%v", f.Value)
	}
}

// checkFigures tells of the checks that a replica here is the same as the others.
func checkFigures(n *session.Node, shard int) session.Figures {
	count, index := n.Host.ShardChecks(shard)
	return session.Figures{{Name: "count", Value: count}, {Name: "last_index", Value: index}}
}

// peerFigures tells how this node reaches another.
func peerFigures(nowMS int64, n *session.ClusterNode) session.Figures {
	connected, queued := 0, int64(0)
	if n.Connected {
		connected = 1
	}
	for _, l := range n.Links {
		queued += l.Queued
	}
	silentMS := int64(-1)
	if n.HeardMS() > 0 {
		silentMS = max(nowMS-n.HeardMS(), 0)
	}
	return session.Figures{
		{Name: "node", Value: n.ID}, {Name: "name", Value: n.Name}, {Name: "connected", Value: connected}, {Name: "silent_ms", Value: silentMS},
		{Name: "rtt_usec", Value: n.RTT.Microseconds()}, {Name: "connections", Value: len(n.Links)}, {Name: "queued_bytes", Value: queued},
		{Name: "reconnects", Value: n.Reconnects},
	}
}

// offsetOf is how far a node is in the log of a shard, 0 if it has no part in it.
func offsetOf(sh *session.ClusterShard, node int) int64 {
	for _, r := range sh.Replicas {
		if r.Node == node {
			return r.Offset
		}
	}
	return 0
}

// replicasOf are the other replicas of the shards that a node leads. One that has failed is not connected, and left out as Redis does: who
// watches for too few replicas looks here.
func replicasOf(t *session.Topology, node int, visit func(i int, r session.Replica)) (count int) {
	for i := range t.Shards {
		if t.Shards[i].Leader != node {
			continue
		}
		for _, r := range t.Shards[i].Replicas {
			if r.Node != node && t.Nodes[r.Node].Health != facts.Failed {
				visit(count, r)
				count++
			}
		}
	}
	return count
}

// infoClusterReplication is INFO replication of a node of a cluster, up to what both have.
func infoClusterReplication(r *infoReport, t *session.Topology) (offset int64) {
	shard := t.MainShard(t.Self)
	if shard >= 0 {
		offset = offsetOf(&t.Shards[shard], t.Self)
	}
	master, replica := t.IsReplica(t.Self)
	if !replica {
		r.text("role", "master")
		var lines []string
		count := replicasOf(t, t.Self, func(i int, rep session.Replica) {
			n := &t.Nodes[rep.Node]
			state := "online"
			if rep.Loading {
				state = "wait_bgsave"
			}
			lines = append(lines, fmt.Sprintf("slave%d:ip=%s,port=%d,state=%s,offset=%d,lag=%d\r\n", i, n.IP, n.ClientPort(false), state, rep.Offset,
				secondsSince(r.nowMS, n.HeardMS())))
		})
		r.number("connected_slaves", int64(count))
		r.out = append(r.out, strings.Join(lines, "")...)
		return offset
	}
	r.text("role", "slave")
	r.session.SawReplica = true
	n, status := session.ClusterNode{}, "down"
	if master >= 0 {
		if n = t.Nodes[master]; n.Connected {
			status = "up"
		}
	}
	r.text("master_host", n.IP)
	r.number("master_port", int64(n.ClientPort(false)))
	r.text("master_link_status", status)
	silent := int64(-1)
	if n.HeardMS() > 0 {
		silent = secondsSince(r.nowMS, n.HeardMS())
	}
	r.number("master_last_io_seconds_ago", silent)
	r.zeros("master_sync_in_progress")
	r.number("slave_read_repl_offset", offset)
	r.number("slave_repl_offset", offset)
	if status == "down" {
		r.number("master_link_down_since_seconds", silent)
	}
	r.number("replica_staleness_ms", r.node.StalestMS(t, r.nowMS))
	if r.node.Host.Following() != nil {
		r.zeros("slave_priority") // a Sentinel of the source must not choose this node
	} else {
		r.number("slave_priority", 100)
	}
	r.number("slave_read_only", 1)
	r.number("replica_announced", 1)
	r.zeros("connected_slaves")
	return offset
}

// secondsSince is how long ago a time of Unix ms was, 0 if it never was.
func secondsSince(nowMS, ms int64) int64 {
	if ms == 0 {
		return 0
	}
	return max(nowMS-ms, 0) / 1000
}

// clusterRole is ROLE of a node of a cluster.
func clusterRole(c *command.Ctx, t *session.Topology) {
	offset := int64(0)
	if shard := t.MainShard(t.Self); shard >= 0 {
		offset = offsetOf(&t.Shards[shard], t.Self)
	}
	master, replica := t.IsReplica(t.Self)
	if replica {
		n, state := session.ClusterNode{}, "connect"
		if master >= 0 {
			if n = t.Nodes[master]; n.Connected {
				state = "connected"
			}
		}
		c.S.SawReplica = true
		c.W.Array(5)
		c.W.BulkString("slave")
		c.W.BulkString(n.IP)
		c.W.Int(int64(n.ClientPort(c.S.TLS)))
		c.W.BulkString(state)
		c.W.Int(offset)
		return
	}
	c.W.Array(3)
	c.W.BulkString("master")
	c.W.Int(offset)
	at := c.W.Begin()
	c.W.End(at, replicasOf(t, t.Self, func(_ int, r session.Replica) {
		n := &t.Nodes[r.Node]
		c.W.Array(3)
		c.W.BulkString(n.IP)
		c.W.BulkString(strconv.Itoa(n.ClientPort(c.S.TLS)))
		c.W.BulkString(strconv.FormatInt(r.Offset, 10))
	}))
}
