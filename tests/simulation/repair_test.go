package simulation

import (
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster"
	"github.com/streamd/streamd/cluster/facts"
	"github.com/streamd/streamd/tests/suite"
)

// TestRepairsBesideSplits: a node dies before or during two splits, so that its repair falls due
// before, during or after them. Then another zone fails, and all nodes come back.
func TestRepairsBesideSplits(t *testing.T) {
	suite.Long(t, "six nodes wait for a repair")
	someSeeds(t, suite.Scale(1, 1, 3), func(t *testing.T, seed uint64) {
		rnd := rand.New(rand.NewPCG(seed, 0x2E))
		upTo := func(ms int) time.Duration { return time.Duration(rnd.IntN(ms)) * time.Millisecond }
		c := planCluster(t, seed, 6, 1, seed%2 == 0 || *tinyFlag)
		c.repairAfter = 5 * time.Second
		for i, at := range rnd.Perm(len(c.nodes)) {
			c.nodes[at].zone = string("xyz"[i%3])
		}
		b := beginSplittable(t, c)
		defer b.Close()
		load := b.startSplitLoad(seed)
		defer load.end()
		v := b.spreadWithout(nil)
		name := v.Find(v.Shards[0].Replicas[rnd.IntN(3)].Node).Name
		victim := b.nodes[slices.IndexFunc(b.nodes, func(n *node) bool { return n.name == name })]
		a := &ambush{slow: map[step]time.Duration{stepCommitted: upTo(600), stepSaving: upTo(2000)}}
		b.onStep.Store(new(a.passes))

		var splitting sync.WaitGroup
		ctx, delay := b.within(2*time.Minute), upTo(7000)
		splitting.Go(func() {
			<-time.After(delay)
			b.insistOnSplit(ctx, upperHalf, 2)
			b.insistOnSplit(ctx, facts.SlotRange{From: 12288, To: 16383}, 3)
		})
		<-time.After(upTo(2000))
		victim.down(rnd)
		splitting.Wait()
		b.spreadWithout(victim)

		others := slices.DeleteFunc(slices.Clone(b.nodes), func(n *node) bool { return n.zone == victim.zone })
		zone := others[rnd.IntN(len(others))].zone
		others = slices.DeleteFunc(others, func(n *node) bool { return n.zone != zone })
		for _, n := range others {
			n.down(rnd)
		}
		for _, tag := range splitTags {
			b.must("SET k" + tag + " v")
		}
		for _, n := range append(others, victim) {
			b.up(n)
		}
		if rnd.IntN(2) == 0 { // the victim gets shards whose splits it has missed
			b.spreadWithout(nil)
			if err := victim.life().member.Rebalance(b.within(time.Minute)); err != nil {
				t.Error(err)
			}
		}
		load.judge()
	})
}

// spreadWithout waits until each shard has one voter in each of three zones, the meta group has at
// most two in a zone, and the dead node does not vote.
func (b *backlog) spreadWithout(dead *node) (v *cluster.View) {
	b.t.Helper()
	b.until("the replicas are spread over the zones", func() bool {
		v = b.Leader().life().member.View()
		for _, sh := range append([]cluster.ShardView{v.Meta}, v.Shards...) {
			votes := map[string]int{}
			for _, r := range sh.Replicas {
				if m := v.Find(r.Node); m != nil && r.Votes && (dead == nil || m.Name != dead.name) {
					votes[m.Zone]++
				}
			}
			product := votes["x"] * votes["y"] * votes["z"]
			if sh.Group == 0 && product != 4 || sh.Group > 0 && (product != 1 || len(sh.Replicas) != 3) {
				return false
			}
		}
		return v.Healthy
	})
	return v
}
