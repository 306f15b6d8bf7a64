package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/cmd/streamd/internal/clusterctl"
	"github.com/streamd/streamd/server/admin"
)

// clusterTable writes what CLUSTER STATUS answered for people.
type clusterTable struct {
	s *admin.ClusterStatus
	cli.Table
}

func (t *clusterTable) name(id string) string {
	for i := range t.s.Nodes {
		if t.s.Nodes[i].ID == id {
			return clusterctl.Label(&t.s.Nodes[i])
		}
	}
	return clusterctl.ShortID(id)
}

// level is the cluster's feature level, and which nodes keep it from rising to what others know.
func (t *clusterTable) level() string {
	text, highest := strconv.Itoa(t.s.Level), 0
	var older []string
	for i := range t.s.Nodes {
		n := &t.s.Nodes[i]
		highest = max(highest, n.Level)
		switch {
		case n.Level == 0:
			older = append(older, clusterctl.Label(n)+", which is not heard")
		case n.Level <= t.s.Level:
			older = append(older, fmt.Sprintf("%s, whose streamd knows %d", clusterctl.Label(n), n.Level))
		}
	}
	if highest > t.s.Level && len(older) > 0 {
		text += ", held back by " + strings.Join(older, "; ")
	}
	return text
}

func (t *clusterTable) status() {
	t.Row("cluster", t.s.State)
	if t.s.Waiting != "" {
		before := "in no cluster yet: "
		if len(t.s.Shards) > 0 || len(t.s.Nodes) > 1 {
			before = "for "
		}
		t.Row("waiting", before+t.s.Waiting)
	}
	var bad []string
	for i := range t.s.Nodes {
		if n := &t.s.Nodes[i]; n.Health != "online" && n.SilentMS == 0 {
			bad = append(bad, clusterctl.Label(n)+" "+n.Health+", not heard yet")
		} else if n.Health != "online" {
			bad = append(bad, fmt.Sprintf("%s %s, silent for %s", clusterctl.Label(n), n.Health, seconds(n.SilentMS)))
		} else if n.State != "member" {
			bad = append(bad, clusterctl.Label(n)+" "+n.State)
		}
	}
	nodes := strconv.Itoa(len(t.s.Nodes))
	if len(bad) > 0 {
		nodes += ": " + strings.Join(bad, "; ")
	} else {
		nodes += ", all online"
	}
	t.Row("nodes", nodes)
	if t.s.Level > 0 { // 0.1.0 does not tell it
		t.Row("level", t.level())
	}
	t.Row("seen from", t.name(t.s.Self))
	if t.s.SlotRules && len(t.s.Shards) == 1 {
		t.Row("slot rules", "on")
	}
	if t.s.Split != nil {
		t.Row("split", clusterctl.DescribeSplit(t.s.Split))
	}
	for i := range t.s.Shards {
		sh := &t.s.Shards[i]
		leader := "no leader"
		if sh.Leader != "" {
			leader = "led by " + t.name(sh.Leader)
		}
		var replicas []string
		for _, r := range sh.Replicas {
			if r.Node == sh.Leader {
				continue
			}
			what := t.name(r.Node)
			switch lag, known := behind(sh, r); {
			case !r.Votes && sh.Leader != "": // without a leader, the votes may be unknown
				what += " (catching up)"
			case known && lag > 0:
				what += fmt.Sprintf(" (%d behind%s)", lag, late(sh, r, " for "))
			}
			replicas = append(replicas, what)
		}
		text := fmt.Sprintf("%s %s", sh.Slots, leader)
		if len(replicas) > 0 && sh.Leader == "" {
			text += ", copies on " + strings.Join(replicas, ", ")
		} else if len(replicas) > 0 {
			text += ", followed by " + strings.Join(replicas, ", ")
		}
		t.Row("slots", text)
		if sh.Leader == "" {
			why, advice := t.whyNoLeader(sh)
			t.Row("", "why: "+why)
			t.Row("", "what to do: "+advice)
		}
	}
	if t.s.Survives != nil {
		t.Row("survives", survivalText(t.s.Survives))
	}
	t.findings(t.s.Findings)
}

func (t *clusterTable) nodes() {
	head := []string{"NAME", "ID", "CLIENTS", "PEERS", "STATE", "HEALTH", "LEADS", "REPLICAS", "LOG"}
	if slices.ContainsFunc(t.s.Nodes, func(n admin.ClusterStatusNode) bool { return n.Zone != "" }) {
		head = append(head, "ZONE")
	}
	t.Row(head...)
	for i := range t.s.Nodes {
		n := &t.s.Nodes[i]
		leads, holds := 0, 0
		for _, sh := range t.s.Shards {
			if sh.Leader == n.ID {
				leads++
			}
			if slices.ContainsFunc(sh.Replicas, func(r admin.ClusterStatusReplica) bool { return r.Node == n.ID }) {
				holds++
			}
		}
		name, health := n.Name, n.Health
		if name == "" {
			name = "-"
		}
		if health != "online" && n.SilentMS > 0 {
			health += ", " + seconds(n.SilentMS)
		}
		log := "-"
		if n.LogBytes > 0 {
			log = cli.Mebibytes(n.LogBytes)
		}
		cells := []string{
			name, clusterctl.ShortID(n.ID), clusterctl.ClientAddress(n), strconv.Itoa(n.PeerPort), n.State, health,
			strconv.Itoa(leads), strconv.Itoa(holds), log, cmp.Or(n.Zone, "-"),
		}
		t.Row(cells[:len(head)]...)
	}
}

func (t *clusterTable) shards() {
	t.Row("SHARD", "SLOTS", "TERM", "NODE", "ROLE", "OFFSET", "BEHIND", "NUMBER")
	for i := range t.s.Shards {
		sh := &t.s.Shards[i]
		id, slots, term := clusterctl.ShortID(sh.ID), sh.Slots, strconv.FormatUint(sh.Term, 10)
		for _, r := range sh.Replicas {
			role, lag := "follower", "-"
			switch {
			case r.Node == sh.Leader:
				role = "leader"
			case !r.Votes:
				role = "learner"
			}
			if n, known := behind(sh, r); known {
				lag = strconv.FormatInt(n, 10)
				if n > 0 {
					lag += late(sh, r, ", ")
				}
			}
			t.Row(id, slots, term, t.name(r.Node), role, strconv.FormatInt(r.Offset, 10), lag, strconv.Itoa(i+1))
			id, slots, term = "", "", "" // said once
		}
	}
}

// behind is how many log entries a replica is behind its leader, as far as both are known.
func behind(sh *admin.ClusterStatusShard, r admin.ClusterStatusReplica) (entries int64, known bool) {
	for _, other := range sh.Replicas {
		if other.Node == sh.Leader {
			return max(other.Offset-r.Offset, 0), true
		}
	}
	return 0, false
}

// lateMS is from when on it is worth telling how late a replica is: what nodes know of each other is a little old.
const lateMS = 1000

// late tells since when a replica is behind, after a word; nothing if it is not for long, or if another node than the leader was asked.
func late(sh *admin.ClusterStatusShard, r admin.ClusterStatusReplica, word string) string {
	if sh.Here == nil {
		return ""
	}
	for _, fields := range sh.Here.Replicas {
		if ms, ok := fields["lag_ms"].(float64); ok && fields["node"] == r.Node && ms >= lateMS {
			return word + seconds(int64(ms))
		}
	}
	return ""
}

func seconds(ms int64) string { return fmt.Sprintf("%.1f s", float64(ms)/1000) }
