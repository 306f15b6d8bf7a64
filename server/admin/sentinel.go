package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/session"
)

const (
	errNoSuchMaster  resp.Error = "ERR No such master with that name"
	errNoGoodReplica resp.Error = "NOGOODSLAVE No suitable replica to promote"
	errHandingOver   resp.Error = "INPROG Failover already in progress"
	errOpenFailover  resp.Error = "NOPERM the data has a password and this port has none: " +
		"set sentinel-requirepass, or send SENTINEL FAILOVER over loopback"
	errNotMonitoring resp.Error = "ERR this port reports the leader that the nodes elect, and monitors nothing: " +
		"use `streamd cluster` to change the members"
	errOnlyHello resp.Error = "ERR Only HELLO messages are accepted by Sentinel instances."
	errDataPort  resp.Error = "ERR sentinel-port has no users and does not control the server: send this command to the data port"

	errSentinelShards resp.Error = "ERR sentinel-port needs cluster-forward yes on all nodes of a cluster with several shards"
)

// Limits of a subscriber of the Sentinel port, who may have given no password.
const (
	maxEventSubscriptions = 128
	maxEventNameBytes     = 256
)

// NewSentinelTable returns the commands of the Sentinel port. The flag ReadOnly marks the commands
// whose answer depends on which node is the master.
func NewSentinelTable() *command.Table {
	rows := sentinelRows()
	for _, row := range slices.Concat(serverRows(), connectionRows(), aclRows()) {
		switch row.Name {
		case "info":
			row.Flags |= command.ReadOnly
			row.Local = sentinelInfo
		case "role":
			row.Local = sentinelRole
		case "subscribe", "psubscribe":
			row.Local = fewSubscriptions(row.Local)
		case "auth", "hello", "ping", "quit", "unsubscribe", "punsubscribe", "client", "client|getname",
			"client|help", "client|id", "client|info", "client|setinfo", "client|setname", "client|caching",
			"client|getredir", "client|kill", "client|list", "client|no-evict", "client|reply", "client|tracking",
			"client|trackinginfo", "client|unblock", "acl", "acl|genpass", "acl|help", "acl|whoami":
		case "acl|users":
			row.Local = func(c *command.Ctx) { writeNames(c.W, []string{session.DefaultUser}) }
		case "publish":
			row.Local = func(c *command.Ctx) { c.W.Error(errOnlyHello) }
		case "shutdown", "client|pause", "client|unpause", "acl|cat", "acl|deluser", "acl|dryrun", "acl|getuser",
			"acl|list", "acl|load", "acl|log", "acl|save", "acl|setuser":
			row.Local = func(c *command.Ctx) { c.W.Error(errDataPort) }
		default:
			continue
		}
		rows = append(rows, row)
	}
	return command.NewTableWithoutData(rows)
}

func sentinelRows() []command.Spec {
	about := func(name, summary string, answer func(*sentinelView, *command.Ctx)) command.Spec {
		return command.Spec{
			Name:    "sentinel|" + name,
			Arity:   3,
			Flags:   command.ReadOnly,
			Args:    "master-name",
			Summary: summary,
			Local:   ofMaster(answer),
		}
	}
	rows := []command.Spec{
		command.ContainerRow("sentinel", "", "Tells where the master and its replicas are."),
		about("ckquorum", "Checks that enough nodes are up to elect a master.", (*sentinelView).checkQuorum),
		about("failover", "Hands the leadership over to a replica.", (*sentinelView).failover),
		{
			Name:    "sentinel|get-master-addr-by-name",
			Arity:   3,
			Flags:   command.ReadOnly,
			Args:    "master-name",
			Summary: "Tells the host and port of the master.",
			Local:   masterAddress,
		},
		about("master", "Describes the master.", (*sentinelView).writeMaster),
		{
			Name:    "sentinel|masters",
			Arity:   2,
			Flags:   command.ReadOnly,
			Summary: "Describes the master, in a list of one.",
			Local:   sentinelMasters,
		},
		{Name: "sentinel|myid", Arity: 2, Summary: "Tells the id of this node.", Local: sentinelID},
		{
			Name:    "sentinel|pending-scripts",
			Arity:   2,
			Summary: "Answers an empty list: the port runs no scripts.",
			Local:   func(c *command.Ctx) { c.W.Array(0) },
		},
		about("replicas", "Describes the replicas.", (*sentinelView).writeReplicas),
		about("sentinels", "Describes the Sentinel ports of the other nodes.", (*sentinelView).writeSentinels),
		about("slaves", "Does what SENTINEL REPLICAS does.", (*sentinelView).writeReplicas),
		command.HelpRow("sentinel", "", "", 0),
	}
	for _, name := range []string{
		"config", "debug", "flushconfig", "info-cache", "is-master-down-by-addr", "monitor", "remove", "reset", "set", "simulate-failure",
	} {
		rows = append(rows, command.Spec{
			Name:    "sentinel|" + name,
			Arity:   -2,
			Summary: "Refuses: the cluster knows its members.",
			Local:   func(c *command.Ctx) { c.W.Error(errNotMonitoring) },
		})
	}
	for i := range rows {
		rows[i].Group, rows[i].Since, rows[i].Complexity = "sentinel", "2.8.4", "O(N) for N nodes"
	}
	return rows
}

