package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/tests/suite"
)

const (
	stepDisk step = "disk operation"
	stepAny  step = "any moment"
)

var splitSteps = []step{
	stepAsked, stepBegun, stepOpened, stepPaused, stepCommitted, stepDivided, stepAdopted, stepResumed,
	stepSaving, stepSaved, stepDisk, stepAny,
}

// splitFaults strike the node that has reached a step, or others. Their number and that of the
// steps have no common divisor, so consecutive seeds try all pairs.
var splitFaults = []string{"kill", "power-cut", "power-cut-all", "isolate", "kill-leader", "isolate-leader", "one-way"}

// ambush waits for a node to pass a step.
type ambush struct {
	slow map[step]time.Duration // how long steps take, as with much data
	hit  chan *node

	mu   sync.Mutex // guards the fields below
	at   step
	skip int
}

func (a *ambush) arm(at step, skip int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.at = at
	a.skip = skip
	if len(a.hit) > 0 {
		<-a.hit
	}
}

func (a *ambush) passes(n *node, s step) {
	a.mu.Lock()
	hits := s == a.at && a.skip == 0
	if s == a.at {
		a.skip--
	}
	if hits {
		a.hit <- n
	}
	a.mu.Unlock()
	if s != stepDisk {
		<-time.After(a.slow[s] + time.Microsecond) // time passes only when the fault has begun
	} else if hits {
		runtime.Gosched() // the caller holds locks, which would stop the time
	}
}

// TestSplitsUnderFaults: whatever fails at whichever step, nothing answered is lost or doubled, no
// slot has two writers, and every split ends.
func TestSplitsUnderFaults(t *testing.T) {
	someSeeds(t, suite.Scale(3, 6, 36), func(t *testing.T, seed uint64) {
		rnd := rand.New(rand.NewPCG(seed, 0x5B))
		b := newSplittable(t, seed, []int{1, 3, 3, 3, 3, 3, 4, 5}[rnd.IntN(8)], rnd.IntN(3) == 0 || *tinyFlag)
		defer b.Close()
		a := &ambush{hit: make(chan *node, 1), slow: map[step]time.Duration{}}
		for _, s := range []step{stepCommitted, stepSaving} {
			a.slow[s] = time.Duration(rnd.IntN(2)*rnd.IntN(600)) * time.Millisecond
		}
		b.onStep.Store(new(a.passes))
		load, m := b.startSplitLoad(seed), b.NewNemesis(seed)
		defer load.end()
		<-time.After(500 * time.Millisecond)
		if rnd.IntN(2) == 0 {
			b.snapshot()
		}
		// The second split divides the child, or leaves two ranges to the parent.
		second := []facts.SlotRange{{From: 12288, To: 16383}, {From: 3000, To: 4000}}[rnd.IntN(2)]
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
		defer cancel()
		var asking sync.WaitGroup
		asking.Go(func() {
			defer cancel()
			<-time.After(time.Millisecond)
			b.insistOnSplit(ctx, upperHalf, 2)
			b.insistOnSplit(ctx, second, 3)
			if p := b.nodes[0].life(); p != nil && len(b.nodes) > 3 {
				_ = p.member.Rebalance(b.within(5 * time.Second)) // the moves go on if the node dies
			}
		})
		for _, n := range b.nodes[:rnd.IntN(2)*len(b.nodes)] {
			asking.Go(func() { n.keepSaving(ctx) })
		}
		for pair := int(seed); m.Faults < 4 && ctx.Err() == nil; pair = rnd.IntN(1 << 20) {
			m.strike(ctx, a, splitSteps[pair%len(splitSteps)], splitFaults[pair%len(splitFaults)])
		}
		asking.Wait()
		if rnd.IntN(4) == 0 {
			heal, _ := m.powerAll()
			heal()
		}
		load.judge()
		b.hasPolicy("all")
	})
}

// keepSaving asks for snapshots of the first shard, which are the base of its children.
func (n *node) keepSaving(ctx context.Context) {
	for ; ctx.Err() == nil; <-time.After(150 * time.Millisecond) {
		if p := n.life(); p != nil {
			_ = p.group.Snapshot() // a split refuses it
		}
	}
}

// insistOnSplit repeats the request at one node after the other, as an operator would.
func (b *backlog) insistOnSplit(ctx context.Context, r facts.SlotRange, want uint16) {
	var last string
	for i := 0; ctx.Err() == nil; i++ {
		if p := b.nodes[i%len(b.nodes)].life(); p != nil {
			attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
			group, err := p.member.Split(attempt, r, true)
			cancel()
			if err == nil && group == want {
				return
			}
			last = fmt.Sprintf("shard %d, %v, %+v", group, err, p.member.View().Split)
		}
		<-time.After(100 * time.Millisecond)
	}
	b.t.Errorf("the split of %v has not ended: %s", r, last)
}

// strike makes one fault at a step, or at any moment if no node gets there, and heals it.
func (m *Nemesis) strike(ctx context.Context, a *ambush, at step, name string) {
	for _, n := range m.c.nodes {
		n.fs.SetHook(func(crashfs.Op) error { a.passes(n, stepDisk); return nil })
		m.others(n, func(o *node) { m.c.net.Delay(n.name, o.name, time.Duration(m.rnd.IntN(5))*time.Millisecond, 0) })
	}
	n, skip, patience := m.any(), m.rnd.IntN(3), 3*time.Second
	switch at {
	case stepPaused, stepResumed: // only the leader gets there
		skip = 0
	case stepDisk:
		skip = m.rnd.IntN(300)
	case stepAny:
		patience = time.Duration(m.rnd.IntN(700)) * time.Millisecond
	}
	a.arm(at, skip)
	select {
	case n = <-a.hit:
	case <-time.After(patience):
		at = stepAny
	case <-ctx.Done():
		return
	}
	if m.rnd.IntN(3) == 0 { // while the messages of the step are under way
		<-time.After(time.Duration(m.rnd.IntN(15000)) * time.Microsecond)
	}
	m.c.t.Logf("%s: %s of %s", name, at, n.name)
	heal := func() { m.up(n) }
	m.Faults++
	switch name {
	case "kill":
		n.down(nil)
	case "power-cut":
		n.down(m.rnd)
	case "isolate":
		m.isolate(n)
		heal = func() {}
	default:
		heal, _ = faults()[name](m)
	}
	<-time.After(time.Duration(m.rnd.IntN(2500)) * time.Millisecond)
	m.c.net.HealAll()
	if next := m.leaderOrAny(); next.life() != nil && m.rnd.IntN(3) == 0 { // the late node is needed at once
		next.down(m.rnd)
		defer func() {
			<-time.After(time.Duration(m.rnd.IntN(5000)) * time.Millisecond)
			m.up(next)
		}()
	}
	heal()
}
