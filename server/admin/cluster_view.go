package admin

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
	"github.com/streamd/streamd/server/settings"
)

func clusterInfo(c *command.Ctx) {
	t := topology(c)
	state := "ok"
	if c.Node.ClusterDown(t) {
		state = "fail"
	}
	assigned, served, leaders := 0, 0, 0
	for i := range t.Shards {
		for _, r := range t.Shards[i].Slots {
			n := r.To - r.From + 1
			assigned += n
			if t.Shards[i].Served() {
				served += n
			}
		}
	}
	for i := range t.Nodes {
		if t.Leads(i) {
			leaders++
		}
	}
	type field struct {
		name  string
		value any
	}
	fields := []field{
		{"cluster_state", state}, {"cluster_slots_assigned", assigned}, {"cluster_slots_ok", served}, {"cluster_slots_pfail", 0},
		{"cluster_slots_fail", assigned - served}, {"cluster_known_nodes", len(t.Nodes)}, {"cluster_size", leaders},
		{"cluster_current_epoch", t.Epoch}, {"cluster_my_epoch", t.Nodes[t.Self].Epoch},
	}
	for _, m := range t.Messages { // as Redis does: types of which there were none are left out
		if m.Sent > 0 {
			fields = append(fields, field{"cluster_stats_messages_" + m.Type + "_sent", m.Sent})
		}
	}
	fields = append(fields, field{"cluster_stats_messages_sent", t.MessagesSent})
	for _, m := range t.Messages {
		if m.Received > 0 {
			fields = append(fields, field{"cluster_stats_messages_" + m.Type + "_received", m.Received})
		}
	}
	fields = append(fields, field{"cluster_stats_messages_received", t.MessagesReceived}, field{"total_cluster_links_buffer_limit_exceeded", 0})
	var b strings.Builder
	for _, f := range fields {
		fmt.Fprintf(&b, "%s:%v\r\n", f.name, f.value)
	}
	if t.Waiting != "" {
		fmt.Fprintf(&b, "cluster_waiting_for:%s\r\n", t.Waiting)
	}
	c.W.Verbatim(b.String())
}

func clusterNodes(c *command.Ctx, t *session.Topology) {
	var b strings.Builder
	for i := range t.Nodes {
		b.WriteString(nodeLine(c, t, i))
		b.WriteByte('\n')
	}
	c.W.Verbatim(b.String())
}

