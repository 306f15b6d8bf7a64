package cluster

import (
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/facts"
)

func TestFitness(t *testing.T) {
	const ms = time.Millisecond
	with := func(sync, trip, lag time.Duration) evidence {
		return evidence{vitals: vitals{Sync: latency{sync, sync}, RoundTrip: latency{trip, trip}}, lag: lag}
	}
	fast, slow, far, old := with(ms, ms, 0), with(300*ms, ms, 0), with(ms, 300*ms, 0), evidence{}
	hung := fast
	hung.DiskLost = facts.HangLimit
	sound := []evidence{fast, fast}
	for name, c := range map[string]struct {
		e        evidence
		peers    []evidence
		grade    facts.Grade
		caughtUp bool
	}{
		"sound":                  {fast, sound, facts.Fit, true},
		"a little slower":        {with(50*ms, 80*ms, 400*ms), sound, facts.Fit, true},
		"reports nothing":        {old, sound, facts.Fit, true},
		"reports nothing, lags":  {evidence{lag: time.Minute}, sound, facts.Lagging, false},
		"behind":                 {with(ms, ms, time.Second), sound, facts.Behind, false},
		"slow":                   {slow, sound, facts.SlowDisk, true},
		"slow and alone":         {slow, nil, facts.Fit, true},
		"all slow":               {with(300*ms, ms, time.Second), []evidence{slow, slow}, facts.Fit, true},
		"two of three slow":      {slow, []evidence{fast, slow}, facts.Fit, true},
		"two of five slow":       {slow, []evidence{fast, slow, fast, fast}, facts.SlowDisk, true},
		"slow beside a dead one": {slow, []evidence{fast, {vitals: fast.vitals, silent: true}}, facts.Fit, true},
		"slow beside old ones":   {slow, []evidence{old, old}, facts.Fit, true},
		"hangs":                  {hung, sound, facts.SlowDisk, true},
		"two of three hang":      {hung, []evidence{fast, hung}, facts.Fit, true},
		"hangs alone":            {hung, nil, facts.Fit, true},
		"far":                    {far, sound, facts.Distant, true},
		"all far":                {far, []evidence{far, far}, facts.Fit, true},
		"blocked":                {evidence{vitals: vitals{Blocked: true}}, sound, facts.Blocked, true},
		"empty":                  {evidence{empty: true}, sound, facts.Empty, false},
		"stalled":                {evidence{vitals: vitals{DiskWait: time.Minute}, lag: time.Minute}, sound, facts.Stalled, false},
		"silent":                 {evidence{silent: true}, sound, facts.Silent, false},
	} {
		if got := fitness(c.e, c.peers, 500*ms); got.Grade != c.grade || got.CaughtUp != c.caughtUp {
			t.Errorf("%s: %v, caught up: %v", name, got.Grade, got.CaughtUp)
		}
	}
}

func TestTimeline(t *testing.T) {
	const last = 20_000
	var line timeline
	now := time.Unix(0, 0)
	for index := range uint64(last) {
		now = now.Add(time.Second)
		line.add(index+1, now)
	}
	if len(line) > 150 {
		t.Errorf("%d milestones", len(line))
	}
	for applied := range uint64(last) {
		want := time.Duration(last-1-applied) * time.Second
		if got := line.lag(applied, now); got > want || got < want*7/8 {
			t.Fatalf("a lag of %v, want %v", got, want)
		}
	}
	if got := line.lag(last, now.Add(time.Hour)); got != 0 {
		t.Errorf("an idle replica lags by %v", got)
	}
}

func TestWindowIgnoresShortSpells(t *testing.T) {
	for _, before := range []int{0, 3, 100} {
		var w window
		for range before {
			w.add(time.Millisecond)
		}
		for slow := 1; slow <= 8; slow++ {
			w.add(time.Second)
			if l := w.latency(); (l.Median == time.Second) != (slow == 8) || slow >= 4 && l.High != time.Second {
				t.Errorf("%d fast samples and %d slow ones: %+v", before, slow, l)
			}
		}
	}
}

func TestHangs(t *testing.T) {
	const s = time.Second
	for _, c := range []struct {
		hang, every time.Duration
		slow        bool
	}{
		{4 * s, 10 * s, true},
		{3 * s, 10 * s, true},
		{4 * s, 20 * s, true},
		{4 * s, 40 * s, false},
		{s, 2 * s, false},
		{time.Minute, time.Hour, false},
	} {
		for phase := time.Duration(0); phase < s; phase += s / 10 {
			var h hangs
			slow := false
			for at := phase; at < 2*time.Minute; at += sampleEvery {
				waiting := at % c.every
				if waiting >= c.hang {
					waiting = 0
				}
				h.add(waiting)
				slow = slow || h.total() >= facts.HangLimit
			}
			if slow != c.slow {
				t.Errorf("%v of every %v, sampled from %v: slow is %v", c.hang, c.every, phase, slow)
			}
		}
	}
}

