package session

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/settings"
)

const probedAtMS = 1_000_000

type probedHost struct{ Host }

func (probedHost) NowMS() int64         { return probedAtMS }
func (probedHost) LogStatus() LogStatus { return LogStatus{} }

func TestReadiness(t *testing.T) {
	for _, c := range []struct {
		shards        string // for each, as a follower sees it
		uptimeMS      int64
		cluster, node string
	}{
		{"fresh fresh", 1, "", ""},
		{"fresh stale", 60_000, notCaughtUp, notCaughtUp},
		{"fresh lost", 60_000, "shard 2", ""},
		{"fresh leaderless", 60_000, "shard 2", ""},
		{"fresh leaderless", 1000, "shard 2", notCaughtUp},
		{"stale lost", 60_000, "shard 2", notCaughtUp},
		{"lost lost", 60_000, "shard 1", "shard 1"},
	} {
		n := NewNode(machine.New(1), settings.New())
		n.Host, n.StartMS = probedHost{}, probedAtMS-c.uptimeMS
		cluster := Topology{Healthy: true, Nodes: []ClusterNode{{ID: ClusterID("a")}, {ID: ClusterID("b")}}}
		for i, state := range strings.Fields(c.shards) {
			sh := ClusterShard{
				ID: ClusterID(strings.Repeat("s", i)), Leader: 1, Replicas: []Replica{{Node: 0}, {Node: 1}}, Lost: state == "lost",
				Slots: []facts.SlotRange{{From: i * machine.Slots / 2, To: (i+1)*machine.Slots/2 - 1}},
			}
			switch state {
			case "fresh":
				n.SetFresh(i, probedAtMS)
			case "leaderless":
				sh.Leader = -1
			}
			cluster.Shards = append(cluster.Shards, sh)
		}
		topology, err := NewTopology(cluster)
		if err != nil {
			t.Fatal(err)
		}
		n.Topology.Store(topology)
		for _, pair := range [][2]string{{n.Unready(), c.cluster}, {n.NodeUnready(), c.node}} {
			if got, want := pair[0], pair[1]; !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("%s after %d ms: %q, want %q", c.shards, c.uptimeMS, got, want)
			}
		}
	}
}
