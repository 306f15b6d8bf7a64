package history

import (
	"slices"
	"testing"

	"github.com/streamd/streamd/tests/suite"
)

// jobScene has only the clients of Plan.Jobs.
func jobScene(seed uint64) scene {
	sc := defaultScene(seed)
	sc.plan.Clients, sc.plan.Jobs = 0, 8
	return sc
}

func jobLimits() Limits {
	lim := testLimits()
	lim.Require = JobCheckers
	return lim
}

// TestJobsCorrect: a correct server passes with every seed.
func TestJobsCorrect(t *testing.T) {
	for seed := range suite.Pick[uint64](2, 4) {
		v := Judge(play(t, jobScene(seed)), jobLimits())
		t.Log(v, v.Judged)
		if err := v.Err(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// gave returns a filter for commands that were done and returned something.
func gave(verb string) func(*Op) bool {
	return func(o *Op) bool { return o.Verb == verb && o.Class == Done && len(o.Elements) > 0 }
}

// counted returns a filter for commands that were answered 1.
func counted(verb string) func(*Op) bool {
	return func(o *Op) bool { return o.Verb == verb && o.Class == Done && o.N == 1 }
}

// final returns the last read of a key, or of a field of the hash.
func (r *Run) final(key, field string) *Op {
	for i := len(r.Ops) - 1; ; i-- {
		if o := &r.Ops[i]; o.Key == key && o.Field == field {
			return o
		}
	}
}

func elementPlants() []plant {
	return []plant{
		{"element that nobody sent", "Q1", func(t *testing.T, r *Run) {
			r.find(t, 20, gave("SPOP")).Elements = []Element{{Value: Value("nobody", 1)}}
		}},
		{"refused element there", "Q1", func(t *testing.T, r *Run) {
			value := r.find(t, 20, gave("SPOP")).Elements[0].Value
			r.find(t, 0, func(o *Op) bool { return o.Kind == Put && o.Value == value }).Class = Refused
		}},
		{"other score", "Q1", func(t *testing.T, r *Run) {
			o := r.find(t, 20, gave("ZPOPMIN"))
			o.Elements = []Element{{o.Elements[0].Value, o.Elements[0].Score + 1}}
		}},
		{"moved though nobody did", "Q1", func(_ *testing.T, r *Run) {
			for i := range r.Ops {
				if o := &r.Ops[i]; o.Into != "" && o.Class != Done {
					o.Class = Refused // some of these moves took place: the element exists at the end
				}
			}
		}},
		{"element given to two", "Q2", func(t *testing.T, r *Run) {
			r.find(t, 40, gave("SPOP")).Elements = r.find(t, 20, gave("SPOP")).Elements
		}},
		{"ZREM answered 1 to two", "Q2", func(t *testing.T, r *Run) {
			r.find(t, 40, counted("ZREM")).Value = r.find(t, 20, counted("ZREM")).Value
		}},
		{"taken and there again", "Q2", func(t *testing.T, r *Run) {
			o := r.final("jobs:set", "")
			o.Elements = append(slices.Clone(o.Elements), r.find(t, 20, gave("SPOP")).Elements[0])
		}},
		{"pushed twice", "Q2", func(t *testing.T, r *Run) {
			o := r.find(t, 0, func(o *Op) bool { return gave("LRANGE")(o) && len(o.Elements) > 1 })
			o.Elements = append(slices.Clone(o.Elements), o.Elements[0])
		}},
		{"job lost from the processing list", "Q3", func(_ *testing.T, r *Run) {
			o := r.final("{jobs}:active", "")
			o.Elements = o.Elements[1:]
		}},
		{"pop finds nothing", "Q3", func(t *testing.T, r *Run) {
			for i := range r.Ops {
				if o := &r.Ops[i]; gave("LPOP")(o) && i%7 == 0 {
					o.Elements = nil // some of the lists still had other elements
				}
			}
		}},
		{"LREM finds nothing", "Q3", func(t *testing.T, r *Run) { r.find(t, 20, counted("LREM")).N = 0 }},
		{"more gone than taken", "Q3", func(t *testing.T, r *Run) {
			for i := range r.Ops {
				if o := &r.Ops[i]; o.Verb == "LPOP" && o.Class != Done {
					o.Class = Refused
				}
			}
		}},
		{"list out of order", "Q4", func(t *testing.T, r *Run) {
			o := r.find(t, 0, func(o *Op) bool { return gave("LRANGE")(o) && len(o.Elements) > 4 })
			o.Elements = slices.Clone(o.Elements)
			slices.Reverse(o.Elements)
		}},
		{"pop out of turn", "Q4", func(t *testing.T, r *Run) {
			o := r.find(t, 0, func(o *Op) bool { return gave("LRANGE")(o) && o.Key == "jobs:list" && len(o.Elements) > 4 })
			pop := func(e Element) *Op {
				return r.find(t, 0, func(o *Op) bool { return gave("LPOP")(o) && o.Elements[0] == e })
			}
			first, last := pop(o.Elements[0]), pop(o.Elements[len(o.Elements)-1])
			first.Elements, last.Elements = last.Elements, first.Elements
		}},
		{"score ignored", "Q4", func(_ *testing.T, r *Run) {
			for i := range r.Ops {
				if o := &r.Ops[i]; o.Verb == "ZADD" {
					o.Score = -o.Score
				}
			}
		}},
	}
}

func hashPlants() []plant {
	register := func(o *Op) bool { return gave("HGET")(o) && o.Field == "r0" }
	return []plant{
		{
			"value that nobody wrote",
			"H1",
			func(t *testing.T, r *Run) { r.find(t, 20, register).Elements = []Element{{Value: Value("nobody", 1)}} },
		},
		{"old value", "H1", func(t *testing.T, r *Run) { r.find(t, 60, register).Elements = r.find(t, 20, register).Elements }},
		{"HSET forgotten", "H1", func(_ *testing.T, r *Run) {
			for i := range r.Ops {
				if o := &r.Ops[i]; register(o) {
					o.Elements = nil
				}
			}
		}},
		{"HDEL forgotten", "H1", func(t *testing.T, r *Run) {
			for i := range r.Ops {
				if o := &r.Ops[i]; o.Verb == "HDEL" {
					o.Class = Refused
				}
			}
		}},
		{"two increments are one", "H2", func(t *testing.T, r *Run) {
			r.find(t, 20, func(o *Op) bool { return o.Verb == "HINCRBY" && o.Class == Done }).N--
		}},
		{"increment lost in the end", "H2", func(_ *testing.T, r *Run) { r.final("jobs:hash", "n0").Elements = []Element{{Value: "7"}} }},
		{
			"counted more than was sent",
			"H2",
			func(_ *testing.T, r *Run) { r.final("jobs:hash", "n0").Elements = []Element{{Value: "100000"}} },
		},
		{"counter gone", "H2", func(_ *testing.T, r *Run) { r.final("jobs:hash", "n0").Elements = nil }},
	}
}

// TestJobsPlanted: every false answer that is planted into a run about lists, hashes and sets is
// reported by the right checker.
func TestJobsPlanted(t *testing.T) {
	suite.Long(t, "it judges a run for each planted fault")
	truths := []*Run{play(t, jobScene(3)), play(t, jobScene(4))}
	for _, p := range slices.Concat(elementPlants(), hashPlants()) {
		p.found(t, truths, p.checker, func(r *Run) *Verdict { return Judge(r, jobLimits()) })
	}
}
