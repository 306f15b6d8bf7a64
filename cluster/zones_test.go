package cluster

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/tests/suite"
)

// settled observes a cluster in which nothing has changed for an hour.
func settled(s *metaState, alive func(string) bool) observed {
	seen := observed{nodes: map[string]observedNode{}, voters: map[uint16][]string{}}
	for _, m := range s.members() {
		seen.nodes[m.ID] = (observedNode{downFor: time.Hour})
		if alive(m.ID) {
			seen.nodes[m.ID] = observedNode{alive: true, upFor: time.Hour}
		}
	}
	for _, p := range s.Shards {
		seen.voters[p.Group] = p.Replicas
	}
	return seen
}

// zoned returns a member whose zone is the first letter of its id.
func zoned(id string) Member {
	m := memberOf(id, StateMember)
	m.Zone = id[:1]
	return m
}

func TestRepairPlacement(t *testing.T) {
	up := func(limit facts.Size) observedNode {
		return observedNode{alive: true, upFor: time.Hour, capacity: facts.Room{Max: limit}}
	}
	for _, test := range []struct {
		name  string
		after time.Duration
		x2    observedNode
		want  int // shards that move from x1 to x2
	}{
		{"off", 0, up(facts.Size{}), 0},
		{"too early", 2 * time.Hour, up(facts.Size{}), 0},
		{"due", time.Hour, up(facts.Size{}), 2},
		{"the zone is away", time.Minute, observedNode{downFor: time.Hour}, 0},
		{"the zone is coming back", time.Minute, observedNode{alive: true, upFor: time.Second}, 0},
		{"a full disk", time.Minute, observedNode{alive: true, upFor: time.Hour, full: true}, 0},
		{"memory for one", time.Minute, up(facts.Size{Memory: 210}), 1},
		{"disk for one", time.Minute, up(facts.Size{Disk: 1500}), 1},
	} {
		s := metaOf([]string{"x1", "y1", "z1"}, zoned("x1"), zoned("y1"), zoned("z1"), zoned("y2"), zoned("x2"))
		s.Shards = append(s.Shards, Placement{Group: 2, Replicas: s.Shards[0].Replicas},
			Placement{Group: 3, Replicas: s.Shards[0].Replicas})
		seen, size := settled(s, but("x1")), facts.Size{Memory: 100, Disk: 1000}
		seen.nodes["x2"], seen.nodes["y1"] = test.x2, observedNode{alive: true, capacity: facts.Room{Shards: []facts.Size{size, size}}}
		seen.voters[3] = nil // without a leader there is nothing to copy from
		moves := newPlanner(s, seen).due(test.after)
		if len(moves) != test.want ||
			slices.ContainsFunc(moves, func(p Placement) bool { return strings.Join(p.Replicas, " ") != "y1 z1 x2" }) {
			t.Errorf("%s: %+v, want %d moves to x2", test.name, moves, test.want)
		}
	}
}

// zoneModel is a cluster in which placements are carried out step by step, without Raft.
type zoneModel struct {
	t      *testing.T
	rnd    *rand.Rand
	s      *metaState
	voters []string // of the meta group
	dead   []string
	story  []string
}

func (m *zoneModel) plan() *planner { return newPlanner(m.s, settled(m.s, but(m.dead...))) }

func (m *zoneModel) require(holds bool, what string) {
	if !holds {
		m.t.Fatalf("%s\n%q\n%d replicas: %v, meta %v", what, m.story, m.s.Replicas, m.s.Shards, m.voters)
	}
}

// crowd returns the most nodes in one zone.
func crowd(ids []string) (n int) {
	for _, id := range ids {
		n = max(n, strings.Count(strings.Join(ids, ""), id[:1]))
	}
	return n
}

// run applies a decision until it has no more moves. With strict, no move may crowd a zone.
func (m *zoneModel) run(strict bool, decide func(*planner) []Placement) {
	for range rebalanceAttempts {
		moves, voters := decide(m.plan()), m.plan().metaVoters(m.voters)
		m.require(reflect.DeepEqual(moves, decide(m.plan())), "the same input gives other moves")
		if len(moves) == 0 && sameSet(voters, m.voters) {
			return
		}
		for _, p := range moves {
			old := m.s.shard(p.Group).Replicas
			m.require(!strict || len(p.Replicas) == len(old) && crowd(p.Replicas) <= crowd(old), "a move is for the worse")
			m.carryOut(old, p.Replicas)
		}
		_, err := m.s.place(moves)
		m.require(err == nil, fmt.Sprint(err))
		m.voters = voters
	}
	m.require(false, "the moves do not end")
}