// ofMaster returns a command whose argument must be the name of the master.
func ofMaster(answer func(*sentinelView, *command.Ctx)) func(*command.Ctx) {
	return func(c *command.Ctx) {
		switch v := viewSentinel(c); {
		case string(c.Args[2]) != v.name:
			c.W.Error(errNoSuchMaster)
		case v.lacksForward:
			c.W.Error(errSentinelShards)
		default:
			answer(v, c)
		}
	}
}

// masterAddress answers null if no master is known, so that the client asks the next Sentinel.
func masterAddress(c *command.Ctx) {
	v := viewSentinel(c)
	c.S.AskedMaster = true
	address := []string{v.host(&v.master), v.port(&v.master)}
	switch decline, late := v.steerGoRedis(); {
	case v.lacksForward:
		c.W.Error(errSentinelShards)
	case string(c.Args[2]) != v.name || v.down || decline:
		c.W.NullArray()
	case late:
		c.DelayMS, c.Delayed = headStartMS, func(w *resp.Writer) { writeNames(w, address) }
	default:
		writeNames(c.W, address)
	}
}

func sentinelMasters(c *command.Ctx) {
	v := viewSentinel(c)
	if v.lacksForward {
		c.W.Error(errSentinelShards)
		return
	}
	c.W.Array(1)
	v.writeMaster(c)
}

func sentinelID(c *command.Ctx) {
	t := topology(c)
	c.W.BulkString(t.Nodes[t.Self].ID)
}

func sentinelRole(c *command.Ctx) {
	c.W.Array(2)
	c.W.BulkString("sentinel")
	writeNames(c.W, []string{c.Node.Settings.SentinelMasterName()})
}

func sentinelInfo(c *command.Ctx) {
	writeInfo(c, []infoSection{
		{"Server", true, infoServer},
		{"Clients", true, infoClients},
		{"Stats", true, infoStats},
		{"CPU", true, infoCPU},
		{"Sentinel", true, viewSentinel(c).info},
	})
}

func fewSubscriptions(subscribe func(*command.Ctx)) func(*command.Ctx) {
	return func(c *command.Ctx) {
		names := c.Args[1:]
		if c.S.Subs.Count()+len(names) > maxEventSubscriptions ||
			slices.ContainsFunc(names, func(name []byte) bool { return len(name) > maxEventNameBytes }) {
			c.W.Error(resp.Error(fmt.Sprintf("ERR a connection to sentinel-port can have %d subscriptions of %d bytes each",
				maxEventSubscriptions, maxEventNameBytes)))
			return
		}
		subscribe(c)
	}
}

func (v *sentinelView) checkQuorum(c *command.Ctx) {
	usable, quorum := v.voters()
	if usable < quorum {
		c.W.Error(resp.Error(fmt.Sprintf("NOQUORUM %d usable Sentinels. An election needs %d nodes", usable, quorum)))
		return
	}
	c.W.Simple(fmt.Sprintf("OK %d usable Sentinels. Quorum and failover authorization can be reached", usable))
}

// failover hands the leadership over, and answers when the successor leads.
func (v *sentinelView) failover(c *command.Ctx) {
	n, next := c.Node, v.successor()
	switch {
	case !c.S.Local && n.NeedsPassword() && n.Settings.SentinelPassword() == "":
		c.W.Error(errOpenFailover)
	case next == nil:
		c.W.Error(errNoGoodReplica)
	default:
		n.Logger.Info("SENTINEL FAILOVER asks for a handover", "addr", c.S.Conn.RemoteAddr(), "to", v.address(next))
		act(c, func(ctx context.Context, a session.ClusterActions) error {
			if n.Sentinel.HandingOver.Swap(true) {
				return errHandingOver
			}
			defer n.Sentinel.HandingOver.Store(false)
			return a.Transfer(ctx, v.shard.ID, next.ID)
		})
	}
}

// successor returns the replica with the longest log among those that can lead, nil if none can.
func (v *sentinelView) successor() (best *session.ClusterNode) {
	if v.down {
		return nil
	}
	bestOffset := int64(-1)
	for _, r := range v.replicas() {
		n := &v.t.Nodes[r.Node]
		fit := !r.Loading && !r.Fitness.Grade.Impaired()
		if fit && n.Health == facts.Online && (n.State == "" || n.State == "member") && r.Offset > bestOffset {
			best, bestOffset = n, r.Offset
		}
	}
	return best
}
