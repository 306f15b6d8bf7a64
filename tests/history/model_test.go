package history

import (
	"testing"
	"time"
)

// calmScene is short and leaves little in doubt, as searching takes long.
func calmScene(seed uint64) scene {
	sc := defaultScene(seed)
	sc.plan.Clients, sc.length, sc.delay, sc.calm = 5, 14*time.Second, 15*time.Millisecond, true
	return sc
}

func modelVerdict(run *Run) *Verdict {
	lim := testLimits()
	lim.ModelTimeout = 20 * time.Second
	v := &Verdict{Broken: map[string]int{}, Judged: map[string]int{}}
	JudgeModels(v, run, lim)
	return v
}

// members is a history of one administrator and one reader, changes in doubt among them.
func members() []Op {
	list := func(at int64, index uint64, names ...string) Op {
		return Op{Kind: Member, Verb: "LIST", Key: "meta", Class: Done, Invoke: at, Return: at + 5, Member: &Membership{Index: index, Voters: names}}
	}
	change := func(at int64, verb, target string, prev, index uint64) Op {
		return Op{Kind: Member, Verb: verb, Key: "meta", Class: Done, Invoke: at, Return: at + 15, Member: &Membership{Target: target, Prev: prev, Index: index}}
	}
	lost := change(30, "REMOVE", "c", 12, 0)
	lost.Class = InDoubt
	return []Op{list(0, 10, "a", "b", "c"), change(7, "ADD", "d", 10, 11), change(23, "PROMOTE", "d", 11, 12), list(39, 12, "a", "b", "c", "d"),
		lost, list(60, 0, "d", "a", "b")}
}

// TestModelsCorrect: the models explain what a correct server does.
func TestModelsCorrect(t *testing.T) {
	// In 49 a lost reply delivered an entry that was then deleted, and is pending.
	for _, seed := range []uint64{0, 1, 2, 49} {
		run := play(t, calmScene(seed))
		run.Ops = append(run.Ops, members()...)
		v := modelVerdict(run)
		t.Log(v, v.Judged)
		if err := v.Err(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for _, m := range []string{"M1", "M2", "M3", "M4"} {
			if v.Judged[m] == 0 {
				t.Errorf("seed %d: %s had nothing to judge", seed, m)
			}
		}
	}
}

// TestModelsPlanted: each model finds the lies of its kind by itself.
func TestModelsPlanted(t *testing.T) {
	skipWithDetector(t)
	var truths []*Run
	for seed := range uint64(3) {
		run := play(t, calmScene(2+seed))
		run.Ops = append(run.Ops, members()...)
		truths = append(truths, run)
	}
	own := []plant{
		{"voters of two configurations", "M4", func(_ *testing.T, r *Run) { r.Ops[len(r.Ops)-3].Member.Voters = []string{"a", "c", "d"} }},
		{"two changes at once", "M4", func(_ *testing.T, r *Run) { r.Ops[len(r.Ops)-4].Member.Prev = 10 }},
		{"length off by one", "M1", func(_ *testing.T, r *Run) {
			for i := len(r.Ops) - 1; i >= 0; i-- {
				if o := &r.Ops[i]; done(Len)(o) {
					o.N++
					return
				}
			}
		}},
		{"deletion of nothing", "M1", func(t *testing.T, r *Run) {
			r.find(t, 3, func(o *Op) bool { return done(Del)(o) && o.N == 1 }).N = 0
		}},
		{"pending off by many", "M2", func(t *testing.T, r *Run) {
			r.find(t, 1, func(o *Op) bool { return done(Pending)(o) && o.Verb == "SUMMARY" }).State.Groups[0].Pending += 50
		}},
	}
	models := map[string]string{"stale read": "M1", "hole": "M1", "acked entry lost from the middle": "M1", "stale empty read": "M1",
		"double delivery without claim": "M2", "claimed before its time": "M2", "XACK counts too few": "M2",
		"entry of another shown": "M2", "own entry not shown": "M2", "two entries for one token": "M3"}
	for _, p := range append(own, allPlants()...) {
		model := models[p.name]
		if p.checker[0] == 'M' {
			model = p.checker
		}
		if model == "" {
			continue
		}
		delete(models, p.name)
		p.found(t, truths, model, modelVerdict)
	}
	if len(models) > 0 {
		t.Errorf("lies that were not told: %v", models)
	}
}

// TestModelsUndecided: what cannot be judged has not passed.
func TestModelsUndecided(t *testing.T) {
	run := play(t, calmScene(1))
	lim := testLimits()
	lim.ModelTimeout = 0
	v := &Verdict{Broken: map[string]int{}, Judged: map[string]int{}}
	JudgeModels(v, run, lim)
	if v.Passed() {
		t.Error("a run passed that no model had time for")
	}
	lim.ModelTimeout, lim.MaxUnresolved = time.Minute, -1
	v = &Verdict{Broken: map[string]int{}, Judged: map[string]int{}}
	JudgeModels(v, run, lim)
	if v.Passed() || len(v.Broken) > 0 {
		t.Errorf("with more in doubt than allowed: %v", v)
	}
}
