package cluster

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/cluster/facts"
)

func TestPlacement(t *testing.T) {
	a, b, c, d := memberOf("a", StateMember), memberOf("b", StateMember), memberOf("c", StateMember), memberOf("d", StateMember)
	with := func(m Member, s MemberState) Member { m.State = s; return m }
	tests := []struct {
		name  string
		state *metaState
		alive func(string) bool
		want  string // "": as it is
		idle  string
	}{
		{"nothing to do", metaOf([]string{"a", "b", "c"}, a, b, c, d), everybody, "", ""},
		{"fill up", metaOf([]string{"a"}, a, b, c, d), everybody, "a b c", ""},
		{"not with the dead", metaOf([]string{"a"}, a, b, c, d), but("b"), "a c d", ""},
		{"a dead one keeps its place", metaOf([]string{"a", "b", "c"}, a, b, c, d), but("b"), "", ""},
		{"leaving, with a spare", metaOf([]string{"a", "b", "c"}, a, with(b, StateLeaving), c, d), everybody, "a c d", ""},
		{"leaving, without", metaOf([]string{"a", "b", "c"}, a, with(b, StateLeaving), c), everybody, "a c", ""},
		{"draining, with a spare", metaOf([]string{"a", "b", "c"}, a, with(b, StateDraining), c, d), everybody, "a c d", ""},
		{"draining, without", metaOf([]string{"a", "b", "c"}, a, with(b, StateDraining), c), everybody, "", ""},
		{"the last one stays", metaOf([]string{"a"}, with(a, StateLeaving), b), but("b"), "", ""},
		{"dead without a vote, with a spare", metaOf([]string{"a", "b", "c"}, a, b, c, d), but("c"), "a b d", "c"},
		{"dead without a vote, without", metaOf([]string{"a", "b", "c"}, a, b, c), but("c"), "", "c"},
		{"dead without a vote, leaving", metaOf([]string{"a", "b", "c"}, a, b, with(c, StateLeaving)), but("c"), "a b", "c"},
	}
	for _, test := range tests {
		got := ""
		seen := settled(test.state, test.alive)
		seen.voters[1] = without(seen.voters[1], test.idle)
		for _, p := range newPlanner(test.state, seen).due(0) {
			got = strings.Join(p.Replicas, " ")
		}
		if got != test.want {
			t.Errorf("%s: %q, want %q", test.name, got, test.want)
		}
	}
}

func TestEven(t *testing.T) {
	s := metaOf([]string{"a"}, memberOf("a", StateMember), memberOf("b", StateMember))
	s.Replicas = 1
	for g := range uint16(3) {
		s.Shards = append(s.Shards, Placement{Group: g + 2, Replicas: []string{"a"}})
	}
	moved := newPlanner(s, settled(s, everybody)).rebalance()
	if len(moved) != 2 || moved[0].Replicas[0] != "b" {
		t.Errorf("even: %+v", moved)
	}
	if moved := newPlanner(s, settled(s, but("b"))).rebalance(); len(moved) != 0 {
		t.Errorf("even moves to the dead: %+v", moved)
	}
}

func TestMetaVoters(t *testing.T) {
	nodes := func(text string) (list []Member) {
		for _, id := range strings.Fields(text) {
			state := StateMember
			switch id[len(id)-1] {
			case '-':
				state = StateLeaving
			case '~':
				state = StateDraining
			}
			list = append(list, memberOf(strings.TrimRight(id, "-~"), state))
		}
		return list
	}
	for _, test := range []struct{ nodes, voters, dead, want string }{
		{"a", "a", "", "a"},
		{"a b", "a", "", "a"},
		{"a b c", "a", "", "a b c"},
		{"a b c", "a", "c", "a b"},
		{"a b c d", "a b c", "", "a b c"},
		{"a b c d e f", "a b c", "", "a b c d e"},
		{"a b", "a b", "", "a b"},
		{"a b c- d", "a b c", "", "a b d"},
		{"a b c-", "a b c", "", "a b"},
		{"a b c~", "a b c", "", "a b c"},
		{"a b c~ d", "a b c", "", "a b d"},
		{"a b c d", "a b c", "c", "a b d"},
		{"a b c d", "a b c", "a", "b c a"}, // it has a replica
		{"a-", "a", "", "a"},
	} {
		s := metaOf([]string{"a"}, nodes(test.nodes)...)
		got := strings.Join(newPlanner(s, settled(s, but(strings.Fields(test.dead)...))).metaVoters(strings.Fields(test.voters)), " ")
		if got != test.want {
			t.Errorf("%s, voters %s, dead %q: %s, want %s", test.nodes, test.voters, test.dead, got, test.want)
		}
	}
}

// membership is a situation on which steps can be taken.
type membership struct {
	situation
	dead map[string]bool
}

func newMembership(self, servers, replicas, voters string) *membership {
	m := &membership{dead: map[string]bool{}}
	m.self = self
	for _, id := range strings.Fields(servers) {
		m.servers = append(m.servers, server{strings.TrimSuffix(id, "?"), !strings.HasSuffix(id, "?")})
	}
	m.want = want{strings.Fields(replicas), strings.Fields(voters)}
	m.alive = func(id string) bool { return !m.dead[id] }
	m.fitness = fitIf(m.alive)
	m.leader = m.alive
	m.leaves = func(id string) bool { return id == "f" }
	return m
}

