package main

import (
	"fmt"
	"strings"

	"github.com/streamd/streamd/server/admin"
)

// whyNoLeader returns why a shard has no leader, as far as the queried node knows, and what to do
// about it.
func (t *clusterTable) whyNoLeader(sh *admin.ClusterStatusShard) (why, advice string) {
	nodes := map[string]*admin.ClusterStatusNode{}
	for i := range t.s.Nodes {
		nodes[t.s.Nodes[i].ID] = &t.s.Nodes[i]
	}
	voters := 0
	var here, away []string
	for _, r := range sh.Replicas {
		if !r.Votes {
			continue
		}
		voters++
		if n := nodes[r.Node]; n == nil || n.Health != "online" {
			away = append(away, t.name(r.Node))
		} else {
			here = append(here, t.name(r.Node))
		}
	}
	if voters == 0 {
		return "not known here", "ask another node with --addr"
	}
	need := voters/2 + 1
	if len(here) >= need {
		return "an election is under way", "if it lasts, look at the logs of " +
			strings.Join(here, " and ") + " and at the load of their machines"
	}
	why = fmt.Sprintf("it needs %d of %d replicas; unreachable from %s: %s",
		need, voters, t.name(t.s.Self), strings.Join(away, ", "))
	advice = "start them again, or fix the network between them"
	if more := need - len(here); more < len(away) {
		advice = fmt.Sprintf("start %d of them again, or fix the network between them", more)
	}
	if len(here) == 1 && here[0] == t.name(t.s.Self) && len(t.s.Nodes) > 1 {
		advice += "; if they run, ask one of them with --addr: this node may be the one that is cut off"
	}
	return why, advice + ". Only if their disks are lost for good: `streamd cluster salvage --help`"
}
