package cluster

import (
	"cmp"
	"slices"

	"github.com/streamd/streamd/cluster/facts"
)

// leaderZoneLevel is the first feature level with a zone for leaders. An older program would spread
// them again whenever it leads the meta group.
const leaderZoneLevel = 7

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

// chooseLeaders returns the handovers after which preferred nodes lead wherever they can, and the
// nodes lead about as many shards each. A preferred leader is replaced only by a preferred node.
func chooseLeaders(shards []leadership, preferred func(id string) bool) (moves []handover) {
	load := map[string]int{}
	for _, sh := range shards {
		load[sh.leader]++
	}
	misplaced := func(sh leadership) bool {
		return !preferred(sh.leader) && slices.ContainsFunc(sh.candidates, preferred)
	}
	// The shards that must move come first, because they may even out the load. The first shard
	// comes last, because its handover closes the connections of standalone-port.
	order := func(a, b leadership) int {
		return cmp.Or(
			trueFirst(misplaced(a), misplaced(b)),
			trueFirst(a.group != shardGroup, b.group != shardGroup),
			cmp.Compare(a.group, b.group),
		)
	}
	of := func(id string) standing { return standing{preferred: preferred(id), leads: load[id]} }
	better := func(a, b string) int {
		return cmp.Or(of(a).compare(of(b)), cmp.Compare(a, b))
	}
	for _, sh := range slices.SortedFunc(slices.Values(shards), order) {
		if len(sh.candidates) == 0 {
			continue
		}
		to := slices.MinFunc(sh.candidates, better)
		evens := preferred(to) == preferred(sh.leader) && load[sh.leader] >= load[to]+2
		if evens || misplaced(sh) {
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
	return chooseLeaders(shards, v.preferred), nil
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

// leaderZone returns the zone in which more than half of the members want the leaders, or "". So
// the result is the same on nodes whose own settings differ.
func (v *View) leaderZone() string {
	if v.Level < leaderZoneLevel {
		return ""
	}
	votes := map[string]int{}
	for i := range v.Nodes {
		zone := v.Nodes[i].LeaderZone
		votes[zone]++
		if votes[zone] > len(v.Nodes)/2 {
			return zone
		}
	}
	return ""
}

// preferred reports whether a node is in the zone for leaders.
func (v *View) preferred(id string) bool {
	m := v.Find(id)
	return m != nil && m.Zone != "" && m.Zone == v.leaderZone()
}
