package cluster

import (
	"cmp"
	"slices"

	"github.com/streamd/streamd/cluster/facts"
)

// leadership says who leads a shard, and who could.
type leadership struct {
	group      uint16
	leader     string
	candidates []string
}

// handover says that a node should take over the leadership of a group.
type handover struct {
	group    uint16
	from, to string
}

// chooseLeaders returns the handovers after which each node leads about as many shards.
func chooseLeaders(shards []leadership) (moves []handover) {
	load := map[string]int{}
	for _, sh := range shards {
		load[sh.leader]++
	}
	order := func(a, b leadership) int { return cmp.Compare(a.group, b.group) }
	for _, sh := range slices.SortedFunc(slices.Values(shards), order) {
		if len(sh.candidates) == 0 {
			continue
		}
		to := slices.MinFunc(sh.candidates, func(a, b string) int {
			return cmp.Or(cmp.Compare(load[a], load[b]), cmp.Compare(a, b))
		})
		if load[sh.leader] >= load[to]+2 {
			load[sh.leader]--
			load[to]++
			moves = append(moves, handover{sh.group, sh.leader, to})
		}
	}
	return moves
}

// handovers returns which leaderships should move to the nodes that suit. It fails while a shard
// has no leader.
func (v *View) handovers(suits func(*NodeView) bool) ([]handover, error) {
	var shards []leadership
	for i := range v.Shards {
		sh := &v.Shards[i]
		if sh.Leader == "" {
			return nil, noLeaderError(sh.Group)
		}
		shards = append(shards, leadership{sh.Group, sh.Leader, v.candidates(sh, suits)})
	}
	return chooseLeaders(shards), nil
}

// candidates returns the voters of a shard that suit, and would keep its leadership.
func (v *View) candidates(sh *ShardView, suits func(*NodeView) bool) (ids []string) {
	for _, r := range sh.Replicas {
		m := v.Find(r.Node)
		serves := r.Votes && r.Placed && m != nil && m.State == StateMember && m.Health == facts.Online
		if serves && v.yields(sh.Group, r.Node) == nil && suits(m) {
			ids = append(ids, r.Node)
		}
	}
	return ids
}