// nodeLine describes a node as CLUSTER NODES does.
func nodeLine(c *command.Ctx, t *session.Topology, i int) string {
	n := known(c, t, i)
	var flags []string
	if i == t.Self {
		flags = append(flags, "myself")
	}
	master, replica := t.IsReplica(i)
	role, follows := "master", "-"
	if replica {
		role = "slave"
		if master >= 0 {
			follows = t.Nodes[master].ID
		}
	}
	flags = append(flags, role)
	switch n.Health {
	case facts.Suspect:
		flags = append(flags, "fail?")
	case facts.Failed:
		flags = append(flags, "fail")
	}
	link := "connected"
	if !n.Connected {
		link = "disconnected"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s:%d@%d", n.ID, n.IP, n.ClientPort(c.S.TLS), n.BusPort)
	if n.Hostname != "" {
		b.WriteString("," + n.Hostname)
	}
	fmt.Fprintf(&b, " %s %s %d %d %d %s", strings.Join(flags, ","), follows, n.AskedMS(), n.HeardMS(), n.Epoch, link)
	for _, r := range sortedRanges(t) {
		if r.shard.Leader == i {
			b.WriteString(" " + slotRange(r.SlotRange))
		}
	}
	return b.String()
}

// shardRange is a range of slots with its shard.
type shardRange struct {
	facts.SlotRange
	shard *session.ClusterShard
}

// sortedRanges returns the ranges of all shards in ascending order, as Redis lists them.
func sortedRanges(t *session.Topology) (list []shardRange) {
	for i := range t.Shards {
		for _, r := range t.Shards[i].Slots {
			list = append(list, shardRange{r, &t.Shards[i]})
		}
	}
	slices.SortFunc(list, func(a, b shardRange) int { return a.From - b.From })
	return list
}

// slotRange writes slots as CLUSTER NODES does.
func slotRange(r facts.SlotRange) string {
	if r.From == r.To {
		return strconv.Itoa(r.From)
	}
	return strconv.Itoa(r.From) + "-" + strconv.Itoa(r.To)
}

func clusterSlots(c *command.Ctx, t *session.Topology) {
	ranges := 0
	withLeaders := mayReadReplicas(c.S)
	withFailed := !c.S.ReadOnly && forgetsUnlisted(c.S) && lacksMajority(t)
	at := c.W.Begin()
	for _, r := range sortedRanges(t) {
		nodes := serving(t, r.shard, withFailed, withLeaders)
		if len(nodes) == 0 {
			continue
		}
		ranges++
		c.W.Array(2 + len(nodes))
		c.W.Int(int64(r.From))
		c.W.Int(int64(r.To))
		for _, n := range nodes {
			writeSlotsNode(c, t, n)
		}
	}
	c.W.End(at, ranges)
}

// lacksMajority reports whether half of the nodes seem to have failed, and no shard has a majority.
// Then this one may be cut off, and clients need the others to get away from it.
func lacksMajority(t *session.Topology) bool {
	if slices.ContainsFunc(t.Shards, func(sh session.ClusterShard) bool { return !sh.Lost }) {
		return false
	}
	failed := 0
	for i := range t.Nodes {
		if t.Nodes[i].Health == facts.Failed {
			failed++
		}
	}
	return 2*failed >= len(t.Nodes)
}

// serving returns the nodes that clients of a shard may turn to, its leader first. Most clients give
// a node one role, so the leaders of other shards are left out without withLeaders.
func serving(t *session.Topology, sh *session.ClusterShard, withFailed, withLeaders bool) []int {
	var nodes []int
	if sh.Leader >= 0 {
		nodes = append(nodes, sh.Leader)
	}
	for _, r := range sh.Replicas {
		follows := r.Node != sh.Leader && (withLeaders || !t.Leads(r.Node))
		usable := !r.Loading && t.Nodes[r.Node].Health != facts.Failed
		if follows && (usable || withFailed) {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

func writeSlotsNode(c *command.Ctx, t *session.Topology, i int) {
	n := known(c, t, i)
	c.W.Array(4)
	kind := c.Node.Settings.EndpointType()
	if kind == settings.EndpointUnknown {
		c.W.Null()
	} else {
		c.W.BulkString(c.Node.Endpoint(&n))
	}
	c.W.Int(int64(n.ClientPort(c.S.TLS)))
	c.W.BulkString(n.ID)
	showIP := kind != settings.EndpointIP
	showName := kind != settings.EndpointHostname && n.Hostname != ""
	pairs := 0
	at := c.W.Begin()
	if showIP {
		pairs++
		writePair(c.W, "ip", n.IP)
	}
	if showName {
		pairs++
		writePair(c.W, "hostname", n.Hostname)
	}
	c.W.EndMap(at, pairs)
}

func writePair(w *resp.Writer, name, value string) {
	w.BulkString(name)
	w.BulkString(value)
}

// clusterShards lists a node without a majority as failed in its own reply, or clients would ask only
// it for the next map.
func clusterShards(c *command.Ctx, t *session.Topology) {
	cutOff := lacksMajority(t)
	c.W.Array(len(t.Shards))
	for i := range t.Shards {
		sh := &t.Shards[i]
		c.W.Map(2)
		c.W.BulkString("slots")
		c.W.Array(2 * len(sh.Slots))
		for _, r := range sh.Slots {
			c.W.Int(int64(r.From))
			c.W.Int(int64(r.To))
		}
		c.W.BulkString("nodes")
		c.W.Array(len(sh.Replicas))
		for _, r := range sh.Replicas {
			writeShardsNode(c, t, sh, r, cutOff)
		}
	}
}

func writeShardsNode(c *command.Ctx, t *session.Topology, sh *session.ClusterShard, r session.Replica, cutOff bool) {
	n := known(c, t, r.Node)
	w := c.W
	at := w.Begin()
	pairs := 6
	writePair(w, "id", n.ID)
	for _, port := range []struct {
		name   string
		number int
	}{{"port", n.Port}, {"tls-port", n.TLSPort}} {
		if port.number != 0 {
			pairs++
			w.BulkString(port.name)
			w.Int(int64(port.number))
		}
	}
	writePair(w, "ip", n.IP)
	writePair(w, "endpoint", c.Node.Endpoint(&n))
	if n.Hostname != "" {
		pairs++
		writePair(w, "hostname", n.Hostname)
	}
	role, health := "replica", "online"
	if r.Node == sh.Leader {
		role = "master"
	}
	switch {
	case n.Health == facts.Failed, cutOff && r.Node == t.Self:
		health = "fail"
	case r.Loading:
		health = "loading"
	}
	writePair(w, "role", role)
	w.BulkString("replication-offset")
	w.Int(r.Offset)
	writePair(w, "health", health)
	w.EndMap(at, pairs)
}

func clusterMyShard(c *command.Ctx) {
	t := topology(c)
	if shard := t.MainShard(t.Self); shard >= 0 {
		c.W.BulkString(t.Shards[shard].ID)
		return
	}
	c.W.BulkString(t.Nodes[t.Self].ID) // as Redis does of a master without slots: it is a shard of its own
}

func clusterLinks(c *command.Ctx) {
	t := topology(c)
	links := 0
	at := c.W.Begin()
	for i := range t.Nodes {
		for _, l := range t.Nodes[i].Links {
			links++
			direction := "from"
			if l.To {
				direction = "to"
			}
			c.W.Map(6)
			writePair(c.W, "direction", direction)
			writePair(c.W, "node", t.Nodes[i].ID)
			c.W.BulkString("create-time")
			c.W.Int(l.Since.UnixMilli())
			writePair(c.W, "events", "rw")
			c.W.BulkString("send-buffer-allocated")
			c.W.Int(l.Buffered)
			c.W.BulkString("send-buffer-used")
			c.W.Int(l.Queued)
		}
	}
	c.W.End(at, links)
}

func clusterReplicas(c *command.Ctx, t *session.Topology) {
	node, ok := findNode(c, t, c.Args[2])
	if !ok {
		return
	}
	if _, replica := t.IsReplica(node); replica {
		c.W.Error(resp.Error("ERR The specified node is not a master"))
		return
	}
	lines := 0
	at := c.W.Begin()
	for i := range t.Nodes {
		if master, replica := t.IsReplica(i); replica && master == node {
			lines++
			c.W.BulkString(nodeLine(c, t, i))
		}
	}
	c.W.End(at, lines)
}

// clusterFailureReports: whether a node failed is not put to the vote here, each leader judges its followers itself.
func clusterFailureReports(c *command.Ctx) {
	if _, ok := findNode(c, topology(c), c.Args[2]); ok {
		c.W.Int(0)
	}
}
