package admin

import (
	"cmp"
	"net"
	"strconv"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
)

// sentinelView describes the nodes to one client, in the terms of Redis Sentinel.
type sentinelView struct {
	node   *session.Node
	client *session.Session
	t      *session.Topology
	shard  session.ClusterShard // the first shard; empty while the node is in no cluster
	name   string

	master       session.ClusterNode // while down: the last master, unless that is this node
	down         bool                // clients cannot be sent to any node
	lacksForward bool                // there are several shards, and cluster-forward is off
}

func viewSentinel(c *command.Ctx) *sentinelView {
	n, t := c.Node, topology(c)
	v := &sentinelView{node: n, client: c.S, t: t, name: n.Settings.SentinelMasterName(), master: n.Sentinel.Last}
	if len(t.Shards) > 0 {
		v.shard = t.Shards[0]
	}
	at := t.Master()
	if at >= 0 {
		v.master = t.Nodes[at]
	}
	v.lacksForward = len(t.Shards) > 1 && !n.Settings.Forward()
	v.down = at < 0 || at == t.Self && n.Sentinel.Unconfirmed || v.lacksForward || n.Machines[0].Follows()
	if v.down && (v.master.ID == "" || v.master.ID == t.Nodes[t.Self].ID) {
		v.master = session.ClusterNode{IP: "?"}
	}
	return v
}

// host returns the host of a node. A single server names the address that the client has reached.
func (v *sentinelView) host(n *session.ClusterNode) string {
	reached, _, _ := net.SplitHostPort(v.client.Conn.LocalAddr()) // the connection is TCP
	return cmp.Or(v.node.SentinelHost(n), reached)
}

func (v *sentinelView) port(n *session.ClusterNode) string {
	return strconv.Itoa(n.ClientPort(v.client.TLS))
}

func (v *sentinelView) address(n *session.ClusterNode) string {
	return net.JoinHostPort(v.host(n), v.port(n))
}

// replicas returns the replicas of the shard, except for the master.
func (v *sentinelView) replicas() (list []session.Replica) {
	for _, r := range v.shard.Replicas {
		if v.t.Nodes[r.Node].ID != v.master.ID {
			list = append(list, r)
		}
	}
	return list
}

// sentinels returns the other nodes that have a Sentinel port.
func (v *sentinelView) sentinels() (list []*session.ClusterNode) {
	for i := range v.t.Nodes {
		if n := &v.t.Nodes[i]; i != v.t.Self && n.SentinelPort != 0 {
			list = append(list, n)
		}
	}
	return list
}

// voters returns how many voters of the shard are online, and how many an election needs.
func (v *sentinelView) voters() (usable, quorum int) {
	all := 0
	for _, r := range v.shard.Replicas {
		if r.Loading {
			continue
		}
		all++
		if v.t.Nodes[r.Node].Health == facts.Online {
			usable++
		}
	}
	return usable, all/2 + 1
}

// silentMS returns for how long a node has not been heard.
func (v *sentinelView) silentMS(n *session.ClusterNode) string {
	if n.ID == v.t.Nodes[v.t.Self].ID {
		return "0"
	}
	return strconv.FormatInt(max(v.node.Host.NowMS()-cmp.Or(n.HeardMS(), v.node.StartMS), 0), 10)
}

// instance returns the fields with which the description of every kind of instance begins.
func (v *sentinelView) instance(n *session.ClusterNode, name, port, flags string) []string {
	silent := v.silentMS(n)
	return []string{
		"name", name, "ip", v.host(n), "port", port, "runid", n.ID, "flags", flags,
		"link-pending-commands", "0", "link-refcount", "1",
		"last-ping-sent", "0", "last-ok-ping-reply", silent, "last-ping-reply", silent,
		"down-after-milliseconds", "1000", // the silence after which a node is suspect
	}
}

// server is like instance, with the further fields of a master or a replica.
func (v *sentinelView) server(n *session.ClusterNode, name, role, flags string) []string {
	silent := v.silentMS(n)
	return append(v.instance(n, name, v.port(n), flags), "info-refresh", silent, "role-reported", role, "role-reported-time", silent)
}

func instanceFlags(kind string, up bool) string {
	if up {
		return kind
	}
	return "s_down," + kind + ",disconnected"
}

func (v *sentinelView) writeMaster(c *command.Ctx) {
	flags := "master"
	if v.down {
		flags = "s_down,o_down,master,disconnected"
	}
	_, quorum := v.voters()
	writeInstance(c.W, append(v.server(&v.master, v.name, "master", flags),
		"config-epoch", strconv.FormatUint(v.shard.Term, 10),
		"num-slaves", strconv.Itoa(len(v.replicas())), "num-other-sentinels", strconv.Itoa(len(v.sentinels())),
		"quorum", strconv.Itoa(quorum), "failover-timeout", "180000", "parallel-syncs", "1"))
}

// writeReplicas marks a replica as down if it serves no reads, so that clients avoid it.
func (v *sentinelView) writeReplicas(c *command.Ctx) {
	replicas := v.replicas()
	c.W.Array(len(replicas))
	for _, r := range replicas {
		n, link := &v.t.Nodes[r.Node], "ok"
		up := n.Health == facts.Online && !r.Loading && (!v.down || v.node.Settings.ReadsWhenDown())
		if !up || v.down {
			link = "err"
		}
		writeInstance(c.W, append(v.server(n, v.address(n), "slave", instanceFlags("slave", up)),
			"master-link-down-time", "0", "master-link-status", link,
			"master-host", v.host(&v.master), "master-port", v.port(&v.master),
			"slave-priority", "100", "slave-repl-offset", strconv.FormatInt(r.Offset, 10), "replica-announced", "1"))
	}
}

func (v *sentinelView) writeSentinels(c *command.Ctx) {
	others := v.sentinels()
	c.W.Array(len(others))
	for _, n := range others {
		fields := v.instance(n, n.ID, strconv.Itoa(n.SentinelPort), instanceFlags("sentinel", n.Health == facts.Online))
		writeInstance(c.W, append(fields, "last-hello-message", v.silentMS(n), "voted-leader", "?", "voted-leader-epoch", "0"))
	}
}

func writeInstance(w *resp.Writer, fields []string) {
	w.Map(len(fields) / 2)
	for _, text := range fields {
		w.BulkString(text)
	}
}

// info writes the section Sentinel of INFO.
func (v *sentinelView) info(r *infoReport) {
	status := "ok"
	if v.down {
		status = "odown"
	}
	r.number("sentinel_masters", 1)
	r.zeros("sentinel_tilt")
	r.number("sentinel_tilt_since_seconds", -1)
	r.zeros("sentinel_total_tilt", "sentinel_running_scripts", "sentinel_scripts_queue_length", "sentinel_simulate_failure_flags")
	r.line("master0", "name=%s,status=%s,address=%s:%s,slaves=%d,sentinels=%d",
		v.name, status, v.host(&v.master), v.port(&v.master), len(v.replicas()), len(v.sentinels())+1)
}
