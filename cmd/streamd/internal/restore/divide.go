package restore

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/internal/slots"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/obstacles"
)

// evenSlots returns the slots of one of n shards of a new cluster.
func evenSlots(at, n int) slots.Set {
	return slots.Set{{First: at * slots.Count / n, Last: (at+1)*slots.Count/n - 1}}
}

// divide redistributes the built states over n shards of equal size.
func (b *builder) divide(n int) error {
	slices.SortFunc(b.shards, func(x, y shard) int { return x.own[0].First - y.own[0].First })
	even, states := len(b.shards) == n, []*machine.Machine(nil)
	for at, sh := range b.shards {
		even, states = even && slices.Equal(sh.own, evenSlots(at, n)), append(states, sh.Machine)
	}
	if even {
		return nil
	}
	if n > 1 {
		if err := refuseObstacles(states, n); err != nil {
			return err
		}
	}
	model, old := machine.EmptyOfAll(states), b.shards
	b.reset()
	step := b.Progress.Start("filled", "shards", int64(n))
	defer step.Stop()
	for at := range n {
		sh := shard{model.EmptyCopy(), evenSlots(at, n)}
		for _, from := range old { // all of them: a script may have left a key in the wrong shard
			if err := errors.Join(b.ctx.Err(), from.MoveKeys(sh.Machine, sh.own)); err != nil {
				return err
			}
		}
		b.shards, b.states[sh.Machine] = append(b.shards, sh), true
		step.Add(1)
	}
	return nil
}

func refuseObstacles(states []*machine.Machine, n int) error {
	var lines []string
	var more int64
	for _, m := range states {
		if m.Follows() {
			lines = append(lines, "the server was still following a Redis: "+
				"complete the migration with `streamd import --switch` first")
		}
		found := obstacles.All(m, nil)
		for _, o := range found.First {
			lines = append(lines, o.Reason+": "+o.Remedy)
		}
		more += found.Count - int64(len(found.First))
	}
	if lines == nil {
		return nil
	}
	slices.Sort(lines)
	if more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", more))
	}
	return fmt.Errorf("the keys cannot be divided among %d shards:\n  %s\nRestore without --cluster, "+
		"fix that on the server, stop it, and restore its directory",
		n, strings.Join(slices.Compact(lines), "\n  "))
}
