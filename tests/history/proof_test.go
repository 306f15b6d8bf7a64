package history

import (
	"bytes"
	"context"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/race"
	"github.com/streamd/streamd/tests/suite"
)

func testLimits() Limits {
	lim := DefaultLimits()
	lim.MinTerms, lim.MinDigests = 1, 2
	lim.MaxWait, lim.DoubtHorizon = time.Second, time.Second
	lim.Require = []string{"C1", "C2", "C3", "C4", "C5", "C6", "C7", "C8", "C9", "C10", "C11", "E1",
		"G1", "G2", "G3", "G4", "G5", "G6", "G7", "G8", "I1"}
	return lim
}

// skipWithDetector skips a slow test that has no other goroutines than TestCorrect and
// TestModelsCorrect. The runs without the race detector have it.
func skipWithDetector(t *testing.T) {
	t.Helper()
	if race.Enabled {
		t.Skip("too slow with the race detector")
	}
}

// TestCorrect: a correct server passes every checker, whatever the seed.
func TestCorrect(t *testing.T) {
	for seed := range suite.Pick[uint64](2, 6) {
		run := play(t, defaultScene(seed))
		v := Judge(run, testLimits())
		t.Log(v, v.Judged)
		if err := v.Err(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// TestSavedRun: a run that is saved and loaded is the same run.
func TestSavedRun(t *testing.T) {
	skipWithDetector(t)
	sc := defaultScene(1)
	sc.plan.Jobs = 2
	run := play(t, sc)
	run.Restarts = []Restart{{run.Final[0], run.Final[0]}}
	var buf bytes.Buffer
	if err := run.Save(&buf); err != nil {
		t.Fatal(err)
	}
	again, err := Load(&buf)
	if err != nil {
		t.Fatal(err)
	}
	if a, b := Judge(run, testLimits()), Judge(again, testLimits()); !reflect.DeepEqual(a.Judged, b.Judged) || !b.Passed() {
		t.Errorf("judged %v, after saving %v %v", a.Judged, b.Judged, b.Err())
	}
}

// plant is a lie told in a run that was true, and the checker that has to report it.
type plant struct {
	name    string
	checker string
	lie     func(t *testing.T, r *Run)
}

// clone copies what lies change.
func (r *Run) clone() *Run {
	c := &Run{Ops: slices.Clone(r.Ops), Events: slices.Clone(r.Events), Final: slices.Clone(r.Final)}
	state := func(s *StreamState) *StreamState {
		if s == nil {
			return nil
		}
		copied := *s
		copied.Groups = slices.Clone(s.Groups)
		return &copied
	}
	for i := range c.Ops {
		c.Ops[i].State = state(c.Ops[i].State)
		if m := c.Ops[i].Member; m != nil {
			copied := *m
			c.Ops[i].Member = &copied
		}
	}
	for i := range c.Final {
		streams := map[string]*StreamState{}
		for key, s := range c.Final[i].Streams {
			streams[key] = state(s)
		}
		c.Final[i].Streams = streams
	}
	return c
}

// noSuchOp is what find panics with.
const noSuchOp = "no such operation in the run"

// find returns the n-th operation that ok accepts.
func (r *Run) find(t *testing.T, n int, ok func(o *Op) bool) *Op {
	t.Helper()
	for i := range r.Ops {
		if ok(&r.Ops[i]) {
			if n--; n < 0 {
				return &r.Ops[i]
			}
		}
	}
	panic(noSuchOp)
}

func done(kind Kind) func(*Op) bool {
	return func(o *Op) bool { return o.Kind == kind && o.Class == Done && o.Key == "s0" }
}

// stream returns s0 of node n.
func (r *Run) stream(n int) *StreamState { return r.Final[n].Streams["s0"] }

// everywhere changes s0 on every node.
func (r *Run) everywhere(f func(s *StreamState)) {
	for n := range r.Final {
		f(r.stream(n))
	}
}

// drop takes entries [from, to) away, as if they had never been there.
func (s *StreamState) drop(from, to int) {
	s.Entries = slices.Delete(slices.Clone(s.Entries), from, to)
	s.Length = int64(len(s.Entries))
}

// middle returns an answered XADD whose entry is in the middle of what is left.
func (r *Run) middle(t *testing.T) *Op {
	t.Helper()
	e := r.stream(0).Entries[len(r.stream(0).Entries)/2]
	return r.find(t, 0, func(o *Op) bool { return o.Kind == Add && o.Class == Done && o.Value == e.Value })
}

func logPlants() []plant {
	return []plant{
		{"id backwards in the log", "C1", func(_ *testing.T, r *Run) {
			r.everywhere(func(s *StreamState) {
				s.Entries = slices.Clone(s.Entries)
				s.Entries[4], s.Entries[5] = s.Entries[5], s.Entries[4]
			})
		}},
		{"id backwards in time", "C1", func(t *testing.T, r *Run) {
			o := r.find(t, 50, done(Add))
			o.ID = ID{1, 1}
		}},
		{"acked entry lost from the middle", "C2", func(_ *testing.T, r *Run) {
			r.everywhere(func(s *StreamState) { n := len(s.Entries) / 2; s.drop(n, n+1) })
		}},
		{"acked entries lost from the suffix of one node", "C2", func(_ *testing.T, r *Run) {
			s := r.stream(2)
			s.drop(len(s.Entries)-3, len(s.Entries))
		}},
		{"stream lost by one node", "C2", func(_ *testing.T, r *Run) { delete(r.Final[1].Streams, "s0") }},
		{"more trimmed than XTRIM said", "C2", func(t *testing.T, r *Run) {
			for i := range r.Ops {
				if o := &r.Ops[i]; o.Kind == Trim && o.Key == "s0" {
					o.Class, o.N, o.Text = Done, 0, ""
				}
			}
		}},
	}
}

func entryPlants() []plant {
	return []plant{
		{"phantom", "C3", func(_ *testing.T, r *Run) {
			r.everywhere(func(s *StreamState) { s.Entries = slices.Clone(s.Entries); s.Entries[3].Value = Value("nobody", 1) })
		}},
		{"damaged value", "C3", func(_ *testing.T, r *Run) {
			r.everywhere(func(s *StreamState) { s.Entries = slices.Clone(s.Entries); s.Entries[3].Value += "0" })
		}},
		{"refused op visible", "C3", func(t *testing.T, r *Run) {
			value := r.middle(t).Value
			for i := range r.Ops {
				if o := &r.Ops[i]; o.Kind == Add && o.Value == value {
					o.Class, o.ID = Refused, ID{}
				}
			}
		}},
		{"seen before it was sent", "C3", func(t *testing.T, r *Run) {
			e := r.stream(0).Entries[len(r.stream(0).Entries)-1]
			o := r.find(t, 0, done(Range))
			o.Entries = append(slices.Clone(o.Entries), e)
		}},
		{"deleted entry back", "C3", func(t *testing.T, r *Run) {
			o := r.find(t, 5, func(o *Op) bool { return done(Del)(o) && o.N == 1 })
			e := r.find(t, 0, func(p *Op) bool { return p.Kind == Add && p.Class == Done && p.ID == o.IDs[0] })
			r.everywhere(func(s *StreamState) {
				s.Entries = append(slices.Clone(s.Entries), Entry{e.ID, e.Value})
				slices.SortFunc(s.Entries, func(a, b Entry) int { return a.ID.Compare(b.ID) })
				s.Length++
			})
		}},
		{"duplicate", "C4", func(_ *testing.T, r *Run) {
			r.everywhere(func(s *StreamState) {
				last := s.Entries[len(s.Entries)-1]
				s.Entries = append(slices.Clone(s.Entries), Entry{last.ID.next(), s.Entries[0].Value})
			})
		}},
		{"id reused", "C5", func(t *testing.T, r *Run) {
			o := r.find(t, 20, func(o *Op) bool { return done(Range)(o) && len(o.Entries) > 3 })
			o.Entries = slices.Clone(o.Entries)
			o.Entries[1].Value, o.Entries[2].Value = o.Entries[2].Value, o.Entries[1].Value
		}},
		{"answer with another id", "C5", func(t *testing.T, r *Run) {
			o := r.middle(t)
			o.ID = o.ID.next()
		}},
		{"producer reordered", "C6", func(_ *testing.T, r *Run) {
			r.everywhere(func(s *StreamState) {
				s.Entries = slices.Clone(s.Entries)
				seen := map[string]int{}
				for i, e := range s.Entries {
					p, _, _ := ParseValue(e.Value)
					if at, ok := seen[p]; ok {
						s.Entries[i].Value, s.Entries[at].Value = s.Entries[at].Value, s.Entries[i].Value
						return
					}
					seen[p] = i
				}
			})
		}},
	}
}

func readPlants() []plant {
	long := func(kind Kind) func(*Op) bool {
		return func(o *Op) bool { return done(kind)(o) && len(o.Entries) > 5 && !o.Follower }
	}
	return []plant{
		{"hole", "C7", func(t *testing.T, r *Run) {
			o := r.find(t, 10, long(Range))
			o.Entries = slices.Delete(slices.Clone(o.Entries), 2, 3)
		}},
		{"inversion", "C7", func(t *testing.T, r *Run) {
			o := r.find(t, 10, long(Read))
			o.Entries = slices.Clone(o.Entries)
			slices.Reverse(o.Entries)
		}},
		{"start left out", "C7", func(t *testing.T, r *Run) {
			o := r.find(t, 10, long(Range))
			o.Entries = o.Entries[1:]
		}},
		{"stale read", "C8", func(t *testing.T, r *Run) {
			o := r.find(t, 0, func(o *Op) bool { return long(Range)(o) && o.Count == 0 })
			o.Entries = o.Entries[:len(o.Entries)-3]
		}},
		{"stale empty read", "C8", func(t *testing.T, r *Run) {
			r.find(t, 10, long(Range)).Entries = nil
		}},
		{"old length", "C8", func(t *testing.T, r *Run) {
			var last *Op
			r.find(t, 0, func(o *Op) bool {
				if done(Len)(o) {
					last = o
				}
				return o == &r.Ops[len(r.Ops)-1]
			})
			last.N -= 40
		}},
		{"length too large", "C8", func(t *testing.T, r *Run) { r.find(t, 9, done(Len)).N = 1 << 20 }},
		{"last id back", "C8", func(t *testing.T, r *Run) {
			o := r.find(t, 5, func(o *Op) bool { return done(Info)(o) && o.Verb == "STREAM" })
			o.State.LastID = o.State.LastID.prev().prev()
			o.State.LastID.MS -= 1000
		}},
		{"delivery leaves out what is there", "C8", func(t *testing.T, r *Run) {
			r.find(t, 3, func(o *Op) bool { return done(ReadGroup)(o) && len(o.Entries) > 2 }).Entries = nil
		}},
		{"follower read going back", "C9", func(_ *testing.T, r *Run) {
			views := map[int64]int{}
			for i := range r.Ops {
				o := &r.Ops[i]
				if o.Kind != Range || !o.Follower || o.Class != Done || len(o.Entries) < 2 {
					continue
				}
				if views[o.Conn]++; views[o.Conn]%2 == 0 {
					o.MaxLagMS, o.Entries = 0, o.Entries[:1]
				}
			}
		}},
		{"follower too far behind", "C9", func(t *testing.T, r *Run) {
			o := r.find(t, 3, func(o *Op) bool { return done(Range)(o) && o.Follower && len(o.Entries) > 10 })
			o.Conn, o.Entries = -1, nil
		}},
		{"follower with a hole", "C9", func(t *testing.T, r *Run) {
			o := r.find(t, 3, func(o *Op) bool { return done(Range)(o) && o.Follower && len(o.Entries) > 10 })
			o.Entries = slices.Delete(slices.Clone(o.Entries), 4, 6)
		}},
	}
}

func clusterPlants() []plant {
	return []plant{
		{"digest mismatch under way", "C10", func(_ *testing.T, r *Run) {
			for i := range r.Events {
				if r.Events[i].Kind == Digest {
					r.Events[i].Digest = "other"
					return
				}
			}
		}},
		{"digest mismatch in the end", "C10", func(_ *testing.T, r *Run) { r.Final[2].Digest = "other" }},
		{"no progress in a fault", "C11", func(_ *testing.T, r *Run) {
			from, to := int64(0), int64(0)
			for i, e := range r.Events {
				if e.Kind == Heal && e.At > int64(5*time.Second) {
					for _, f := range r.Events[:i] {
						if f.Kind == Fault {
							from, to = f.At, e.At
						}
					}
				}
			}
			for i := range r.Ops {
				if o := &r.Ops[i]; o.Return > from && o.Invoke < to && o.Kind != Add {
					o.Class, o.Return = Open, 0
				} else if o.Return > from && o.Invoke < to {
					o.Class = Lost
				}
			}
		}},
		{"no write after a heal", "C11", func(_ *testing.T, r *Run) {
			var at int64
			for _, e := range r.Events {
				if e.Kind == Heal {
					at = e.At
				}
			}
			for i := range r.Ops {
				if o := &r.Ops[i]; o.Return > at && o.writes() {
					o.Class = Lost
				}
			}
		}},
		{"reply that never comes", "C11", func(t *testing.T, r *Run) {
			o := r.find(t, 7, done(Len))
			o.Return += int64(time.Minute)
		}},
		{"blocked readers not woken", "C11", func(_ *testing.T, r *Run) {
			// All of them: what one waited for may have been trimmed again before it could be missed.
			for i := range r.Ops {
				if o := &r.Ops[i]; done(Read)(o) && o.BlockMS > 0 {
					o.Entries, o.Return, o.BlockMS = nil, o.Return+int64(3*time.Second), 4000
				}
			}
		}},
	}
}

func replyPlants() []plant {
	return []plant{
		{"reply of another request", "E1", func(t *testing.T, r *Run) {
			r.find(t, 3, func(o *Op) bool { return o.Kind == Echo && o.Class == Done }).Text = "token-of-another"
		}},
		{"reply that is none", "E1", func(t *testing.T, r *Run) { r.find(t, 3, done(Len)).Malformed = true }},
		{"replies out of order", "E1", func(t *testing.T, r *Run) {
			o := r.find(t, 3, done(Len))
			o.Return += int64(time.Second)
		}},
		{"two entries for one token", "I1", func(t *testing.T, r *Run) {
			seen := map[string]bool{}
			o := r.find(t, 30, func(o *Op) bool {
				again := seen[o.Token]
				if o.Kind == Add && o.Class == Done && o.Token != "" {
					seen[o.Token] = true
				}
				return o.Kind == Add && o.Class == Done && again && o.Token != ""
			})
			o.ID = o.ID.next()
		}},
		{"token applied twice, both seen", "I1", func(t *testing.T, r *Run) {
			e := r.find(t, 30, func(o *Op) bool { return done(Add)(o) && o.Token != "" })
			r.everywhere(func(s *StreamState) {
				s.Entries = append(slices.Clone(s.Entries), Entry{s.LastID.next(), e.Value})
			})
		}},
		{"nodes differ", "G7", func(_ *testing.T, r *Run) {
			g := &r.stream(1).Groups[0]
			g.PEL = slices.Clone(g.PEL)
			g.PEL[0].Count++
		}},
		{"restart forgets", "G7", func(_ *testing.T, r *Run) {
			after := r.Final[0]
			s := *after.Streams["s0"]
			s.MaxDeleted = ID{}
			after.Streams = map[string]*StreamState{"s0": &s, "s1": after.Streams["s1"], "s2": after.Streams["s2"], "s3": after.Streams["s3"]}
			r.Restarts = []Restart{{r.Final[0], after}}
		}},
	}
}

func allPlants() []plant {
	return slices.Concat(logPlants(), entryPlants(), readPlants(), clusterPlants(), replyPlants(), groupPlants(), countPlants())
}

// reported tells the lie in a copy of a run that was true, and returns what the checker says of it; nil if the run has no place for the lie,
// or it contradicts nothing there.
func (p *plant) reported(t *testing.T, truth *Run, checker string, judge func(*Run) *Verdict) (said *Violation) {
	defer func() {
		if r := recover(); r != nil && r != noSuchOp {
			panic(r)
		}
	}()
	run := truth.clone()
	p.lie(t, run)
	v := judge(run)
	i := slices.IndexFunc(v.Violations, func(x Violation) bool { return x.Checker == checker })
	if i < 0 {
		return nil
	}
	return &v.Violations[i]
}

// found has a lie told in one true run after the other until it is reported: a read that leaves out what came while it was under way is no
// lie, for example.
func (p *plant) found(t *testing.T, truths []*Run, checker string, judge func(*Run) *Verdict) {
	t.Run(checker+" "+p.name, func(t *testing.T) {
		for _, truth := range truths {
			if said := p.reported(t, truth, checker, judge); said != nil {
				t.Log(*said)
				return
			}
		}
		t.Errorf("%s said nothing in %d runs", checker, len(truths))
	})
}

// TestPlanted: every lie is reported by the checker that is there for it.
func TestPlanted(t *testing.T) {
	suite.Long(t, "it judges a run for each planted fault")
	var truths []*Run
	for seed := range uint64(3) {
		sc := defaultScene(3 + seed)
		sc.plan.Clients = 6
		truths = append(truths, play(t, sc))
	}
	for _, p := range allPlants() {
		p.found(t, truths, p.checker, func(r *Run) *Verdict { return Judge(r, testLimits()) })
	}
}

// TestBuggyServer: a server that lies by itself is caught too.
func TestBuggyServer(t *testing.T) {
	suite.Long(t, "it judges a run for each planted fault")
	for bug, checker := range map[string]string{"delivered twice": "G2", "acknowledgements lost": "G3", "tokens forgotten": "I1"} {
		sc := defaultScene(7)
		sc.bug = bug
		if v := Judge(play(t, sc), testLimits()); v.Broken[checker] == 0 {
			t.Errorf("%s: %s said nothing: %v", bug, checker, v.Err())
		}
	}
	for bug, checker := range map[string]string{"pushed twice": "Q2", "popped twice": "Q2", "not counted": "H2", "done after INDOUBT": "Q3"} {
		sc := jobScene(7)
		sc.bug = bug
		if v := Judge(play(t, sc), jobLimits()); v.Broken[checker] == 0 {
			t.Errorf("%s: %s said nothing: %v", bug, checker, v.Err())
		}
	}
	for bug, checker := range map[string]string{"served after it left": "Q3", "last come, first served": "Q5"} {
		sc := waitScene(7)
		sc.bug = bug
		if v := Judge(play(t, sc), waitLimits()); v.Broken[checker] == 0 {
			t.Errorf("%s: %s said nothing: %v", bug, checker, v.Err())
		}
	}
}

// TestInvalid: a run in which too little happened has not passed.
func TestInvalid(t *testing.T) {
	sc := defaultScene(1)
	sc.length, sc.faults = 3*time.Second, false
	run := play(t, sc)
	lim := testLimits()
	if v := Judge(run, lim); v.Passed() || len(v.Broken) > 0 || len(v.Invalid) == 0 {
		t.Errorf("without faults: %v", v)
	}
	lim = DefaultLimits()
	lim.NoFaults = true
	if v := Judge(run, lim); !v.Passed() {
		t.Errorf("without faults, as wanted: %v", v.Err())
	}
	lim.MinOps = 1 << 30
	if v := Judge(run, lim); v.Passed() {
		t.Errorf("fewer operations than asked for: %v", v)
	}
	for i := range run.Ops {
		run.Ops[i].Class = Refused
	}
	if v := Judge(run, DefaultLimits()); v.Passed() || v.Acked > 0 {
		t.Errorf("nothing done: %v", v)
	}
	if v := Judge(&Run{}, DefaultLimits()); v.Passed() {
		t.Error("an empty run passed")
	}
}

// BenchmarkJudge judges 100,000 operations; the bar is 2 s an iteration.
func BenchmarkJudge(b *testing.B) {
	run := manyOperations(100_000)
	b.ReportAllocs()
	for b.Loop() {
		if v := Judge(run, testLimits()); len(v.Broken) > 0 {
			b.Fatal(v.Err())
		}
	}
}

// TestManyOperations: a history of that length is true to the checkers as a short one is.
func TestManyOperations(t *testing.T) {
	skipWithDetector(t)
	n := suite.Pick(20_000, 100_000)
	v := Judge(manyOperations(n), testLimits())
	if t.Log(v); len(v.Broken) > 0 || v.Ops < n {
		t.Error(v.Err())
	}
}

// manyOperations plays one client at a time, without a clock that anybody waits for.
func manyOperations(n int) *Run {
	var now int64
	rec := NewRecorder(func() int64 { now += 1_000_000; return now })
	plan := DefaultPlan(11, 16)
	w := NewWorkload(plan, rec)
	ctx, c := context.Background(), direct{newStore()}
	_ = w.Setup(ctx, c)
	workers := make([]*Worker, plan.Clients)
	for i := range workers {
		workers[i] = w.Worker(i, c, c)
	}
	for i := range n {
		workers[i%len(workers)].Step(ctx)
	}
	_ = w.Drain(ctx, c)
	run := rec.Run()
	state, _ := w.Collect(ctx, "n0", c)
	run.Final = []NodeState{state}
	return run
}
