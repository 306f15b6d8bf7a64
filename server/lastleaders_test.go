package server

import (
	"testing"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/session"
)

// TestLastLeaders follows node 0 through a restart. Node 1 is disconnected.
func TestLastLeaders(t *testing.T) {
	const half = machine.Slots / 2
	connected := facts.Contact{Connected: true}
	nodes := []session.ClusterNode{{ID: "a", Contact: connected}, {ID: "b"}, {ID: "c", Contact: connected}}
	unsure := []session.Replica{{Node: 1, Loading: true}, {Node: 2, Loading: true}}
	voters := []session.Replica{{Node: 0, Loading: true}, {Node: 1}, {Node: 2}}
	shards := func(first, second int, replicas []session.Replica) []session.ClusterShard {
		return []session.ClusterShard{
			{ID: "1", Slots: []facts.SlotRange{{To: half - 1}}, Leader: first, Replicas: voters},
			{ID: "2", Slots: []facts.SlotRange{{From: half, To: machine.Slots - 1}}, Leader: second, Replicas: replicas},
		}
	}
	const loading = -1
	var last lastLeaders
	for _, c := range []struct {
		name    string
		waiting string
		shards  []session.ClusterShard
		shown   int // as the leader of the second shard
	}{
		{"no shards", waitsForNews, nil, loading},
		{"no leaders", "", shards(-1, -1, unsure), loading},
		{"a part of the slots", waitsForNews, shards(0, -1, unsure)[:1], loading},
		{"no voters", "", shards(0, -1, unsure), 2},
		{"voters", "", shards(0, -1, voters), 2},
		{"a leader", "", shards(0, 1, voters), 1},
		{"an election", "", shards(-1, -1, voters), 1},
		{"the last leader is removed", "", shards(0, -1, voters[2:]), 2},
	} {
		top := session.Topology{Nodes: nodes, Shards: c.shards, Waiting: c.waiting}
		last.complete(&top)
		shown := loading
		switch {
		case top.Starting:
		case top.ForClients != nil:
			shown = top.ForClients.Shards[1].Leader
		default:
			shown = top.Shards[1].Leader
		}
		if shown != c.shown {
			t.Errorf("%s: node %d is shown, want %d", c.name, shown, c.shown)
		}
	}
}
