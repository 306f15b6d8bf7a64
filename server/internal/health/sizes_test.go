package health

import (
	"testing"

	"github.com/streamd/streamd/cluster/facts"
)

func TestSizes(t *testing.T) {
	for name, c := range map[string]struct {
		node        int
		limit, data int64
		findings    int
	}{
		"smaller":            {1, 500, 400, 1},
		"nearly equal":       {1, 950, 760, 0},
		"older release":      {1, 0, 400, 0},
		"the same maxmemory": {1, 850, 800, 0},
		"no common shard":    {4, 500, 400, 0},
	} {
		list := Findings(nodeWith(t, func(r *rig) {
			r.Nodes[0].Room = facts.Room{MemoryLimit: 1000, Max: facts.Size{Memory: 800}}
			r.Nodes[c.node].Room = facts.Room{MemoryLimit: c.limit, Max: facts.Size{Memory: c.data}}
		}))
		if len(list) != c.findings {
			t.Errorf("%s: %v", name, list)
		}
	}
}
