package admin

import (
	"cmp"
	"net"
	"strings"

	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// clusterRows are CLUSTER and related commands. Without a cluster they answer that there is none.
// With cluster-compat this node acts as a cluster of one node that owns every slot.
func clusterRows() []command.Spec {
	shown := []string{"nondeterministic_output"}
	rows := []command.Spec{
		command.ContainerRow("cluster", "3.0.0", "Shows the cluster, and changes who is in it and who leads."),
		{Name: "cluster|countkeysinslot", Arity: 3, Flags: command.Stale, Since: "3.0.0", Args: "slot",
			Summary: "Counts the keys of a slot in database 0.", Local: clustered(clusterCountKeys)},
		{Name: "cluster|getkeysinslot", Arity: 4, Flags: command.Stale, Since: "3.0.0", Tips: shown, Args: "slot count",
			Summary: "Lists keys of a slot in database 0.", Complexity: "O(N) for N keys",
			Local: clustered(clusterGetKeys)},
		{Name: "cluster|info", Arity: 2, Flags: command.Loading | command.Stale, Since: "3.0.0", Tips: shown, Summary: "Shows the state of the cluster, as this node sees it.",
			Local: clustered(clusterInfo)},
		{Name: "cluster|keyslot", Arity: 3, Flags: command.Loading | command.Stale, Since: "3.0.0", Args: "key", Summary: "Computes to which slot a key belongs.",
			Complexity: "O(N) for N bytes",
			Local:      clustered(func(c *command.Ctx) { c.W.Int(int64(machine.Slot(c.Args[2]))) })},
		{Name: "cluster|links", Arity: 2, Flags: command.Loading | command.Stale, Since: "7.0.0", Tips: shown,
			Summary: "Lists the connections between this node and the others.", Local: clustered(clusterLinks)},
		{Name: "cluster|myid", Arity: 2, Flags: command.Loading | command.Stale, Since: "3.0.0", Summary: "Tells the ID of this node.",
			Local: clustered(func(c *command.Ctx) { t := topology(c); c.W.BulkString(t.Nodes[t.Self].ID) })},
		{Name: "cluster|myshardid", Arity: 2, Flags: command.Loading | command.Stale, Since: "7.2.0", Tips: shown, Summary: "Tells the ID of the shard that this node leads or follows.",
			Local: clustered(clusterMyShard)},
		{Name: "cluster|nodes", Arity: 2, Flags: command.Loading | command.Stale, Since: "3.0.0", Tips: shown, Summary: "Lists the nodes with their slots, one a line.",
			Local: unlessHidden(clustered(withLeaders(clusterNodes)))},
		{Name: "cluster|replicas", Arity: 3, Flags: command.Admin | command.Loading | command.Stale, Since: "5.0.0", Tips: shown, Args: "node-id",
			Summary: "Lists the nodes that follow a node, one a line.", Local: clustered(withLeaders(clusterReplicas))},
		{Name: "cluster|slaves", Arity: 3, Flags: command.Admin | command.Loading | command.Stale, Since: "3.0.0", Tips: shown, Args: "node-id",
			Summary: "Does what CLUSTER REPLICAS does.", Local: clustered(withLeaders(clusterReplicas))},
		{Name: "cluster|shards", Arity: 2, Flags: command.Loading | command.Stale, Since: "7.0.0", Tips: shown,
			Summary: "Lists the shards with their slots and nodes.", Local: clustered(withLeaders(clusterShards))},
		{Name: "cluster|slots", Arity: 2, Flags: command.Loading | command.Stale, Since: "3.0.0", Tips: shown,
			Summary: "Lists ranges of slots, each with its leader and its replicas.", Local: clustered(withLeaders(clusterSlots))},
		command.HelpRow("cluster", "cluster", "5.0.0", 0),
		{Name: "readonly", Arity: 1, Flags: command.Loading | command.Stale | command.Fast, Cats: command.CatConnection, Since: "3.0.0",
			Summary: "Lets this connection read from replicas, which can be behind.", Traits: command.OwnConnection, Local: clustered(readOnly(true))},
		{Name: "readwrite", Arity: 1, Flags: command.Loading | command.Stale | command.Fast, Cats: command.CatConnection, Since: "3.0.0",
			Summary: "Ends what READONLY began.", Traits: command.OwnConnection, Local: clustered(readOnly(false))},
		{Name: "asking", Arity: 1, Flags: command.Fast, Cats: command.CatConnection, Since: "3.0.0",
			Summary: "Answers OK and does nothing: no node answers ASK.", Traits: command.OwnConnection, Local: clustered(func(c *command.Ctx) { c.W.OK() })},
	}
	rows[len(rows)-4].Local = clustered(command.Help) // the same error without a cluster
	rows = append(rows, clusterChanges()...)
	rows = append(rows, clusterExtras()...)
	rows = append(rows, strayRows()...)
	rows = append(rows, splitRows()...)
	for i := range rows {
		rows[i].Group = "cluster"
		if rows[i].Complexity == "" {
			rows[i].Complexity = "O(1)"
		}
	}
	return rows
}

func clustered(answer func(c *command.Ctx)) func(c *command.Ctx) {
	return func(c *command.Ctx) {
		// No client probes with our own subcommands, so our tools may use them at standalone-port.
		own := strings.HasPrefix(c.Spec.Since, "0.")
		if !c.Node.ClusterMode() || c.S.Standalone && !own {
			c.W.Error(resp.ErrNoCluster)
			return
		}
		c.S.KnowsCluster()
		answer(c)
	}
}

const errKnowsNoLeader resp.Error = "LOADING this node knows no leader yet: it is starting, or lacks a majority"

// withLeaders gives a command that lists slots a topology in which each of them has a node.
func withLeaders(answer func(*command.Ctx, *session.Topology)) func(c *command.Ctx) {
	return func(c *command.Ctx) {
		t := topology(c)
		if t.Starting {
			c.W.Error(errKnowsNoLeader)
			return
		}
		answer(c, cmp.Or(t.ForClients, t))
	}
}

// unlessHidden refuses a command with which clients of Sentinel probe for a cluster.
func unlessHidden(answer func(c *command.Ctx)) func(c *command.Ctx) {
	return func(c *command.Ctx) {
		if c.Node.HidesCluster(c.S) {
			c.W.Error(resp.ErrNoCluster)
			return
		}
		answer(c)
	}
}

func readOnly(on bool) func(c *command.Ctx) {
	return func(c *command.Ctx) {
		c.S.ReadOnly = on
		c.W.OK()
	}
}

// topology returns the cluster as this node knows it. With cluster-compat it has this node alone.
func topology(c *command.Ctx) *session.Topology {
	if t := c.Node.Topology.Load(); t != nil {
		return t
	}
	st := c.Node.Settings
	return session.Lone(session.ClusterNode{
		ID: c.Node.RunID, IP: st.AnnounceIP(), Hostname: st.AnnounceHostname(), Port: st.AnnouncePort(), TLSPort: st.AnnounceTLSPort(), BusPort: st.AnnounceBusPort(), Epoch: 1,
	})
}

// known returns node i as this client should see it. If i is this node and its own IP is unknown,
// known fills in the address that the client has connected to.
func known(c *command.Ctx, t *session.Topology, i int) session.ClusterNode {
	n := t.Nodes[i]
	if n.IP == "" && i == t.Self && !c.S.Unix {
		if host, _, err := net.SplitHostPort(c.S.Conn.LocalAddr()); err == nil {
			n.IP = host
		}
	}
	return n
}

// findNode returns the index of the node that an argument names. If there is none, it answers with
// an error.
func findNode(c *command.Ctx, t *session.Topology, id []byte) (place int, ok bool) {
	if place = t.Find(lowerCase(id)); place < 0 {
		c.W.Error(unknownNode(id))
	}
	return place, place >= 0
}

func unknownNode(id []byte) resp.Error {
	return resp.Error("ERR Unknown node " + string(command.Shown(id))).Safe()
}

// maxIDBytes is longer than the id of any node.
const maxIDBytes = 64

// lowerCase returns an id in lower case, as ids are written, or "" if the text is too long to be an
// id.
func lowerCase(id []byte) string {
	if len(id) > maxIDBytes {
		return ""
	}
	return strings.ToLower(string(id))
}

func clusterCountKeys(c *command.Ctx) {
	slot, ok := resp.ParseInt(c.Args[2])
	switch {
	case !ok:
		c.W.Error(resp.ErrNotInteger)
	case slot < 0 || slot >= machine.Slots:
		c.W.Error(resp.Error("ERR Invalid slot"))
	default:
		c.W.Int(c.Node.MachineAt(int(slot)).CountKeysInSlot(int(slot)))
	}
}

func clusterGetKeys(c *command.Ctx) {
	slot, ok1 := resp.ParseInt(c.Args[2])
	count, ok2 := resp.ParseInt(c.Args[3])
	switch {
	case !ok1 || !ok2:
		c.W.Error(resp.ErrNotInteger)
		return
	case slot < 0 || slot >= machine.Slots || count < 0:
		c.W.Error(resp.Error("ERR Invalid slot or number of keys"))
		return
	}
	n := 0
	at := c.W.Begin()
	m := c.Node.MachineAt(int(slot))
	m.KeysInSlot(int(slot), int(min(count, m.Len(0))), func(key []byte) {
		n++
		c.W.Bulk(key)
	})
	c.W.End(at, n)
}
