package simulation

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/tests/history"
)

const (
	// A shard pauses if it answers no write for longer than plannedPause. A fault of a minority may
	// cause one pause, of up to faultPause.
	plannedPause = time.Second
	faultPause   = 10 * time.Second
	// writeEvery is how often each shard gets a write, whether or not the last one was answered.
	writeEvery = 100 * time.Millisecond
	megabit    = 125_000 // bytes
	forever    = 24 * time.Hour
)

// greyCluster is a cluster under a steady load, which records when each shard answers writes.
type greyCluster struct {
	*backlog
	keys    []string      // a key of each shard
	healed  chan struct{} // closed to end the faults of disks
	writers sync.WaitGroup

	mu       sync.Mutex    // guards answered
	answered [][]time.Time // by shard
}

// withLoad runs a test on a cluster whose leaders are spread. Afterwards all replicas must agree,
// and have every answered write. Each node has a zone of its own name.
func withLoad(t *testing.T, seed uint64, shards int, test func(*greyCluster)) {
	c := planCluster(t, seed, 3, shards, false)
	for _, n := range c.nodes {
		n.zone = n.name
	}
	if *logFlag {
		c.log = slog.New(slog.NewTextHandler(t.Output(), nil))
	}
	c.begin()
	defer c.Close()
	g := &greyCluster{
		backlog:  &backlog{Cluster: c, t: t, client: c.Client()},
		healed:   make(chan struct{}),
		answered: make([][]time.Time, shards),
	}
	for _, sh := range c.nodes[0].life().member.View().Shards {
		key := "k"
		for i := 0; machine.Slot([]byte(key)) < sh.Slots[0].From || machine.Slot([]byte(key)) > sh.Slots[0].To; i++ {
			key = fmt.Sprint("k", i)
		}
		g.keys = append(g.keys, key)
	}
	g.rebalance()
	ctx, stop := context.WithCancel(context.Background())
	finish := func() {
		stop()
		g.heal()
		g.writers.Wait()
	}
	defer finish()
	g.writers.Go(func() { g.load(ctx) })
	<-time.After(3 * time.Second)
	test(g)
	finish()
	g.agree()
	for shard, key := range g.keys {
		got, _ := g.must("INCRBY " + key + " 0").Int()
		if want := len(g.answered[shard]); int(got) < want {
			t.Errorf("shard %d has %d writes, and has answered %d", shard+1, got, want)
		}
	}
}

func (g *greyCluster) rebalance() {
	g.t.Helper()
	if err := g.nodes[0].life().member.Rebalance(g.within(time.Minute)); err != nil {
		g.t.Fatal(err)
	}
}

// load writes to each shard, through the nodes in turn.
func (g *greyCluster) load(ctx context.Context) {
	for turn := 0; ctx.Err() == nil; turn++ {
		for shard := range g.keys {
			g.writers.Go(func() { g.write(shard, turn%len(g.nodes)) })
		}
		<-time.After(writeEvery)
	}
}

func (g *greyCluster) write(shard, via int) {
	k := &client{c: g.Cluster, at: via, timeout: faultPause}
	defer k.hangUp()
	_, class, _ := k.Do(context.Background(), "INCR", g.keys[shard])
	if class == history.Refused {
		_, class, _ = k.Do(context.Background(), "INCR", g.keys[shard])
	}
	if class == history.Done {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.answered[shard] = append(g.answered[shard], time.Now())
	}
}

// fill writes a number of values to each shard, one after the other.
func (g *greyCluster) fill(values, size int) {
	for _, key := range g.keys {
		for i := range values {
			g.do(fmt.Sprintf("SET {%s}%d %s", key, i, strings.Repeat("v", size)))
			<-time.After(time.Millisecond)
		}
	}
}

// expect fails if the pauses of a shard during an action span more than the allowed time.
func (g *greyCluster) expect(allowed time.Duration, what string, action func()) {
	g.t.Helper()
	g.expectBeyond(plannedPause, allowed, what, action)
}

// expectBeyond is like expect, but only a gap of more than usual counts as a pause.
func (g *greyCluster) expectBeyond(usual, allowed time.Duration, what string, action func()) {
	g.t.Helper()
	began := time.Now()
	action()
	<-time.After(faultPause + time.Second)
	g.mu.Lock()
	defer g.mu.Unlock()
	for shard, times := range g.answered {
		var pauses []time.Duration
		var first, end time.Time // of the pauses
		last := began
		for _, at := range append(times, time.Now()) {
			if gap := at.Sub(last); gap > usual {
				pauses = append(pauses, gap.Round(time.Millisecond))
				first, end = cmp.Or(first, last), at
			}
			if at.After(last) {
				last = at
			}
		}
		if end.Sub(first) > allowed {
			g.t.Errorf("%s: shard %d paused for %v", what, shard+1, pauses)
		} else if len(pauses) > 0 {
			g.t.Logf("%s: shard %d paused within its limit, for %v", what, shard+1, pauses)
		}
	}
}

// links calls change for both directions between a node and each other node.
func (g *greyCluster) links(n *node, change func(from, to string)) {
	for _, o := range g.others(n) {
		change(n.name, o.name)
		change(o.name, n.name)
	}
}

func (g *greyCluster) others(n *node) (list []*node) {
	for _, o := range g.nodes {
		if o != n {
			list = append(list, o)
		}
	}
	return list
}

func (g *greyCluster) delay(n *node, roundTrip time.Duration) {
	g.links(n, func(from, to string) { g.net.Delay(from, to, roundTrip/2, 0) })
}

func (g *greyCluster) throttle(n *node, bytesPerSecond int) {
	g.links(n, func(from, to string) { g.net.Throttle(from, to, bytesPerSecond) })
}

func (g *greyCluster) slowDisk(n *node, syncTime time.Duration) {
	healed := g.healed
	n.fs.SetHook(func(op crashfs.Op) error {
		if op.Kind == crashfs.Sync {
			select {
			case <-time.After(syncTime):
			case <-healed:
			}
		}
		return nil
	})
}

func (g *greyCluster) heal() {
	g.net.HealAll()
	close(g.healed)
	g.healed = make(chan struct{})
}

// fallBehind restarts a node behind a slow link. It lacks 12 MB, which take about catchUp.
func (g *greyCluster) fallBehind(n *node, catchUp time.Duration, bySnapshot bool) {
	const values, size = 120, 100_000
	n.stop()
	g.fill(values/g.shards, size)
	if bySnapshot {
		g.dropLog()
	}
	g.throttle(n, values*size/int(catchUp.Seconds()))
	g.up(n)
}

// transfer asks the leader of the first shard to hand it to a node.
func (g *greyCluster) transfer(to *node) error {
	return g.Leader().life().member.Transfer(g.within(time.Minute), 1, to.life().member.ID())
}

// elections returns how many elections of shards the running nodes have won.
func (g *greyCluster) elections() (won int64) {
	for _, n := range g.nodes {
		for shard := range g.shards {
			won += n.life().member.Group(uint16(shard + 1)).Status().Elections
		}
	}
	return won
}

// leads reports whether a node leads a shard.
func (g *greyCluster) leads(n *node) bool {
	for shard := range g.shards {
		if n.life().member.Group(uint16(shard + 1)).Leads() {
			return true
		}
	}
	return false
}
