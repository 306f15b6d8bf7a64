package groups

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/streamd/streamd/internal/btrees"
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
	"github.com/streamd/streamd/tests/suite"
)

// withIndex makes sets with more than few groups use an index.
func withIndex(t testing.TB, few int) {
	before := FewGroups
	FewGroups = few
	t.Cleanup(func() { FewGroups = before })
}

// withSteps lets Prepare make the index of sets with more than slow groups.
func withSteps(t testing.TB, slow int) {
	before := slowGroups
	slowGroups = slow
	t.Cleanup(func() { slowGroups = before })
}

// TestIndex compares the results of the index with those of a check of all groups, after random
// changes.
func TestIndex(t *testing.T) {
	withIndex(t, 1)
	t.Run("made at once", func(t *testing.T) { testIndex(t, func(*model) {}) })
	t.Run("made in steps", func(t *testing.T) {
		withSteps(t, 1)
		testIndex(t, func(m *model) {
			if m.rng.IntN(50) == 0 {
				m.set.index = nil // start again
			}
			m.set.Prepare(m.rng.Int64N(3), 1+m.rng.IntN(2))
		})
	})
}

func testIndex(t *testing.T, prepare func(*model)) {
	for seed := range suite.Pick[uint64](2, 8) {
		m := newModel(seed)
		for step := range 600 {
			prepare(m)
			err := m.step()
			if err == nil && step%5 < 2 { // leave a part of the index for the next steps
				err = m.compare()
			}
			if err == nil && step%5 == 0 {
				err = m.compareIndex()
			}
			if err != nil {
				t.Fatalf("seed %d, step %d: %v", seed, step, err)
			}
		}
	}
}

func (m *model) compareIndex() error {
	g, mg := m.pickGroup()
	dues := g.Dues()
	err := error(nil)
	g.ByDue(noSince-1, func(p Pending) bool {
		if !dues.Next() || dues.Pending() != p {
			err = fmt.Errorf("the cursor over what is due misses %+v", p)
		}
		return err == nil
	})
	if err == nil && dues.Next() {
		err = fmt.Errorf("it has %+v, too", dues.Pending())
	}
	if err != nil {
		return err
	}
	id, idleMS := m.pickID(mg), 1+m.rng.Int64N(20)
	for _, unlessIdle := range []bool{false, true} {
		needs, last, idle := false, stream.MaxID, map[string]bool{}
		m.set.Ascend(func(g *Group) bool {
			if g.Idle() {
				idle[string(g.Name())] = true
			}
			if !unlessIdle || !g.Idle() {
				needs = needs || g.Needs(id)
				if g.LastID().Less(last) {
					last = g.LastID()
				}
			}
			return true
		})
		if got := m.set.Needs(id, unlessIdle); got != needs {
			return fmt.Errorf("Needs(%v, %v) is %v", id, unlessIdle, got)
		}
		if got := m.set.ReadTo(unlessIdle); got != last {
			return fmt.Errorf("ReadTo(%v) is %v, want %v", unlessIdle, got, last)
		}
		m.set.EachIdle(func(g *Group) { delete(idle, string(g.Name())) })
		if len(idle) > 0 {
			return fmt.Errorf("%v are idle, too", idle)
		}
	}
	due, late := m.set.Due(m.now), map[string]bool{}
	next, unasked := m.set.NextIdle(idleMS), int64(0)
	wrong := error(nil)
	m.set.Ascend(func(g *Group) bool {
		if g.Due(m.now) < due {
			wrong = fmt.Errorf("%q is due at %d, before %d", g.Name(), g.Due(m.now), due)
		}
		since, held := g.HeldBound()
		if held && g.Rules() != nil && g.Rules().VisibilityMS > 0 &&
			g.HeldSince(since)+g.Rules().VisibilityMS <= m.now || g.NumStuck() > 0 && g.Rules() != nil {
			late[string(g.Name())] = true
		}
		if !g.Idle() && g.home.AskedMS(g)+idleMS < next {
			wrong = fmt.Errorf("%q is idle before %d", g.Name(), next)
		}
		if !g.Idle() && g.home.AskedMS(g)+idleMS <= m.now {
			unasked++
		}
		return true
	})
	if wrong != nil {
		return wrong
	}
	before := ""
	m.set.EachDue(m.now, func(g *Group) {
		if string(g.Name()) < before {
			wrong = fmt.Errorf("%q comes after %q", g.Name(), before)
		}
		before = string(g.Name())
		delete(late, before)
	})
	if len(late) > 0 {
		return fmt.Errorf("%v have something to do, too", late)
	}
	if m.rng.IntN(10) == 0 {
		if got := m.set.Disregard(idleMS, m.now); got != unasked {
			return fmt.Errorf("%d groups are idle from now on, want %d", got, unasked)
		}
		for name, mg := range m.groups {
			mg.ext.idleMS = m.set.Get([]byte(name)).ext.idle()
		}
	}
	return wrong
}

