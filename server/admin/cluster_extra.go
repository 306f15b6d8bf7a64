package admin

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/internal/health"
	"github.com/streamd/streamd/server/session"
)

// ClusterStatus is what CLUSTER STATUS tells, as JSON. Fields are added to it, never renamed.
type ClusterStatus struct {
	State string `json:"state"` // ok or fail
	// Waiting says what a node that is in no cluster yet waits for; it knows of nothing but itself.
	Waiting string               `json:"waiting,omitempty"`
	Self    string               `json:"self"` // the node that tells
	Epoch   uint64               `json:"epoch"`
	Level   int                  `json:"level,omitempty"` // the cluster's feature level
	Nodes   []ClusterStatusNode  `json:"nodes"`
	Shards  []ClusterStatusShard `json:"shards"`
	// Replicas is how many replicas each shard should have.
	Replicas int `json:"replicas,omitempty"`
	// SlotRules reports whether the keys of a command must share a slot.
	SlotRules bool                `json:"slot_rules"`
	Split     *ClusterStatusSplit `json:"split,omitempty"`
	// StandalonePort is the standalone-port of Self, 0 if it has none.
	StandalonePort int `json:"standalone_port,omitempty"`
	// Standalone reports whether the request came through a standalone-port. The client may then be
	// unable to reach the addresses in Nodes.
	Standalone bool `json:"standalone,omitempty"`
	// Log is what Self measures of its log: what INFO cluster shows as cluster_log_….
	Log map[string]any `json:"log,omitempty"`
	// Survives and Findings are the results of the health checks. Up to release 0.4.0 both are nil.
	Survives *ClusterStatusSurvives `json:"survives,omitempty"`
	Findings []facts.Finding        `json:"findings,omitzero"`
}

// ClusterStatusSurvives says which further losses leave every Raft group its majority.
type ClusterStatusSurvives struct {
	Nodes int  `json:"nodes"` // so many nodes, whichever they are
	Zone  bool `json:"zone"`  // any one zone
}

// ClusterStatusNode is a member.
type ClusterStatusNode struct {
	ID       string `json:"id"`
	Name     string `json:"name,omitempty"`
	Zone     string `json:"zone,omitempty"`
	IP       string `json:"ip"` // with Port: for clients
	Hostname string `json:"hostname,omitempty"`
	Port     int    `json:"port"`
	PeerPort int    `json:"peer_port"`
	State    string `json:"state"`  // member, draining or leaving
	Health   string `json:"health"` // online, suspect or failed, as it is seen from Self
	SilentMS int64  `json:"silent_ms"`
	LogBytes int64  `json:"log_bytes"`
	Level    int    `json:"level,omitempty"` // the feature level of its program, none while it is not heard
	// Link is how Self reaches the node: what INFO cluster shows as cluster_peer<i>_…. None for Self.
	Link map[string]any `json:"link,omitempty"`
}

// ClusterStatusShard is a shard with its copies.
type ClusterStatusShard struct {
	ID       string                 `json:"id"`
	Number   int                    `json:"number"`           // of its Raft group
	Slots    string                 `json:"slots"`            // ranges, parted by blanks
	Leader   string                 `json:"leader,omitempty"` // none known
	Term     uint64                 `json:"term"`
	Replicas []ClusterStatusReplica `json:"replicas"`
	// Here is what Self counts and measures of its replica: what INFO cluster shows as cluster_shard<n>_…. None if it has none.
	Here *ClusterStatusHere `json:"here,omitempty"`
}

// ClusterStatusHere has the figures of a replica in the groups that begin their names in INFO cluster; those of State have none there.
type ClusterStatusHere struct {
	State    map[string]any   `json:"state"`
	Writes   map[string]any   `json:"writes"`
	Reads    map[string]any   `json:"reads"`
	Changes  map[string]any   `json:"changes"`
	Checks   map[string]any   `json:"checks"`
	Replicas []map[string]any `json:"replicas,omitempty"` // of a leader
}

// ClusterStatusReplica is a copy of a shard. Offset is the log entry that it has applied last.
type ClusterStatusReplica struct {
	Node   string `json:"node"`
	Offset int64  `json:"offset"`
	Votes  bool   `json:"votes"`
	// Fitness is the replica's grade, such as "fit" or "lagging". Up to release 0.5.0 it is empty.
	Fitness string `json:"fitness,omitempty"`
}