// fitIf grades the replicas that have not caught up as lagging.
func fitIf(caughtUp func(id string) bool) func(string) facts.Fitness {
	return func(id string) facts.Fitness {
		if caughtUp(id) {
			return facts.Fitness{CaughtUp: true}
		}
		return facts.Fitness{Grade: facts.Lagging}
	}
}

// take takes a step; false if there is none.
func (m *membership) take() (step, bool) {
	st := m.next()
	at := slices.IndexFunc(m.servers, func(s server) bool { return s.ID == st.node })
	switch st.kind {
	case stepNone:
		return st, false
	case stepAdd:
		m.servers = append(m.servers, server{st.node, false})
	case stepPromote, stepDemote:
		m.servers[at].Votes = st.kind == stepPromote
	case stepRemove:
		m.servers = slices.Delete(m.servers, at, at+1)
	case stepTransfer:
		m.self = st.node
	}
	return st, true
}

func TestSteps(t *testing.T) {
	for _, test := range []struct {
		name, self, servers, replicas, voters, dead string
		yield                                       bool
		want                                        string
	}{
		{"as it should be", "a", "a b c", "a b c", "a b c", "", false, ""},
		{"two more", "a", "a", "a b c", "a b c", "", false, "add b, add c, promote b, promote c"},
		{"a learner that is dead waits", "a", "a b?", "a b", "a b", "b", false, ""},
		{"a live one goes after its successor votes", "a", "a b c", "a b d", "a b d", "", false, "add d, promote d, remove c"},
		{"a dead one that leaves goes first", "a", "a b f", "a b d", "a b d", "f", false, "remove f, add d, promote d"},
		{"another dead one goes when its successor is filled", "a", "a b c", "a b d", "a b d", "c", false, "add d, remove c, promote d"},
		{"and stays until then", "a", "a b c", "a b d", "a b d", "c d", false, "add d"},
		{"its successor is dead", "a", "a b c", "a b d", "a b d", "d", false, "add d"},
		{"never below a majority", "a", "a b c", "a b", "a b", "b", false, ""},
		{"the leader itself", "a", "a b c", "b c d", "b c d", "", false, "add d, promote d, transfer b, remove a"},
		{"it yields", "a", "a b c", "a b c", "a b c", "b", true, "transfer c"},
		{"it yields while a learner is dead", "a", "a b c?", "a b c", "a b c", "c", true, "transfer b"},
		{"it yields while its successor is dead", "a", "a b c", "b c d", "b c d", "d", true, "add d, transfer b"},
		{"nobody to yield to", "a", "a b c", "a b c", "a b c", "b c", true, ""},
		{"it follows only", "a", "a b c", "a b c", "a b", "", false, "demote c"},
	} {
		m := newMembership(test.self, test.servers, test.replicas, test.voters)
		for _, id := range strings.Fields(test.dead) {
			m.dead[id] = true
		}
		m.yield = test.yield
		var got []string
		for range 10 {
			st, more := m.take()
			if !more {
				break
			}
			got = append(got, [...]string{"", "add", "promote", "demote", "remove", "transfer"}[st.kind]+" "+st.node)
			m.yield = m.yield && st.kind != stepTransfer
		}
		if text := strings.Join(got, ", "); text != test.want {
			t.Errorf("%s: %s, want %s", test.name, text, test.want)
		}
	}
}

// TestStepsKeepAQuorum: whatever dies and whatever is wanted, no step makes a group lose the majority that it had, and once all live
// that are wanted it becomes what it should be.
func TestStepsKeepAQuorum(t *testing.T) {
	ids := []string{"a", "b", "c", "d", "e", "f"}
	live := func(m *membership) bool {
		votes, alive := 0, 0
		for _, id := range m.votersNow() {
			votes++
			if m.alive(id) {
				alive++
			}
		}
		return alive > votes/2
	}
	for seed := range uint64(3000) {
		r := rand.New(rand.NewPCG(seed, 1))
		pick := func(n int) []string {
			var list []string
			for _, i := range r.Perm(len(ids))[:n] {
				list = append(list, ids[i])
			}
			return list
		}
		now := pick(1 + r.IntN(5))
		replicas := pick(1 + r.IntN(5))
		m := newMembership(now[0], strings.Join(now, " "), strings.Join(replicas, " "), strings.Join(replicas[:1+r.IntN(len(replicas))], " "))
		for _, id := range pick(r.IntN(4)) {
			m.dead[id] = id != m.self
		}
		if !live(m) {
			continue
		}
		before := fmt.Sprintf("%+v, want %+v, dead %v", m.servers, m.want, m.dead)
		steps := 0
		for ; steps < 40; steps++ {
			if _, more := m.take(); !more {
				break
			}
			if !live(m) {
				t.Fatalf("seed %d: %s: lost its majority as %+v", seed, before, m.servers)
			}
		}
		if steps == 40 {
			t.Fatalf("seed %d: %s: never done, at %+v", seed, before, m.servers)
		}
		if len(slices.DeleteFunc(slices.Collect(maps.Values(m.dead)), func(dead bool) bool { return !dead })) > 0 {
			continue
		}
		var has []string
		for _, s := range m.servers {
			has = append(has, s.ID)
		}
		if !sameSet(has, m.want.replicas) || !sameSet(m.votersNow(), m.want.voters) {
			t.Errorf("seed %d: %s: ended as %+v", seed, before, m.servers)
		}
	}
}
