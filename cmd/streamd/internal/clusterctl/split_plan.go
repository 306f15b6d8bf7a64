package clusterctl

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/admin"
)

// shardMap has the slots of each shard. Shard n is at index n-1.
type shardMap []slots.Set

// splitStep gives some slots of a shard to a new one.
type splitStep struct {
	from, to int
	slots.Range
}

func (s splitStep) slots() string { return fmt.Sprintf("%d-%d", s.First, s.Last) }

func shardMapOf(s *admin.ClusterStatus) (shardMap, error) {
	if len(s.Shards) == 0 {
		return nil, fmt.Errorf("the node has no shards yet: it waits for %s", cmp.Or(s.Waiting, "its cluster"))
	}
	m := make(shardMap, len(s.Shards))
	for i := range m {
		var err error
		if m[i], err = slots.Parse(strings.ReplaceAll(s.Shards[i].Slots, " ", ",")); err != nil || len(m[i]) == 0 {
			return nil, fmt.Errorf("cannot parse the slots %q of shard %d", s.Shards[i].Slots, i+1)
		}
	}
	return m, nil
}

// owner returns the shard that has all of r, or 0.
func (m shardMap) owner(r slots.Range) int {
	return 1 + slices.IndexFunc(m, func(set slots.Set) bool { return set.Covers(r) })
}

// upperHalf returns half as many slots as set has, from the end of its widest range. If that range
// is shorter, it returns all of it.
func upperHalf(set slots.Set) slots.Range {
	r := slices.MaxFunc(set, func(a, b slots.Range) int { return cmp.Or(a.Last-a.First-(b.Last-b.First), a.First-b.First) })
	r.First = max(r.First, r.Last+1-(set.Len()+1)/2)
	return r
}

// halvings returns the splits that halve the widest shard until there are n.
func (m shardMap) halvings(n int) (steps []splitStep) {
	for m = slices.Clone(m); len(m) < n; {
		r := upperHalf(slices.MaxFunc(m, func(a, b slots.Set) int { return a.Len() - b.Len() }))
		from := m.owner(r)
		m[from-1] = m[from-1].Without(r)
		m = append(m, slots.Set{r})
		steps = append(steps, splitStep{from, len(m), r})
	}
	return steps
}

// SplitRequest is what the command line asks for. Zero values were not given.
type SplitRequest struct {
	Shard, Shards int
	Slots         slots.Set // one range
}

// plan returns the splits that fulfil w, or says why none is needed.
func (m shardMap) plan(w SplitRequest) (steps []splitStep, done string, err error) {
	switch {
	case w.Shards == len(m):
		return nil, "the cluster has " + cli.Count(int64(len(m)), "shard", "shards") + " already", nil
	case w.Shards > len(m):
		return m.halvings(w.Shards), "", nil
	case w.Shards > 0:
		return nil, "", fmt.Errorf("the cluster has %d shards, and shards never merge", len(m))
	case w.Shard > len(m):
		return nil, "", cli.Usagef("there is no shard %d; `streamd cluster shards` lists them", w.Shard)
	case w.Slots != nil:
		return m.planSlots(w)
	case w.Shard == 0:
		return nil, "", nil
	case m[w.Shard-1].Len() == 1:
		return nil, "", fmt.Errorf("shard %d has only slot %d; XPARTITIONS spreads a queue over several slots",
			w.Shard, m[w.Shard-1][0].First)
	}
	return []splitStep{{w.Shard, len(m) + 1, upperHalf(m[w.Shard-1])}}, "", nil
}

func (m shardMap) planSlots(w SplitRequest) (steps []splitStep, done string, err error) {
	step := splitStep{m.owner(w.Slots[0]), len(m) + 1, w.Slots[0]}
	switch {
	case step.from == 0:
		return nil, "", fmt.Errorf(
			"cannot split: the slots are in several shards; `streamd cluster shards` shows where %s are",
			step.slots())
	case slices.Equal(m[step.from-1], w.Slots):
		return nil, fmt.Sprintf("the slots %s already form shard %d", step.slots(), step.from), nil
	case w.Shard != 0 && w.Shard != step.from:
		return nil, "", cli.Usagef("the slots %s are in shard %d, not in shard %d", step.slots(), step.from, w.Shard)
	}
	return []splitStep{step}, "", nil
}
