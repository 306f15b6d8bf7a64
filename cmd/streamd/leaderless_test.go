package main

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/server/admin"
)

func TestWhyNoLeader(t *testing.T) {
	for _, c := range []struct {
		health      string // health of the nodes a, b and c; a is asked
		learners    int    // how many nodes do not vote, counted from the last one
		why, advice string
	}{
		{"online online online", 0, "an election is under way", "the logs of a and b and c"},
		{"online online failed", 0, "an election is under way", "the logs of a and b "},
		{
			"online failed suspect",
			0,
			"it needs 2 of 3 replicas; unreachable from a: b, c",
			"start 1 of them again, or fix the network between them; if they run, ask one of them with --addr",
		},
		{"online failed online", 1, "it needs 2 of 2 replicas; unreachable from a: b", "start them again"},
		{"online online online", 3, "not known here", "ask another node"},
	} {
		s := &admin.ClusterStatus{Self: idOfA}
		sh := &admin.ClusterStatusShard{}
		for i, health := range strings.Fields(c.health) {
			id := []string{idOfA, idOfB, idOfC}[i]
			s.Nodes = append(s.Nodes, admin.ClusterStatusNode{ID: id, Name: string(rune('a' + i)), Health: health})
			sh.Replicas = append(sh.Replicas, admin.ClusterStatusReplica{Node: id, Votes: i < 3-c.learners})
		}
		why, advice := (&clusterTable{s: s}).whyNoLeader(sh)
		if why != c.why || !strings.Contains(advice, c.advice) {
			t.Errorf("%s, %d learners: %s: %s", c.health, c.learners, why, advice)
		}
	}
}