func (x *extension) idle() int64 {
	if x == nil {
		return 0
	}
	return x.idleMS
}

// TestManyGroupsAreNotLookedAt: an op on one of very many groups does not check the others.
func TestManyGroupsAreNotLookedAt(t *testing.T) {
	x := New()
	const many = 1000
	for i := range many {
		g := x.Create(fmt.Appendf(nil, "g%03d", i), stream.MinID, 0)
		g.SetRules(&policy.GroupRules{VisibilityMS: 30_000})
		c := g.AddConsumer([]byte("c"), 1)
		g.SetLastID(stream.ID{MS: 5})
		g.Put(stream.ID{MS: 5}, c, int64(1000+i), 1)
	}
	looked := 0
	x.EachDue(31_005, func(*Group) { looked++ })
	if looked != 6 {
		t.Errorf("%d groups are looked at, 6 have something due", looked)
	}
	id := stream.ID{MS: 5}
	for i := range many {
		if !x.Needs(id, false) {
			t.Fatalf("nobody needs an entry that %d groups have", many-i)
		}
		x.Get(fmt.Appendf(nil, "g%03d", i)).Ack(id)
	}
	if x.Needs(id, false) || len(x.index.uncounted) > 0 || len(x.index.pending) > 0 {
		t.Errorf("an entry is needed that all have acknowledged (%d groups are not counted)", len(x.index.uncounted))
	}
}

// TestGroupsWithoutRulesNeedNoIndex: XCFGSET needs no index for a stream whose groups have no
// rules.
func TestGroupsWithoutRulesNeedNoIndex(t *testing.T) {
	withIndex(t, 1)
	x := New()
	x.Create([]byte("a"), stream.MinID, 0)
	x.Create([]byte("b"), stream.MinID, 0)
	if due := x.Due(1); due != noTime || x.index != nil {
		t.Errorf("due at %d, index %v", due, x.index)
	}
}

func TestUpdateLeavesImagesAlone(t *testing.T) {
	x := sampleSet()
	before := x.Encode(nil)
	image := x.Freeze()
	x.Create([]byte("new"), stream.MinID, 0) // the set owns it already
	visited := 0
	x.Update(func(g *Group) {
		g.SetAskedMS(77)
		visited++
	})
	if visited != x.Len() {
		t.Errorf("%d of %d groups are visited", visited, x.Len())
	}
	x.Ascend(func(g *Group) bool {
		if g.ext.askedMS != 77 {
			t.Errorf("%q has not changed", g.Name())
		}
		return true
	})
	if !bytes.Equal(image.Encode(nil), before) {
		t.Error("the image has")
	}
}

// TestPrepareTakesSteps: groups may come, go and change while Prepare makes the index.
func TestPrepareTakesSteps(t *testing.T) {
	withSteps(t, 100)
	x := New()
	name := func(i int) []byte { return fmt.Appendf(nil, "g%04d", i) }
	for i := range 1000 {
		x.Create(name(2*i), stream.MinID, 0).AddConsumer([]byte("c"), int64(1+i))
	}
	if x.NextIdle(50) != 0 || x.index != nil {
		t.Fatal("a question makes the index at once")
	}
	steps := 1
	for ; x.Prepare(50, 100); steps++ {
		had := 0
		if x.index.asked != nil {
			had = btrees.Of(x.index.asked).Len()
		}
		if most := 105 * steps; len(x.index.places)+had > most {
			t.Fatalf("%d places and %d times after %d steps", len(x.index.places), had, steps)
		}
		x.Create(name(80*steps+1), stream.MinID, 0).AddConsumer([]byte("c"), 5000)
		x.Destroy(name(1998 - 2*steps))
		g := x.Get(name(1000 + 2*steps))
		g.See(g.Consumer([]byte("c")), 5000)
	}
	if steps < 20 {
		t.Errorf("%d steps", steps)
	}
	if next := x.NextIdle(50); next > 51 || next == 0 && x.unprepared(50) {
		t.Errorf("the first is idle at %d", next)
	}
	if err := x.Check(); err != nil {
		t.Error(err)
	}
}