// carryOut fills the new replicas in any order. No zone may be more crowded while the group waits.
func (m *zoneModel) carryOut(from, to []string) {
	g := newMembership(from[m.rnd.IntN(len(from))], strings.Join(from, " "), strings.Join(to, " "), strings.Join(to, " "))
	filled := slices.Clone(from)
	g.zones = m.s.zones()
	g.fitness = fitIf(func(id string) bool { return slices.Contains(filled, id) })
	for _, i := range m.rnd.Perm(len(to)) {
		filled = append(filled, to[i])
		for more := true; more; {
			_, more = g.take()
		}
		m.require(crowd(g.votersNow()) <= max(crowd(from), crowd(to)), fmt.Sprint(from, " becomes ", to, " by way of ", g.servers))
	}
	m.require(sameSet(g.votersNow(), to), "the move does not end")
}

func (m *zoneModel) change(zoneNames string) {
	due := func(p *planner) []Placement { return p.due(0) }
	ids := m.s.taking()
	id := ids[m.rnd.IntN(len(ids))]
	what := strings.Fields("join join join split drain remove rebalance fail")[m.rnd.IntN(8)]
	if what == "join" || len(ids) == 1 {
		what, id = "join", fmt.Sprintf("%c%d", zoneNames[m.rnd.IntN(len(zoneNames))], len(m.s.Nodes))
	}
	m.story = append(m.story, what+" "+id)
	switch what {
	case "join":
		m.s.Nodes = append(m.s.Nodes, zoned(id))
	case "split":
		m.s.Shards = append(m.s.Shards, Placement{Group: uint16(len(m.s.Shards) + 1), Replicas: m.s.Shards[0].Replicas})
	case "drain":
		m.s.find(id).State = StateDraining
		m.run(true, due)
		m.check()
		m.s.find(id).State = StateMember
		m.run(true, func(p *planner) []Placement { return p.refill(id) })
	case "remove":
		m.s.find(id).State = StateLeaving
		m.run(false, due)
		m.require(m.plan().load[id] == 0 && !slices.Contains(m.voters, id), "the node cannot leave")
		*m.s.find(id) = Member{ID: id, State: StateRemoved}
	case "rebalance":
		m.run(true, (*planner).rebalance)
		load := m.plan().load
		for _, other := range ids {
			m.require(other[0] != id[0] || load[other] < load[id]+2, "the nodes of a zone are not even")
		}
	case "fail": // the node, and perhaps others
		m.dead = slices.DeleteFunc(ids, func(other string) bool { return other != id && m.rnd.IntN(4) > 0 })
		m.run(true, func(p *planner) []Placement { return p.due(time.Minute) })
		m.check()
		m.dead = nil
	}
	m.run(false, due)
	m.check()
}

// check demands that each group survives a zone, if there are nodes for that.
func (m *zoneModel) check() {
	sizes, places := map[string]int{}, 0
	for _, node := range m.s.members() {
		sizes[node.Zone]++
		if sizes[node.Zone] <= m.s.Replicas/2 {
			places++
		}
	}
	m.require(len(sizes) < 3 || 2*crowd(m.voters) < len(m.voters), "the meta group needs a zone")
	for _, p := range m.s.Shards {
		m.require(len(p.Replicas) == min(m.s.Replicas, len(m.s.members())), "replicas are missing")
		m.require(places < m.s.Replicas || 2*crowd(p.Replicas) < m.s.Replicas, "a shard needs a zone")
	}
}

func TestNoZoneHoldsAMajority(t *testing.T) {
	for seed := range suite.Pick[uint64](15, 45) {
		m := &zoneModel{t: t, rnd: rand.New(rand.NewPCG(seed, 2)), s: metaOf(nil, zoned("v0")), voters: []string{"v0"}}
		m.s.Replicas, m.s.Shards = 3+2*m.rnd.IntN(2), firstPlacement(1+m.rnd.IntN(8), "v0")
		for range 30 {
			m.change("vwxyz"[:3+seed%3])
		}
	}
}

func TestZoneWaitsForItsLevel(t *testing.T) {
	if m := zoned("x1"); m.readableAt(zonesLevel-1).Zone != "" || m.readableAt(zonesLevel) != m {
		t.Error("the zone must be logged from its level on, and not before")
	}
}
