package admin

import (
	"context"
	"net"
	"strconv"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/command"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

const (
	errFixedCluster resp.Error = "ERR This instance is a cluster of one node, which cannot be changed"
	errFixedSlots   resp.Error = "ERR Slots are assigned by the cluster itself and stay with their shards"
	errFixedRoles   resp.Error = "ERR Which node holds which shard is decided by the cluster itself"
	errTakeover     resp.Error = "ERR TAKEOVER is not supported, because only a majority can make a leader"
	errNoReset      resp.Error = "ERR A node cannot leave by itself; send CLUSTER FORGET to another node"
	errNotReplica   resp.Error = "ERR You should send CLUSTER FAILOVER to a replica"
	errNoMaster     resp.Error = "ERR I'm a replica but my master is unknown to me"
	errMasterFailed resp.Error = "ERR Master is down or failed, please use CLUSTER FAILOVER FORCE"
	errNotJoined    resp.Error = "ERR This node is not in a cluster yet; CLUSTER MEET at one that is can invite it"
	errBadSlot      resp.Error = "ERR Invalid or out of range slot"
)

// clusterChanges are the subcommands that change a cluster. What the cluster decides itself is refused, after the checks that
// Redis would make.
func clusterChanges() []command.Spec {
	change := command.Admin | command.Stale | command.NoAsyncLoading
	rows := []command.Spec{
		{Name: "cluster|addslots", Arity: -3, Flags: change, Since: "3.0.0", Args: "slot [slot ...]", Local: assignSlots(true),
			Summary: "Refuses: only CLUSTER SPLIT moves slots.", Complexity: "O(N) for N slots"},
		{Name: "cluster|addslotsrange", Arity: -4, Flags: change, Since: "7.0.0", Args: "start-slot end-slot [start-slot end-slot ...]", Local: assignRanges(true),
			Summary: "Refuses: only CLUSTER SPLIT moves slots.", Complexity: "O(N) for N slots"},
		{Name: "cluster|bumpepoch", Arity: 2, Flags: change, Tips: []string{"nondeterministic_output"}, Since: "3.0.0", Summary: "Answers STILL and the epoch, which the cluster alone raises.",
			Local: func(c *command.Ctx) { c.W.Simple("STILL " + strconv.FormatUint(topology(c).Epoch, 10)) }},
		{Name: "cluster|count-failure-reports", Arity: 3, Flags: command.Admin | command.Loading | command.Stale, Tips: []string{"nondeterministic_output"}, Since: "3.0.0", Args: "node-id", Local: clusterFailureReports,
			Summary: "Answers 0: nodes do not report each other.", Complexity: "O(1)"},
		{Name: "cluster|delslots", Arity: -3, Flags: change, Since: "3.0.0", Args: "slot [slot ...]", Local: assignSlots(false),
			Summary: "Refuses: only CLUSTER SPLIT moves slots.", Complexity: "O(N) for N slots"},
		{Name: "cluster|delslotsrange", Arity: -4, Flags: change, Since: "7.0.0", Args: "start-slot end-slot [start-slot end-slot ...]", Local: assignRanges(false),
			Summary: "Refuses: only CLUSTER SPLIT moves slots.", Complexity: "O(N) for N slots"},
		{Name: "cluster|failover", Arity: -2, Flags: change, Since: "3.0.0", Args: "[FORCE | TAKEOVER]", Local: clusterFailover,
			Summary: "Makes this replica the leader in place of the node that it follows."},
		{Name: "cluster|flushslots", Arity: 2, Flags: change, Since: "3.0.0", Summary: "Refuses: only CLUSTER SPLIT moves slots.", Local: flushSlots},
		{Name: "cluster|forget", Arity: 3, Flags: change, Since: "3.0.0", Args: "node-id", Summary: "Removes a node, after it has handed over its leaderships.",
			Audit: auditMembers, Local: clusterForget},
		{Name: "cluster|meet", Arity: -4, Flags: change, Since: "3.0.0", Args: "ip port [cluster-bus-port]", Local: clusterMeet,
			Summary: "Asks another node to join the cluster.", Audit: auditMembers},
		{Name: "cluster|replicate", Arity: 3, Flags: change, Since: "3.0.0", Args: "node-id", Local: clusterReplicate,
			Summary: "Refuses: the cluster decides which node has which shard."},
		{Name: "cluster|reset", Arity: -2, Flags: command.Admin | command.NoScript | command.Stale, Since: "3.0.0", Args: "[HARD | SOFT]", Local: clusterReset,
			Summary: "Refuses: CLUSTER FORGET, sent to another node, removes this one.", Complexity: "O(1)"},
		{Name: "cluster|saveconfig", Arity: 2, Flags: change, Since: "3.0.0", Summary: "Answers OK: the configuration is on disk whenever it changes.",
			Local: func(c *command.Ctx) { c.W.OK() }}, // it is on disk whenever it changes
		{Name: "cluster|set-config-epoch", Arity: 3, Flags: change, Since: "3.0.0", Args: "config-epoch", Local: setConfigEpoch,
			Summary: "Refuses: the cluster counts its epochs itself."},
		{Name: "cluster|setslot", Arity: -4, Flags: change, Since: "3.0.0", Local: setSlot,
			Args: "slot <IMPORTING node-id | MIGRATING node-id | NODE node-id | STABLE>", Summary: "Refuses: only CLUSTER SPLIT moves slots, so STABLE alone is answered OK."},
	}
	for i := range rows {
		rows[i].Local = clustered(unlessFixed(rows[i].Local))
	}
	return rows
}

// unlessFixed refuses a change where cluster-compat makes up the cluster: there is nobody to change it.
func unlessFixed(change func(c *command.Ctx)) func(c *command.Ctx) {
	return func(c *command.Ctx) {
		if c.Node.Topology.Load() == nil {
			c.W.Error(errFixedCluster)
			return
		}
		change(c)
	}
}

// act leaves a change to the cluster: OK, or its error, is answered when it is done.
func act(c *command.Ctx, change func(ctx context.Context, a session.ClusterActions) error) {
	a := c.Node.Actions
	if a == nil {
		c.W.Error(errNotJoined)
		return
	}
	c.Later = func(ctx context.Context) func(*resp.Writer) {
		err := change(ctx, a)
		return func(w *resp.Writer) {
			if err == nil {
				w.OK()
				return
			}
			w.Error(session.ActionError(err))
		}
	}
}

// clusterFailover makes this node the leader of all that the node it follows leads and it has a replica of.
func clusterFailover(c *command.Ctx) {
	force, takeover := false, false
	if len(c.Args) > 2 {
		force, takeover = resp.Is(c.Args[2], "FORCE"), resp.Is(c.Args[2], "TAKEOVER")
	}
	t := topology(c)
	master, replica := t.IsReplica(t.Self)
	switch {
	case len(c.Args) > 3 || len(c.Args) == 3 && !force && !takeover:
		c.W.Error(resp.ErrSyntax)
		return
	case !replica:
		c.W.Error(errNotReplica)
		return
	case takeover:
		c.W.Error(errTakeover)
		return
	case master < 0:
		c.W.Error(errNoMaster)
		return
	case !force && (t.Nodes[master].Health == facts.Failed || !t.Nodes[master].Connected):
		c.W.Error(errMasterFailed)
		return
	}
	var shards []string
	for i := range t.Shards {
		if t.Shards[i].Leader == master && t.Holds(i) {
			shards = append(shards, t.Shards[i].ID)
		}
	}
	self := t.Nodes[t.Self].ID
	act(c, func(ctx context.Context, a session.ClusterActions) error {
		for _, shard := range shards {
			if err := a.Transfer(ctx, shard, self); err != nil {
				return err
			}
		}
		return nil
	})
}

// clusterMeet asks the node at an address to join.
func clusterMeet(c *command.Ctx) {
	if len(c.Args) > 5 {
		c.W.Error(command.BadSubcommand(c.Args))
		return
	}
	port, ok := resp.ParseInt(c.Args[3])
	if !ok {
		c.W.Error(badPort("base", c.Args[3]))
		return
	}
	bus := port + defaultBusOffset
	if len(c.Args) == 5 {
		if bus, ok = resp.ParseInt(c.Args[4]); !ok {
			c.W.Error(badPort("bus", c.Args[4]))
			return
		}
	}
	host := string(command.Shown(c.Args[2]))
	if net.ParseIP(host) == nil || port < 1 || port > 65535 || bus < 1 || bus > 65535 {
		c.W.Error(resp.Error("ERR Invalid node address specified: " + host + ":" + string(command.Shown(c.Args[3]))).Safe())
		return
	}
	act(c, func(ctx context.Context, a session.ClusterActions) error {
		return a.Add(ctx, host, int(port), int(bus))
	})
}

// defaultBusOffset is how far from its clients' port a node's port for other nodes is, unless one is told.
const defaultBusOffset = 10000

func badPort(which string, word []byte) resp.Error {
	return resp.Error("ERR Invalid " + which + " port specified: " + string(command.Shown(word))).Safe()
}

// clusterForget takes a node out of the cluster. A replica may forget its master, other than in Redis: leadership moves first.
func clusterForget(c *command.Ctx) {
	t := topology(c)
	node, ok := findNode(c, t, c.Args[2])
	if !ok {
		return
	}
	if node == t.Self {
		c.W.Error(resp.Error("ERR I tried hard but I can't forget myself..."))
		return
	}
	id := t.Nodes[node].ID
	act(c, func(ctx context.Context, a session.ClusterActions) error { return a.Remove(ctx, id) })
}

func clusterReplicate(c *command.Ctx) {
	t := topology(c)
	node, ok := findNode(c, t, c.Args[2])
	if !ok {
		return
	}
	master, replica := t.IsReplica(t.Self)
	_, theirs := t.IsReplica(node)
	switch {
	case node == t.Self:
		c.W.Error(resp.Error("ERR Can't replicate myself"))
	case theirs:
		c.W.Error(resp.Error("ERR I can only replicate a master, not a replica."))
	case replica && master == node:
		c.W.OK()
	default:
		c.W.Error(errFixedRoles)
	}
}

func clusterReset(c *command.Ctx) {
	t := topology(c)
	switch {
	case len(c.Args) > 3 || len(c.Args) == 3 && !resp.Is(c.Args[2], "HARD") && !resp.Is(c.Args[2], "SOFT"):
		c.W.Error(resp.ErrSyntax)
	case t.Leads(t.Self) && keyCount(c.Node.Host.Shown(c.S)) > 0:
		c.W.Error(resp.Error("ERR CLUSTER RESET can't be called with master nodes containing keys"))
	default:
		c.W.Error(errNoReset)
	}
}

func flushSlots(c *command.Ctx) {
	if keyCount(c.Node.Host.Shown(c.S)) > 0 {
		c.W.Error(resp.Error("ERR DB must be empty to perform CLUSTER FLUSHSLOTS."))
		return
	}
	c.W.Error(errFixedSlots)
}

// slotArg reads a slot.
func slotArg(word []byte) (int, error) {
	n, ok := resp.ParseInt(word)
	if !ok || n < 0 || n >= machine.Slots {
		return 0, errBadSlot
	}
	return int(n), nil
}

// assignSlots is ADDSLOTS, or DELSLOTS.
func assignSlots(add bool) func(c *command.Ctx) {
	return func(c *command.Ctx) {
		slots := make([]int, 0, len(c.Args)-2)
		for _, word := range c.Args[2:] {
			slot, err := slotArg(word)
			if err != nil {
				c.W.Error(err)
				return
			}
			slots = append(slots, slot)
		}
		c.W.Error(slotsRefused(topology(c), slots, add))
	}
}

// assignRanges is ADDSLOTSRANGE, or DELSLOTSRANGE.
func assignRanges(add bool) func(c *command.Ctx) {
	return func(c *command.Ctx) {
		words := c.Args[2:]
		if len(words)%2 != 0 {
			c.W.Error(command.WrongArity(c.Spec.Name))
			return
		}
		var slots []int
		for ; len(words) > 0; words = words[2:] {
			from, err := slotArg(words[0])
			if err != nil {
				c.W.Error(err)
				return
			}
			to, err := slotArg(words[1])
			if err == nil && from > to {
				err = resp.Error("ERR start slot number " + strconv.Itoa(from) + " is greater than end slot number " + strconv.Itoa(to))
			}
			if err != nil {
				c.W.Error(err)
				return
			}
			for slot := from; slot <= to && len(slots) <= machine.Slots; slot++ { // one more than there are is a repetition
				slots = append(slots, slot)
			}
		}
		c.W.Error(slotsRefused(topology(c), slots, add))
	}
}

// slotsRefused is why slots cannot be given to this node, or taken from it.
func slotsRefused(t *session.Topology, slots []int, add bool) error {
	seen := make(map[int]bool, len(slots))
	for _, slot := range slots {
		name := "ERR Slot " + strconv.Itoa(slot)
		switch busy := t.ShardOf(slot) >= 0; {
		case add && busy:
			return resp.Error(name + " is already busy")
		case !add && !busy:
			return resp.Error(name + " is already unassigned")
		case seen[slot]:
			return resp.Error(name + " specified multiple times")
		}
		seen[slot] = true
	}
	return errFixedSlots
}

func setConfigEpoch(c *command.Ctx) {
	t := topology(c)
	n, ok := resp.ParseInt(c.Args[2])
	switch {
	case !ok || n < 0:
		c.W.Error(resp.Error("ERR Invalid config epoch specified: " + string(command.Shown(c.Args[2]))).Safe())
	case len(t.Nodes) > 1:
		c.W.Error(resp.Error("ERR The user can assign a config epoch only when the node does not know any other node."))
	default:
		c.W.Error(resp.Error("ERR Node config epoch is already non-zero"))
	}
}

// setSlot makes Redis's checks. No slot ever moves here, so STABLE is what every slot is.
func setSlot(c *command.Ctx) {
	t := topology(c)
	if _, replica := t.IsReplica(t.Self); replica {
		c.W.Error(resp.Error("ERR Please use SETSLOT only with masters."))
		return
	}
	slot, err := slotArg(c.Args[2])
	if err != nil {
		c.W.Error(err)
		return
	}
	shard := t.ShardOf(slot)
	mine := shard >= 0 && t.Shards[shard].Leader == t.Self
	action, withNode := c.Args[3], len(c.Args) == 5
	place := -1
	if withNode {
		place = t.Find(lowerCase(c.Args[4]))
	}
	number := strconv.Itoa(slot)
	switch {
	case resp.Is(action, "STABLE") && len(c.Args) == 4:
		c.W.OK()
	case resp.Is(action, "MIGRATING") && withNode && !mine:
		c.W.Error(resp.Error("ERR I'm not the owner of hash slot " + number))
	case resp.Is(action, "IMPORTING") && withNode && mine:
		c.W.Error(resp.Error("ERR I'm already the owner of hash slot " + number))
	case (resp.Is(action, "MIGRATING") || resp.Is(action, "IMPORTING")) && withNode && place < 0:
		c.W.Error(resp.Error("ERR I don't know about node " + string(command.Shown(c.Args[4]))).Safe())
	case resp.Is(action, "NODE") && withNode && place < 0:
		c.W.Error(unknownNode(c.Args[4]))
	case withNode && (resp.Is(action, "MIGRATING") || resp.Is(action, "IMPORTING") || resp.Is(action, "NODE")):
		setSlotNode(c, t, slot, place, resp.Is(action, "NODE"))
	default:
		c.W.Error(resp.Error("ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP"))
	}
}

// setSlotNode answers SETSLOT with a node that is known.
func setSlotNode(c *command.Ctx, t *session.Topology, slot, node int, assign bool) {
	shard := t.ShardOf(slot)
	_, replica := t.IsReplica(node)
	switch {
	case replica:
		c.W.Error(resp.Error("ERR Target node is not a master"))
	case assign && shard >= 0 && t.Shards[shard].Leader == node:
		c.W.OK()
	case assign && shard >= 0 && t.Shards[shard].Leader == t.Self && c.Node.MachineAt(slot).CountKeysInSlot(slot) > 0:
		c.W.Error(resp.Error("ERR Can't assign hashslot " + strconv.Itoa(slot) + " to a different node while I still hold keys for this hash slot."))
	default:
		c.W.Error(errFixedSlots)
	}
}
