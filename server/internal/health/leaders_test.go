package health

import (
	"fmt"
	"strings"
	"testing"

	"github.com/streamd/streamd/cluster/facts"
)

func TestLeaderZone(t *testing.T) {
	for want, change := range map[string]func(*rig){
		"[]":                                func(*rig) {},
		"is w, but no node is in that zone": func(r *rig) { r.Nodes[1].LeaderZone = "w" },
		"has no replica of shard 1":         func(r *rig) { r.Nodes[2].Zone = "w" },
		"too far from the others to lead shard 1": func(r *rig) {
			r.Shards[0].Replicas[2].Fitness.Grade = facts.Distant
		},
		"cluster-leader-zone is not set on a; z on b": func(r *rig) {
			r.Nodes[1].Report.Settings = map[string]string{"cluster-leader-zone": "z"}
		},
	} {
		got := Findings(nodeWith(t, func(r *rig) {
			r.Nodes[1].LeaderZone = "z"
			change(r)
		}))
		if len(got) > 1 || !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
