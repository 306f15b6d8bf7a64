package simulation

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/cluster/nettest"
	"github.com/streamd/streamd/tests/history"
	"github.com/streamd/streamd/tests/suite"
)

var (
	fromFlag  = flag.Uint64("from", 1, "first seed to run")
	runsFlag  = flag.Int("runs", 0, "how many seeds to run; 0: as many as there is time for")
	timeFlag  = flag.Duration("simulate", 0, "simulated time of trouble of each seed; 0: what suits the run")
	pauseFlag = flag.Duration("pause", 100*time.Millisecond, "simulated time between two commands of a client, on average")
	tinyFlag  = flag.Bool("tiny", false, "run all seeds with tiny bundles, not only every third")
	saveFlag  = flag.String("save", "", "directory where the histories of failed runs are saved")
)

// troubleTime returns how long the faults of a seed last. The full run has the race detector, which
// makes a simulation ten times as slow.
func troubleTime() time.Duration {
	return cmp.Or(*timeFlag, suite.Scale(2*time.Minute, 30*time.Second, 2*time.Minute))
}

// tiny reports whether a seed runs with tiny bundles.
func tiny(seed uint64) bool { return seed%3 == 0 || *tinyFlag }

// eachSeed runs a simulation with each of the seeds.
func eachSeed(t *testing.T, simulation func(*testing.T, uint64)) {
	someSeeds(t, suite.Scale(1, 1, 3), simulation)
}

// someSeeds is eachSeed with n seeds, unless -runs says otherwise.
func someSeeds(t *testing.T, n int, simulation func(*testing.T, uint64)) {
	if *runsFlag > 0 {
		n = *runsFlag
	}
	for i := range n {
		seed := *fromFlag + uint64(i)
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			nettest.Bubble(t, func(t *testing.T) { simulation(t, seed) })
		})
	}
}

// TestSimulation: under all faults, clients see what is promised.
func TestSimulation(t *testing.T) {
	someSeeds(t, suite.Pick(1, 3), func(t *testing.T, seed uint64) { simulate(t, seed, allTypes(seed, 1)) })
}

// TestSimulationOfShards: the same with three shards on three nodes.
func TestSimulationOfShards(t *testing.T) {
	suite.Long(t, "TestSimulation has the same faults")
	eachSeed(t, func(t *testing.T, seed uint64) { simulate(t, seed, allTypes(seed, 3)) })
}

// TestSimulationOfSplits: the same while two shards become five.
func TestSimulationOfSplits(t *testing.T) {
	suite.VeryLong(t, "TestSplitsUnderFaults has a lighter load")
	eachSeed(t, func(t *testing.T, seed uint64) {
		l := allTypes(seed, 2)
		l.splits = []facts.SlotRange{{From: 4096, To: 8191}, {From: 10000, To: 14000}, {From: 12000, To: 14000}}
		simulate(t, seed, l)
	})
}

// load is what the clients of a simulation do, and what is promised to them.
type load struct {
	shards int
	plan   history.Plan
	limits history.Limits
	steady bool // no clock jumps
	splits []facts.SlotRange

	headStart time.Duration // of the clients with odd numbers; the faults wait twice as long
}

// allTypes is a load on streams, and on the other types as job libraries use them.
func allTypes(seed uint64, shards int) load {
	l := load{shards: shards, plan: history.DefaultPlan(seed, 7), limits: history.DefaultLimits()}
	l.plan.Jobs, l.plan.Waiters, l.plan.BlockMS = 3, 10, 500
	l.limits.IdleSlack = -1 // clocks jump
	l.limits.Require = append(l.limits.Require, history.JobCheckers...)
	return l
}

func simulate(t *testing.T, seed uint64, l load) {
	c := newCluster(t, seed, 3, l.shards, tiny(seed))
	defer c.Close()
	c.Leader()
	work := history.NewWorkload(l.plan, c.rec)
	ctx, stop := context.WithCancel(context.Background())
	admin := c.Client()
	setup(t, work, admin)
	var wait sync.WaitGroup
	for i := range l.plan.All() {
		k := work.Worker(i, c.Client(), c.Reader(i%3))
		wait.Go(func() {
			rnd := rand.New(rand.NewPCG(seed, uint64(i)))
			if i%2 == 0 {
				time.Sleep(l.headStart)
			}
			for ctx.Err() == nil {
				k.Step(context.Background())
				<-time.After(time.Duration(rnd.Int64N(int64(2 * *pauseFlag))))
			}
		})
	}
	wait.Go(func() {
		b := &backlog{Cluster: c, t: t}
		for i, r := range l.splits {
			<-time.After(troubleTime() / 6)
			b.insistOnSplit(b.within(troubleTime()+time.Minute), r, uint16(l.shards+1+i))
		}
	})
	time.Sleep(2 * l.headStart)
	m := c.NewNemesis(seed)
	m.Steady = l.steady
	m.Run(troubleTime())
	<-time.After(3 * time.Second)
	stop()
	wait.Wait()
	var err error
	for range 100 {
		if err = work.Drain(context.Background(), admin); err == nil {
			break
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	<-time.After(2 * time.Second) // followers learn what is committed
	run := c.rec.Run()
	run.Final = finalStates(t, c, work)
	v := history.Judge(run, l.limits)
	if err := v.Err(); err != nil {
		t.Errorf("seed %d, %s: %v", seed, m, err)
		save(t, run, seed)
	}
	t.Logf("seed %d: %d ops, %d done, %d refused, %d uncertain, %d faults, %d bit, %d terms", seed, v.Ops, v.Acked, v.Refused, v.Uncertain,
		m.Faults, v.Bites, v.TermChanges)
}

// finalStates reads the state of each node. Tokens go on expiring when no client works, so a
// follower may lack the newest op. States that still differ after a second go to the judge.
func finalStates(t *testing.T, c *Cluster, work *history.Workload) []history.NodeState {
	for attempt := 1; ; attempt++ {
		var states []history.NodeState
		digests := map[string]bool{}
		for i, n := range c.nodes {
			state, err := work.Collect(context.Background(), n.name, c.Reader(i))
			if err != nil {
				t.Fatal(err)
			}
			states = append(states, state)
			digests[state.Digest] = true
		}
		if len(digests) == 1 || attempt == 10 {
			return states
		}
		<-time.After(110 * time.Millisecond)
	}
}

// setup retries: a leader that is a moment old may not be known to clients yet.
func setup(t *testing.T, work *history.Workload, c history.Client) {
	var err error
	for range 100 {
		if err = work.Setup(context.Background(), c); err == nil {
			return
		}
	}
	t.Fatal(err)
}

func save(t *testing.T, run *history.Run, seed uint64) {
	if *saveFlag == "" {
		return
	}
	f, err := os.Create(filepath.Join(*saveFlag, fmt.Sprintf("seed-%d.jsonl", seed)))
	if err == nil {
		err = run.Save(f)
	}
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		t.Error(err)
	}
}