// TestFitnessAndMembers: node a leads, and f is dead and leaves the cluster.
func TestFitnessAndMembers(t *testing.T) {
	type grades = map[string]facts.Grade
	for name, c := range map[string]struct {
		servers, wanted string
		grades          grades
		want            step
	}{
		"an unfit voter stays":           {"a b c", "a b c", grades{"c": facts.Stalled}, step{}},
		"an unfit voter may go":          {"a b c", "a b", grades{"b": facts.Behind, "c": facts.Stalled}, step{stepRemove, "c"}},
		"a needed voter waits":           {"a b c", "a c", grades{"c": facts.Lagging}, step{}},
		"a dead voter never waits":       {"a b f", "a b", grades{"b": facts.Lagging}, step{stepRemove, "f"}},
		"a slow learner replaces it":     {"a b d?", "a b d", grades{"d": facts.SlowDisk}, step{stepPromote, "d"}},
		"a lagging learner waits":        {"a b d?", "a b d", grades{"d": facts.Lagging}, step{}},
		"a needed learner catches up":    {"a b?", "a b", grades{"b": facts.Behind}, step{}},
		"a slow leader picks the best":   {"a b c", "a b c", grades{"a": facts.SlowDisk, "b": facts.Behind}, step{stepTransfer, "c"}},
		"a slow leader finds none":       {"a b c", "a b c", grades{"a": facts.SlowDisk, "b": facts.Distant, "c": facts.Lagging}, step{}},
		"a leaving leader takes the one": {"a b c", "b c", grades{"b": facts.Lagging, "c": facts.SlowDisk}, step{stepTransfer, "c"}},
	} {
		m := newMembership("a", c.servers, c.wanted, c.wanted)
		m.dead["f"] = true
		m.fitness = func(id string) facts.Fitness {
			return facts.Fitness{Grade: c.grades[id], CaughtUp: c.grades[id] == facts.Fit}
		}
		if got := m.next(); got != c.want {
			t.Errorf("%s: %v %s", name, got.kind, got.node)
		}
	}
}

func TestRepairPrefersSoundNodes(t *testing.T) {
	nodes := map[string]observedNode{"d": {alive: true, impaired: true}, "e": {alive: true}}
	p := &planner{observed: observed{nodes: nodes}, taking: []string{"d", "e"}, load: map[string]int{"e": 5}}
	if got := p.candidates(&Placement{Replicas: []string{"a", "b", "c"}}, "c"); len(got) != 2 || got[0] != "e" {
		t.Errorf("the candidates are %v", got)
	}
}

// gradedView is c's view of a shard on the nodes a, b and c. Node a leads.
func gradedView(grades ...facts.Grade) *View {
	v := &View{Self: "c", Replicas: 3, Shards: []ShardView{{Group: 1, Leader: "a"}}}
	for i, id := range []string{"a", "b", "c"} {
		v.Nodes = append(v.Nodes, NodeView{Member: Member{ID: id}})
		replica := ReplicaView{Node: id, Votes: true, Fitness: facts.Fitness{Grade: grades[i]}}
		v.Shards[0].Replicas = append(v.Shards[0].Replicas, replica)
	}
	return v
}

func TestReliesOn(t *testing.T) {
	for i, c := range []struct {
		change  Member
		b, c    facts.Grade
		refused bool
	}{
		{Member{ID: "a", State: StateDraining}, facts.Fit, facts.Stalled, false},
		{Member{ID: "a", State: StateDraining}, facts.SlowDisk, facts.Lagging, true},
		{Member{ID: "b", State: StateLeaving}, facts.Fit, facts.Behind, false},
		{Member{ID: "b", State: StateLeaving}, facts.Fit, facts.Stalled, true},
		{Member{ID: "c", State: StateLeaving}, facts.Fit, facts.Stalled, false},
		{Member{ID: "c", State: StateLeaving}, facts.Lagging, facts.Silent, false},
	} {
		if err := gradedView(facts.Fit, c.b, c.c).reliesOn(c.change); (err != nil) != c.refused {
			t.Errorf("case %d: %v", i, err)
		}
	}
}

func TestLaggingNodeWardsOffOldLeaders(t *testing.T) {
	v := gradedView(facts.Fit, facts.Fit, facts.Lagging)
	v.Nodes[0].Level = fitnessLevel - 1
	v.Nodes[1].Level = fitnessLevel
	if !v.wardsOff("a") || v.wardsOff("b") {
		t.Error("only the older program should be told")
	}
	v.Nodes[1].NoRoom = true
	if v.wardsOff("a") || gradedView(facts.Fit, facts.Lagging, facts.Lagging).wardsOff("a") {
		t.Error("a majority would seem to have no room")
	}
	if gradedView(facts.Fit, facts.Fit, facts.Fit).wardsOff("a") {
		t.Error("a fit node refuses to lead")
	}
}
