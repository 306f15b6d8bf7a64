package groups

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/stream"
)

// modelExtension is a simple model of an extension.
type modelExtension struct {
	options  policy.Values
	rules    *policy.GroupRules
	counters Counters
	askedMS  int64
	idleMS   int64
	began    stream.ID
	start    stream.ID
	restarts []restart // all of them, never merged
	passed   map[stream.ID]bool
}

// moved removes the ids that LastID has passed.
func (x *modelExtension) moved(last stream.ID) {
	maps.DeleteFunc(x.passed, func(id stream.ID, _ bool) bool { return !last.Less(id) })
}

// stepOptions makes a random change of the parts of a group that Redis does not have, except for
// retries.
func (m *model) stepOptions(g *Group, mg *modelGroup) {
	x := &mg.ext
	switch m.rng.IntN(10) {
	case 0:
		x.options = policy.Values{}
		if m.rng.IntN(2) == 0 {
			x.options = x.options.With(policy.Visibility, "30s")
		}
		g.SetOptions(x.options)
	case 1:
		x.rules = nil
		if m.rng.IntN(2) == 0 {
			x.rules = &policy.GroupRules{VisibilityMS: m.now}
		}
		g.SetRules(x.rules)
	case 2:
		x.counters.Retried++
		g.Counters().Retried++
	case 3:
		x.askedMS = m.now
		g.SetAskedMS(m.now)
	case 4:
		r := restart{m.now, m.rng.Int64N(20)}
		if m.rng.IntN(8) == 0 {
			r.extraMS = math.MaxInt64
		}
		x.restarts = append(x.restarts, r)
		g.Restart(r.atMS, r.extraMS)
	case 5:
		mg.last = m.next
		x.moved(mg.last)
		g.SetLastID(mg.last)
	case 6:
		x.idleMS = m.now * m.rng.Int64N(2)
		g.SetIdle(x.idleMS)
	case 7:
		x.began = m.pickID(mg)
		g.SetBegan(x.began)
		x.start = m.pickID(mg)
		g.SetStart(x.start)
		m.marks = Marks{HeldTo: m.pickID(mg), Review: x.began}
		m.set.Marks = m.marks
	default:
		id := m.pickID(mg)
		if m.rng.IntN(2) == 0 {
			id = stream.ID{MS: m.next.MS + m.rng.Uint64N(20), Seq: m.rng.Uint64N(3)}
		}
		if mg.last.Less(id) {
			x.passed[id] = true
		}
		g.PassOver(id)
	}
}

// compare returns an error if the extension of a group differs from the model.
func (x *modelExtension) compare(g *Group) error {
	asked := x.askedMS
	g.Ascend(func(c *Consumer) bool {
		asked = max(asked, c.SeenMS)
		return true
	})
	switch {
	case !g.Options().Equal(x.options) || g.Rules() != x.rules:
		return fmt.Errorf("options %v, rules %v, want %v, %v", g.Options(), g.Rules(), x.options, x.rules)
	case g.Counted() != x.counters:
		return fmt.Errorf("counters are %+v, want %+v", g.Counted(), x.counters)
	case g.home.AskedMS(g) != asked || g.Idle() != (x.idleMS != 0 && asked < x.idleMS):
		return fmt.Errorf("asked at %d, idle %t, want %d, %d", g.home.AskedMS(g), g.Idle(), asked, x.idleMS)
	case g.Start() != x.start:
		return fmt.Errorf("start at %v, want %v", g.Start(), x.start)
	case g.Began() != x.began:
		return fmt.Errorf("began at %v, want %v", g.Began(), x.began)
	case g.PassesAny() != (len(x.passed) > 0) ||
		slices.ContainsFunc(slices.Collect(maps.Keys(x.passed)), func(id stream.ID) bool { return !g.PassesOver(id) }):
		return fmt.Errorf("passes over %v", x.passed)
	}
	return x.compareClock(g)
}

// compareClock checks HeldSince. After more than maxRestarts calls of Restart the result may be too
// late, but not after the last restart.
func (x *modelExtension) compareClock(g *Group) error {
	last := int64(math.MinInt64)
	times := []int64{0}
	for _, r := range x.restarts {
		times = append(times, r.atMS-7, r.atMS-1, r.atMS, r.atMS+1)
	}
	slices.Sort(times)
	for _, since := range times {
		want, end := since, since
		for _, r := range x.restarts {
			if want < r.atMS {
				want, end = min(later(want, r.extraMS), r.atMS), r.atMS
			}
		}
		got := g.HeldSince(since)
		if got < last || got < want || got > end || len(x.restarts) <= maxRestarts && got != want {
			return fmt.Errorf("what was delivered at %d is held since %d, want %d; after %v", since, got, want, x.restarts)
		}
		last = got
	}
	return nil
}