// stateMember is the state of a node that is not about to leave.
const stateMember = "member"

// clusterExtras are subcommands that Redis does not have.
func clusterExtras() []command.Spec {
	change := command.Admin | command.Stale | command.NoAsyncLoading
	rows := []command.Spec{
		{Name: "cluster|backup", Arity: -4, Flags: change, Args: "<BEGIN shard-id | READ backup-id offset count | END backup-id>", Audit: auditClusterBackup, Local: clusterBackup,
			Summary: "Gives out a snapshot of a shard in pieces.", Complexity: "O(N) for N bytes"},
		{Name: "cluster|drain", Arity: 3, Flags: change, Args: "node-id", Local: clusterDrain,
			Summary: "Moves leaderships, and replicas that others can have, away from a node."},
		{Name: "cluster|rebalance", Arity: 2, Flags: change, Local: clusterRebalance,
			Summary: "Replaces the replicas of dead nodes, and spreads leaders and replicas evenly."},
		{Name: "cluster|snapshot", Arity: -2, Flags: change, Args: "[shard-id]", Local: clusterSnapshot,
			Summary: "Writes a snapshot of this node's shards, or of one."},
		{Name: "cluster|transfer", Arity: -3, Flags: change, Args: "node-id [shard-id]", Local: clusterTransfer,
			Summary: "Makes a node the leader of the shards that it has a replica of, or of one."},
	}
	for i := range rows {
		rows[i].Local = unlessFixed(rows[i].Local)
	}
	rows = append(rows, command.Spec{Name: "cluster|status", Arity: 2, Flags: command.Stale, Tips: []string{"nondeterministic_output"},
		Local: clusterStatus, Summary: "Returns what this node knows of its cluster, as JSON.", Complexity: "O(N) for N replicas"})
	for i := range rows {
		rows[i].Since, rows[i].Local = "0.1.0", clustered(rows[i].Local)
	}
	return rows
}

func clusterDrain(c *command.Ctx) {
	t := topology(c)
	if node, ok := findNode(c, t, c.Args[2]); ok {
		id := t.Nodes[node].ID
		act(c, func(ctx context.Context, a session.ClusterActions) error { return a.Drain(ctx, id) })
	}
}

func clusterRebalance(c *command.Ctx) {
	act(c, func(ctx context.Context, a session.ClusterActions) error { return a.Rebalance(ctx) })
}

func clusterSnapshot(c *command.Ctx) {
	t := topology(c)
	wanted, ok := shardArg(c, t, 2)
	if !ok {
		return
	}
	eachShard(c, t, wanted, t.Self, session.ClusterActions.Snapshot)
}

func clusterTransfer(c *command.Ctx) {
	t := topology(c)
	node, ok := findNode(c, t, c.Args[2])
	if !ok {
		return
	}
	wanted, ok := shardArg(c, t, 3)
	if !ok {
		return
	}
	id := t.Nodes[node].ID
	if state := t.Nodes[node].State; state != "" && state != stateMember {
		c.W.Error(resp.Error("ERR Node " + id + " is " + state + ", and is to lead nothing"))
		return
	}
	eachShard(c, t, wanted, node, func(a session.ClusterActions, ctx context.Context, shard string) error {
		return a.Transfer(ctx, shard, id)
	})
}

// shardArg returns the place of the shard that the argument at a place names, -1 if there is none, or answers what is wrong.
func shardArg(c *command.Ctx, t *session.Topology, at int) (place int, ok bool) {
	switch {
	case len(c.Args) == at:
		return -1, true
	case len(c.Args) > at+1:
		c.W.Error(command.WrongArity(c.Spec.Name))
		return -1, false
	}
	id := lowerCase(c.Args[at])
	for i := range t.Shards {
		if t.Shards[i].ID == id {
			return i, true
		}
	}
	c.W.Error(resp.Error("ERR Unknown shard " + string(command.Shown(c.Args[at]))).Safe())
	return -1, false
}

