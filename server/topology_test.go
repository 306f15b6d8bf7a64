package server

import (
	"slices"
	"testing"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/server/session"
)

// A restarted node can hear of a leader from a third node, while its list of replicas is still old.
func TestTopologyListsTheLeaderAsAReplica(t *testing.T) {
	for _, known := range [][]cluster.ReplicaView{
		{{Node: "a"}},
		{{Node: "a"}, {Node: "b", Votes: true}},
	} {
		top := topology(&cluster.View{
			Self:   "a",
			Nodes:  []cluster.NodeView{{Member: cluster.Member{ID: "a"}}, {Member: cluster.Member{ID: "b"}}},
			Shards: []cluster.ShardView{{Leader: "b", Replicas: known}},
		})
		want := []session.Replica{{Node: 0, Loading: true}, {Node: 1}}
		if got := top.Shards[0].Replicas; !slices.Equal(got, want) {
			t.Errorf("from %v: got %v, want %v", known, got, want)
		}
	}
}
