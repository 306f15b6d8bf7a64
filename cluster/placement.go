package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/streamd/streamd/cluster/facts"
)

// What is decided here is a function of its arguments alone.

// taking returns the members that may be given something, in the order in which they joined.
func (s *metaState) taking() []string {
	var ids []string
	for i := range s.Nodes {
		if s.Nodes[i].State == StateMember {
			ids = append(ids, s.Nodes[i].ID)
		}
	}
	return ids
}

// firstPlacement gives a node all shards of a new cluster. Each has about as many slots, in one range.
func firstPlacement(shards int, node string) []Placement {
	var list []Placement
	for i := range shards {
		list = append(list, Placement{
			Group: uint16(shardGroup + i), Slots: []facts.SlotRange{{From: i * slotCount / shards, To: (i+1)*slotCount/shards - 1}}, Replicas: []string{node},
		})
	}
	return list
}

// observed is what a node sees of the cluster at one moment, besides the state of the meta group.
type observed struct {
	nodes  map[string]observedNode
	voters map[uint16][]string // of each shard, as its leader says; none without a leader
}

// observedNode is a member. One that has just fallen silent is neither alive nor down.
type observedNode struct {
	alive          bool
	upFor, downFor time.Duration
	full           bool // its disk takes no more
	capacity       facts.Room
	impaired       bool // its disk or network is slow
}

func (o *observed) down(id string) bool { return o.nodes[id].downFor > 0 }

// planner makes one decision about which nodes should have which shard.
type planner struct {
	observed
	state  *metaState
	zones  zones
	taking []string
	sizes  map[uint16]facts.Size // of the largest replica of each shard

	// These include the moves that were planned so far.
	shards []*Placement   // without those that a split pins
	load   map[string]int // replicas by node
	// used does not shrink, because a node keeps a replica until its successor is filled.
	used map[string]facts.Size
}

func newPlanner(s *metaState, seen observed) *planner {
	p := &planner{
		observed: seen, state: s, zones: s.zones(), taking: s.taking(),
		sizes: map[uint16]facts.Size{}, load: map[string]int{}, used: map[string]facts.Size{},
	}
	for _, node := range seen.nodes {
		for at, size := range node.capacity.Shards {
			group := uint16(shardGroup + at)
			p.sizes[group] = facts.Size{Memory: max(p.sizes[group].Memory, size.Memory), Disk: max(p.sizes[group].Disk, size.Disk)}
		}
	}
	for _, old := range s.Shards {
		sh := &Placement{Group: old.Group, Slots: old.Slots}
		for _, id := range old.Replicas {
			p.add(sh, id)
		}
		if !s.pinned(sh.Group) {
			p.shards = append(p.shards, sh)
		}
	}
	return p
}

// steadyAfter is how long a node must be up before an automatic repair fills it. The nodes of a
// zone come back one by one, and the first one should not get the replicas of the others.
const steadyAfter = time.Minute

// due returns the moves that need no command. A repairAfter of 0 leaves the replicas of nodes that
// are down in place.
func (p *planner) due(repairAfter time.Duration) []Placement {
	// While a rolling restart brings the zones, it is too early to act on them.
	zoned := !slices.ContainsFunc(p.taking, func(id string) bool { return p.zones[id] == "" })
	for _, sh := range p.shards {
		p.complete(sh)
		p.relieve(sh)
		if repairAfter > 0 {
			p.repair(sh, repairAfter)
		}
		if zoned && !p.zones.survive(sh.Replicas) {
			p.diversify(sh)
		}
	}
	return p.changes()
}

// rebalance returns the next round of moves towards live replicas that are spread evenly, first
// over the zones and then over the nodes.
func (p *planner) rebalance() []Placement {
	for _, sh := range p.shards {
		p.complete(sh)
		if p.repair(sh, 0); !p.moved(sh) {
			p.diversify(sh)
		}
	}
	return p.even()
}

// refill returns the moves that give a node its share again when it has restarted after a drain.
func (p *planner) refill(id string) []Placement {
	node := p.nodes[id]
	node.alive = true // its status may come a moment later
	p.nodes[id], p.taking = node, []string{id}
	return p.even()
}

// complete takes a shard from the nodes that leave, and adds the replicas that it lacks. Any live
// node will do, since a replica in a crowded zone is better than none. The last replica stays.
func (p *planner) complete(sh *Placement) {
	old := sh.Replicas
	for _, id := range old {
		if m := p.state.find(id); m == nil || m.State == StateLeaving || m.State == StateRemoved {
			p.drop(sh, id)
		}
	}
	for len(sh.Replicas) < p.state.Replicas {
		to := p.candidates(sh, "")
		if len(to) == 0 {
			break
		}
		p.add(sh, to[0])
	}
	if len(sh.Replicas) == 0 && len(old) > 0 {
		p.add(sh, old[0])
	}
}

