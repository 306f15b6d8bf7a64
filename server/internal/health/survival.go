package health

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/session"
)

// Survives returns how many further nodes may fail, whichever they are, before a shard or the meta
// group loses its majority. zone reports whether any one zone may fail.
func Survives(t *session.Topology) (nodes int, zone bool) {
	if len(t.Shards) == 0 {
		return 0, false
	}
	c := cluster{Topology: t}
	nodes = c.spare(&t.Meta, "")
	for i := range t.Shards {
		nodes = min(nodes, c.spare(&t.Shards[i], ""))
	}
	zones, without := c.zones()
	fatal := func(zone string) bool { return c.stoppedBy(zone) != "" }
	return max(nodes, 0), nodes > 0 && len(without) == 0 && !slices.ContainsFunc(zones, fatal)
}

// votes counts the voters of a group, and those of them that keep up and are not in lostZone.
func (c cluster) votes(g *session.ClusterShard, lostZone string) (all, live int) {
	for _, r := range g.Replicas {
		if r.Loading {
			continue
		}
		all++
		n := &c.Nodes[r.Node]
		if n.Health == facts.Online && r.Fitness.Grade.Counts() && (lostZone == "" || n.Zone != lostZone) {
			live++
		}
	}
	return all, live
}

// spare returns how many live voters a group has beyond its majority.
func (c cluster) spare(g *session.ClusterShard, lostZone string) int {
	all, live := c.votes(g, lostZone)
	return live - (all/2 + 1)
}

// groups names the Raft groups that match, or returns "".
func (c cluster) groups(match func(*session.ClusterShard) bool) string {
	var numbers, parts []string
	for i := range c.Shards {
		if match(&c.Shards[i]) {
			numbers = append(numbers, strconv.Itoa(i+1))
		}
	}
	if len(numbers) == 1 {
		parts = append(parts, "shard "+numbers[0])
	} else if len(numbers) > 1 {
		parts = append(parts, "shards "+strings.Join(numbers, ", "))
	}
	if len(c.Meta.Replicas) > 0 && match(&c.Meta) {
		parts = append(parts, "the meta group")
	}
	return strings.Join(parts, " and ")
}

// stoppedBy names the groups that lose their majority if the given zone fails.
func (c cluster) stoppedBy(zone string) string {
	return c.groups(func(g *session.ClusterShard) bool { return c.spare(g, "") >= 0 && c.spare(g, zone) < 0 })
}

// zones returns the zones of the nodes, and the names of the nodes without one.
func (c cluster) zones() (zones, without []string) {
	for i := range c.Nodes {
		if n := &c.Nodes[i]; n.Zone == "" {
			without = append(without, name(n))
		} else if !slices.Contains(zones, n.Zone) {
			zones = append(zones, n.Zone)
		}
	}
	return zones, without
}

func checkQuorum(c cluster, found report) {
	advice := "start the missing nodes; if they are lost for good, see `streamd cluster salvage --help`"
	if len(slices.Collect(c.online)) == len(c.Nodes) {
		advice = "wait for the election; if `streamd cluster status` keeps saying so, read the nodes' logs"
	}
	down := c.groups(func(g *session.ClusterShard) bool { return g.Lost || g.Leader < 0 && !c.Brief })
	if down != "" {
		found("no leader with a majority serves "+down, advice)
	}
}

func checkReplicas(c cluster, found report) {
	online := len(slices.Collect(c.online))
	advice := "run `streamd cluster rebalance`"
	if len(c.Nodes) < c.Replicas {
		advice = "add a node with `streamd cluster add HOST:PORT`"
	} else if online < c.Replicas {
		advice = "start the missing nodes, or add one with `streamd cluster add HOST:PORT` and " + advice
	} else if c.groups(unfitVoter) != "" {
		advice = unfitAdvice
	}
	short := c.groups(func(g *session.ClusterShard) bool {
		_, live := c.votes(g, "")
		return g != &c.Meta && g.Served() && live < c.Replicas
	})
	fragile := c.groups(func(g *session.ClusterShard) bool { return c.spare(g, "") == 0 })
	var problems []string
	if short != "" {
		problems = append(problems, fmt.Sprintf("fewer than %d replicas serve %s", c.Replicas, short))
	}
	if fragile != "" && c.Replicas >= 3 { // fewer replicas were not meant to survive a loss
		problems = append(problems, "the loss of one more node can stop "+fragile)
	}
	if len(problems) > 0 {
		found(strings.Join(problems, "; "), advice)
	}
}

func checkZones(c cluster, found report) {
	zones, without := c.zones()
	if len(zones) > 0 && len(without) > 0 {
		found("some nodes have a zone, but not "+strings.Join(without, ", "),
			"restart them with `cluster-zone NAME`, and run `streamd cluster rebalance`")
		return
	}
	if len(zones) < 2 || c.Replicas < 3 {
		return // the cluster was not meant to survive a zone
	}
	advice := "run `streamd cluster rebalance`"
	switch live, _ := c.partition(func(n *session.ClusterNode) string { return n.Zone }); {
	case len(zones) < 3:
		advice = "start a node in a third zone, and " + advice
	case len(live) < 3:
		advice = "start the missing nodes, and " + advice
	case c.Replicas == 4 && len(live) == 3:
		advice = "start a node in a fourth zone, because a shard has 4 replicas, and " + advice
	case c.groups(unfitVoter) != "":
		advice = unfitAdvice
	}
	for _, zone := range zones {
		if stopped := c.stoppedBy(zone); stopped != "" {
			found("the loss of zone "+zone+" would stop "+stopped, advice)
		}
	}
}

func checkMachines(c cluster, found report) {
	if c.Replicas < 3 {
		return // the cluster was not meant to survive a loss
	}
	machines, nodes := c.partition(func(n *session.ClusterNode) string { return c.reportOf(n).Machine })
	for i, machine := range machines {
		stopped := c.groups(func(g *session.ClusterShard) bool { return c.dependsOn(g, machine) })
		if stopped != "" {
			found("the loss of machine "+machine+" ("+nodes[i]+") would stop "+stopped,
				"move nodes to other machines one by one, and wait for `streamd ping` after each")
		}
	}
}

// dependsOn reports whether a machine has several voters of a group, and the rest is no majority.
// It ignores the health of the rest, which checkReplicas reports.
func (c cluster) dependsOn(g *session.ClusterShard, machine string) bool {
	there := 0
	for _, r := range g.Replicas {
		if !r.Loading && c.reportOf(&c.Nodes[r.Node]).Machine == machine {
			there++
		}
	}
	all, _ := c.votes(g, "")
	return there > 1 && all-there <= all/2
}