// eachShard does something to one shard, or with -1 to all that a node has a replica of.
func eachShard(c *command.Ctx, t *session.Topology, wanted, node int, do func(session.ClusterActions, context.Context, string) error) {
	var shards []string
	for i := range t.Shards {
		for _, r := range t.Shards[i].Replicas {
			if r.Node == node && (wanted < 0 || wanted == i) {
				shards = append(shards, t.Shards[i].ID)
			}
		}
	}
	if len(shards) == 0 {
		c.W.Error(resp.Error("ERR Node " + t.Nodes[node].ID + " has no such replica"))
		return
	}
	act(c, func(ctx context.Context, a session.ClusterActions) error {
		for _, shard := range shards {
			if err := do(a, ctx, shard); err != nil {
				return err
			}
		}
		return nil
	})
}

func clusterStatus(c *command.Ctx) {
	t := topology(c)
	status := ClusterStatus{State: "ok", Waiting: t.Waiting, Self: t.Nodes[t.Self].ID, Epoch: t.Epoch, Level: t.Level, Replicas: t.Replicas}
	status.SlotRules, status.Split = len(t.Shards) > 0 && c.Node.SlotRules(t), splitStatus(t)
	status.StandalonePort = c.Node.Settings.StandalonePort()
	status.Standalone = c.S.Standalone
	if c.Node.ClusterDown(t) {
		status.State = "fail"
	}
	for i := range t.Nodes {
		n := known(c, t, i)
		node := ClusterStatusNode{
			ID: n.ID, Name: n.Name, IP: n.IP, Hostname: n.Hostname, Port: n.ClientPort(c.S.TLS), PeerPort: n.BusPort, State: n.State, LogBytes: n.LogBytes, Level: n.Level,
			Health: n.Health.String(), Zone: n.Zone,
		}
		if node.State == "" {
			node.State = stateMember
		}
		if n.HeardMS() > 0 && i != t.Self {
			node.SilentMS = max(c.Node.Host.NowMS()-n.HeardMS(), 0)
		}
		if i != t.Self {
			node.Link = fieldsOf(peerFigures(c.Node.Host.NowMS(), &t.Nodes[i]))
		}
		status.Nodes = append(status.Nodes, node)
	}
	for i := range t.Shards {
		sh := shardStatus(t, &t.Shards[i])
		sh.Number = i + 1
		if t.Holds(i) {
			sh.Here = statusHere(c.Node, i, sh.ID)
		}
		status.Shards = append(status.Shards, sh)
	}
	if c.Node.Figures != nil {
		status.Log = fieldsOf(c.Node.Figures.Log())
	}
	nodes, zone := health.Survives(t)
	status.Survives = &ClusterStatusSurvives{nodes, zone}
	status.Findings = append([]facts.Finding{}, health.Findings(c.Node)...)
	text, err := json.Marshal(status)
	if err != nil {
		c.W.Error(resp.Error("ERR " + err.Error()).Safe())
		return
	}
	c.W.Bulk(text)
}

func shardStatus(t *session.Topology, sh *session.ClusterShard) ClusterStatusShard {
	status := ClusterStatusShard{ID: sh.ID, Term: sh.Term}
	var slots []string
	for _, r := range sh.Slots {
		slots = append(slots, slotRange(r))
	}
	status.Slots = strings.Join(slots, " ")
	if sh.Leader >= 0 {
		status.Leader = t.Nodes[sh.Leader].ID
	}
	for _, r := range sh.Replicas {
		status.Replicas = append(status.Replicas, ClusterStatusReplica{
			Node: t.Nodes[r.Node].ID, Offset: r.Offset, Votes: !r.Loading, Fitness: r.Fitness.Grade.String(),
		})
	}
	return status
}

// statusHere tells what this node counts and measures of its replica of a shard, nil if it cannot tell.
func statusHere(n *session.Node, shard int, id string) *ClusterStatusHere {
	if n.Figures == nil {
		return nil
	}
	f := n.Figures.Shard(id)
	if f == nil {
		return nil
	}
	here := &ClusterStatusHere{
		State: fieldsOf(f.State), Writes: fieldsOf(f.Writes), Reads: fieldsOf(f.Reads), Changes: fieldsOf(f.Changes),
		Checks: fieldsOf(checkFigures(n, shard)),
	}
	for _, r := range f.Replicas {
		here.Replicas = append(here.Replicas, fieldsOf(r))
	}
	return here
}

func fieldsOf(list session.Figures) map[string]any {
	fields := make(map[string]any, len(list))
	for _, f := range list {
		fields[f.Name] = f.Value
	}
	return fields
}
