package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cluster/facts"
)

func TestFitness(t *testing.T) {
	graded := func(grade facts.Grade, measured time.Duration) func(*rig) {
		return func(r *rig) { r.Shards[0].Replicas[2].Fitness = facts.Fitness{Grade: grade, Measured: measured} }
	}
	for _, c := range []struct {
		findings string
		survives int
		change   func(*rig)
	}{
		{"[]", 1, graded(facts.Behind, time.Second)},
		{"[node c has a slow disk, whose syncs take 300ms]", 1, graded(facts.SlowDisk, 300*time.Millisecond)},
		{"[]", 1, graded(facts.Distant, time.Second)},
		{"[node c cannot send large messages to its peers]", 1, graded(facts.Blocked, 0)},
		{"[node c is at least 40s behind fewer than 3", 0, graded(facts.Lagging, 40*time.Second)},
		{"[node c has a disk that has not answered for 3m0s fewer than 3", 0, graded(facts.Stalled, 3*time.Minute)},
		{"[node a has a slow disk, whose syncs take 1s]", 1, func(r *rig) { r.Nodes[0].SyncTime = time.Second }},
		{"[node a has a disk that has hung for at least 9s of the last 30s]", 1, func(r *rig) {
			r.Nodes[0].DiskLost = 9 * time.Second
		}},
		{"[]", 1, func(r *rig) {
			r.Shards[0].Replicas = on(0, 1, 2, 3)
			r.Shards[0].Replicas[3].Loading = true
			r.Shards[0].Replicas[3].Fitness.Grade = facts.Lagging
		}},
	} {
		n := nodeWith(t, c.change)
		list := Findings(n)
		survives, _ := Survives(n.Topology.Load())
		if !strings.HasPrefix(fmt.Sprint(list), c.findings) || survives != c.survives {
			t.Errorf("got %v and %d spare nodes, want %s and %d", list, survives, c.findings, c.survives)
		}
		for _, f := range list {
			if f.Advice == "" || strings.Contains(f.Advice, "rebalance") {
				t.Errorf("%s: the advice is %q", f, f.Advice)
			}
		}
	}
}