// relieve moves a shard away from draining nodes, and from nodes that went down before they were
// filled. Such a move may go back to the node that it came from.
func (p *planner) relieve(sh *Placement) {
	for _, id := range sh.Replicas {
		m := p.state.find(id)
		unfilled := p.down(id) && p.led(sh) && !p.votes(sh, id)
		if unfilled || m != nil && m.State == StateDraining {
			p.move(sh, id, func(to string, gain int) bool { return gain >= 0 || unfilled && p.votes(sh, to) })
		}
	}
}

// repair moves a shard away from the nodes that have been down for some time.
func (p *planner) repair(sh *Placement, after time.Duration) {
	for _, id := range sh.Replicas {
		if p.led(sh) && p.down(id) && p.nodes[id].downFor >= after {
			p.move(sh, id, func(to string, gain int) bool { return gain >= 0 && p.nodes[to].upFor >= min(after, steadyAfter) })
		}
	}
}

// diversify moves one replica of a shard to a zone that has at least two fewer.
func (p *planner) diversify(sh *Placement) {
	for _, id := range slices.SortedStableFunc(slices.Values(sh.Replicas), func(a, b string) int {
		return cmp.Or(p.zones.count(sh.Replicas, b)-p.zones.count(sh.Replicas, a), trueFirst(p.down(a), p.down(b)), p.load[b]-p.load[a])
	}) {
		if p.led(sh) && p.move(sh, id, func(_ string, gain int) bool { return gain > 0 }) {
			return
		}
	}
}

// even moves replicas from the fullest nodes to those with at least two fewer, and returns all
// changes. It leaves a shard alone that moves already.
func (p *planner) even() []Placement {
	nodes := p.state.taking()
	for more := true; more; {
		slices.SortStableFunc(nodes, func(a, b string) int { return p.load[b] - p.load[a] })
		more = slices.ContainsFunc(nodes, p.shed)
	}
	return p.changes()
}

// shed makes one move of even, and reports whether there was one.
func (p *planner) shed(from string) bool {
	return slices.ContainsFunc(p.shards, func(sh *Placement) bool {
		return slices.Contains(sh.Replicas, from) && p.led(sh) && !p.moved(sh) &&
			p.move(sh, from, func(to string, gain int) bool { return gain >= 0 && p.load[from] >= p.load[to]+2 })
	})
}

// move gives a replica to the best candidate that has room and suits, and reports whether there is
// one. gain is that of zones.gain.
func (p *planner) move(sh *Placement, from string, suits func(to string, gain int) bool) bool {
	for _, to := range p.candidates(sh, from) {
		if p.fits(sh, to) && suits(to, p.zones.gain(sh.Replicas, from, to)) {
			p.drop(sh, from)
			p.add(sh, to)
			return true
		}
	}
	return false
}

// candidates returns the live nodes that could get a replica in place of from, the best first.
func (p *planner) candidates(sh *Placement, from string) []string {
	ids := slices.DeleteFunc(slices.Clone(p.taking), func(id string) bool { return slices.Contains(sh.Replicas, id) || !p.nodes[id].alive })
	rest := without(sh.Replicas, from)
	slices.SortStableFunc(ids, func(a, b string) int {
		return cmp.Or(p.zones.count(rest, a)-p.zones.count(rest, b),
			trueFirst(p.votes(sh, a), p.votes(sh, b)), trueFirst(p.fits(sh, a), p.fits(sh, b)),
			trueFirst(!p.nodes[a].impaired, !p.nodes[b].impaired), p.load[a]-p.load[b])
	})
	return ids
}

// fits reports whether a node has a shard already, or can take it and keep a tenth of its room.
func (p *planner) fits(sh *Placement, id string) bool {
	node, size, used := p.nodes[id], p.sizes[sh.Group], p.used[id]
	within := func(size, used, limit int64) bool { return size == 0 || limit == 0 || used+size <= limit-limit/10 }
	return p.votes(sh, id) ||
		!node.full && within(size.Memory, used.Memory, node.capacity.Max.Memory) && within(size.Disk, used.Disk, node.capacity.Max.Disk)
}

func (p *planner) add(sh *Placement, id string) {
	size, used := p.sizes[sh.Group], p.used[id]
	sh.Replicas = append(sh.Replicas, id)
	p.used[id] = facts.Size{Memory: used.Memory + size.Memory, Disk: used.Disk + size.Disk}
	p.load[id]++
}

func (p *planner) drop(sh *Placement, id string) {
	sh.Replicas = without(sh.Replicas, id)
	p.load[id]--
}

func (p *planner) led(sh *Placement) bool { return len(p.voters[sh.Group]) > 0 }

func (p *planner) votes(sh *Placement, id string) bool {
	return slices.Contains(p.voters[sh.Group], id)
}

func (p *planner) moved(sh *Placement) bool {
	return !sameSet(sh.Replicas, p.state.shard(sh.Group).Replicas)
}

func (p *planner) changes() (changed []Placement) {
	for _, sh := range p.shards {
		if p.moved(sh) {
			changed = append(changed, *sh)
		}
	}
	return changed
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

func sameSet(a, b []string) bool {
	a, b = slices.Clone(a), slices.Clone(b)
	slices.Sort(a)
	slices.Sort(b)
	return slices.Equal(a, b)
}
