package machine

import (
	"fmt"
	"testing"

	"github.com/streamd/streamd/groups"
	"github.com/streamd/streamd/tests/suite"
)

// TestStreamStats compares the histograms with a count, while random ops change the streams: during
// the walk, after it, and in savepoints. In half of the runs, two groups are many.
func TestStreamStats(t *testing.T) {
	before := groups.FewGroups
	t.Cleanup(func() { groups.FewGroups = before })
	for seed := range suite.Pick[uint64](2, 6) {
		groups.FewGroups = []int{before, 1}[seed%2]
		x, gen := newWorld(t), newRandomOps(seed)
		some := func(n int) {
			for range n {
				x.do(gen.next())
			}
		}
		for round := range 60 {
			if round%3 == 0 {
				x.m.StopCounting()
				for i := range 300 { // keys for many buckets, and streams that are packed
					x.addEntry(fmt.Sprint("idle", i), uint64(round+1))
				}
			}
			for x.m.CountStreams(1) {
				some(3)
			}
			x.m.Savepoint()
			some(30)
			x.m.Rollback()
			some(30)
			x.m.CountStreams(1 << 30)
			for db, d := range x.m.dbs {
				var want StreamStats
				d.keys.each(func(o *Object) {
					if o.kind == TypeStream {
						want.count(o.Groups, 1)
					}
				})
				got := StreamStatsOf([]*Machine{x.m}, db)
				if got == nil && d.keys.n > 0 || got != nil && *got != want {
					t.Fatalf("seed %d, round %d, database %d: %v, counted %v", seed, round, db, got, want)
				}
			}
		}
	}
}
