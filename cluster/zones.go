package cluster

import (
	"cmp"
	"slices"
)

// maxMetaVoters bounds who decides on changes of the cluster; the other members follow.
const maxMetaVoters = 5

// zones maps each node to its zone. Nodes without a zone share the zone "", so a cluster without
// zones is a cluster of one zone.
type zones map[string]string

func (s *metaState) zones() zones {
	z := zones{}
	for i := range s.Nodes {
		if m := &s.Nodes[i]; m.Zone != "" {
			z[m.ID] = m.Zone
		}
	}
	return z
}

// count returns how many of the nodes are in the zone of node id.
func (z zones) count(nodes []string, id string) (n int) {
	for _, other := range nodes {
		if z[other] == z[id] {
			n++
		}
	}
	return n
}

// fullest returns the highest number of the nodes that share a zone.
func (z zones) fullest(nodes []string) (n int) {
	for _, id := range nodes {
		n = max(n, z.count(nodes, id))
	}
	return n
}

// survive reports whether a majority of the voters is left when any one zone fails.
func (z zones) survive(voters []string) bool { return 2*z.fullest(voters) < len(voters) }

// gain is positive if a move spreads the replicas better over the zones, and negative if worse.
func (z zones) gain(replicas []string, from, to string) int {
	switch {
	case z[from] == z[to]:
		return 0
	case z[to] == "": // the node may be in any zone
		return -1
	}
	return z.count(replicas, from) - 1 - z.count(replicas, to)
}

// pick returns up to n of the nodes, spread over the zones. It prefers the earlier ones.
func (z zones) pick(nodes []string, n int) (picked []string) {
	for len(picked) < n && len(nodes) > 0 {
		id := slices.MinFunc(nodes, func(a, b string) int { return cmp.Compare(z.count(picked, a), z.count(picked, b)) })
		picked, nodes = append(picked, id), without(nodes, id)
	}
	return picked
}

func without(ids []string, id string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(other string) bool { return other == id })
}

// metaVoters returns who should vote in the meta group: an odd number, at most five, spread over
// the zones. As far as the zones allow, a voter keeps its vote, even if that makes the number even.
// A voter gives its vote to another node when it drains or leaves, or is down and has no replica
// left.
func (p *planner) metaVoters(voters []string) []string {
	var live, silent, others, lost, draining []string
	for _, m := range p.state.members() {
		switch votes, node := slices.Contains(voters, m.ID), p.nodes[m.ID]; {
		case m.State == StateDraining && votes:
			draining = append(draining, m.ID)
		case m.State != StateMember, !votes && !node.alive:
		case !votes:
			others = append(others, m.ID)
		case node.alive:
			live = append(live, m.ID)
		case node.downFor > 0 && p.load[m.ID] == 0:
			lost = append(lost, m.ID)
		default:
			silent = append(silent, m.ID)
		}
	}
	members := slices.Concat(live, silent, others, lost)
	odd := len(p.taking) - (len(p.taking)+1)%2
	n := min(max(len(live)+len(silent), min(odd, len(members)), min(3, len(voters))), maxMetaVoters)
	all := slices.Concat(members, draining)
	want := p.zones.pick(all, n)
	switch {
	case len(want) == 0:
		return voters
	case len(want) > 3 && !p.zones.survive(want) && p.zones.survive(want[:3]):
		return want[:3]
	}
	return want
}
