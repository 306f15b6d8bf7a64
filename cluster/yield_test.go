package cluster

import (
	"strings"
	"testing"

	"github.com/streamd/streamd/cluster/facts"
)

func TestYields(t *testing.T) {
	for nodes, want := range map[string]error{
		"full ok ok":       errAtReserve,
		"full full ok":     nil,
		"full dead ok":     nil,
		"full clock clock": errAtReserve,
		"clock ok dead":    errWrongClock,
		"clock full full":  errWrongClock,
		"clock full clock": nil,
		"clock drain dead": nil,
		"clock":            nil,
		"ok full clock":    nil,

		"paid crowded crowded": nil,
		"paid crowded ok":      errAtReserve,
		"full crowded crowded": errAtReserve,
	} {
		v, shard := &View{}, ShardView{}
		for i, state := range strings.Fields(nodes) {
			m := Member{ID: string(rune('a' + i)), State: StateMember}
			if state == "drain" {
				m.State = StateDraining
			}
			contact := facts.Contact{Connected: state != "dead", NoRoom: state == "full", WrongClock: state == "clock"}
			contact.NoRoom = contact.NoRoom || state == "paid"
			contact.Crowded = state == "paid" || state == "crowded"
			v.Nodes = append(v.Nodes, NodeView{m, contact})
			shard.Replicas = append(shard.Replicas, ReplicaView{Node: m.ID, Votes: true, Placed: true})
			shard.Leader = m.ID
		}
		for shard.Group = 1; shard.Group <= 4; shard.Group++ {
			v.Shards = append(v.Shards, shard)
		}
		if got := v.yields(1, "a"); got != want {
			t.Errorf("%s: got %v, want %v", nodes, got, want)
		}
		moves, _ := v.handovers(func(*NodeView) bool { return true })
		for _, h := range moves {
			if h.to == "a" && want != nil {
				t.Errorf("%s: the first node is given shard %d", nodes, h.group)
			}
		}
	}
}
