package cluster

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/slots"
)

// The replicas of a salvage may each end before or after a split. Every split that the meta group
// has begun counts as done, and states from before it are divided afterwards.

// slottedState is a state that can be salvaged from a cluster with splits.
type slottedState interface {
	journal.Divisible
	Slots() slots.Set
}

// discardState is a journal.State that keeps nothing.
type discardState struct{}

func (discardState) Restore(io.Reader) error         { return nil }
func (discardState) Commit([]byte) error             { return nil }
func (discardState) Split(journal.Split, bool) error { return nil }

// copiesOfShard returns the replicas of a shard whose states can be built. The shard's parent must
// be in s.Shards already.
func (s *Salvage) copiesOfShard(group uint16) ([]SalvagedCopy, error) {
	copies, sp := copiesOf(group, s.nodes), s.meta.origin(group)
	unsaved := func(c SalvagedCopy) bool { return !c.from.HasSnapshot(group) }
	if sp == nil || len(copies) > 0 && !slices.ContainsFunc(copies, unsaved) {
		return copies, nil
	}
	parents := s.Shards[sp.From-shardGroup].Copies
	var base *SalvagedCopy
	for i := 0; i < len(parents) && base == nil && !parents[i].undivided; i++ {
		switch err := parents[i].from.ReadChild(sp.From, sp.entry().Child, discardState{}); {
		case errors.Is(err, store.ErrChildBuilt):
			base = &parents[i]
		case err != nil:
			return nil, fmt.Errorf("%s: %w", parents[i].Dir, err)
		}
	}
	if base == nil {
		copies = slices.DeleteFunc(copies, unsaved)
	}
	for i := range copies {
		if unsaved(copies[i]) {
			copies[i].base = base
		}
	}
	if len(copies) == 0 && len(parents) > 0 && (base != nil || sp.Phase != "") {
		if base == nil {
			base = &parents[0]
		}
		copies = []SalvagedCopy{{Dir: base.Dir, Node: base.Node, base: base, undivided: true}}
	}
	return copies, nil
}

// build builds the state of a replica. If child is not 0, it builds the initial state of the child
// shard with that index instead.
func (s *Salvage) build(group uint16, c *SalvagedCopy, child int, into journal.State) error {
	if c.base != nil {
		if err := s.build(s.meta.origin(group).From, c.base, int(group)-shardGroup, into); err != nil {
			return err
		}
	}
	if !c.undivided {
		if err := c.from.ReadChild(group, child, into); errors.Is(err, store.ErrChildBuilt) {
			return nil
		} else if err != nil {
			return err
		}
	}
	state, ok := into.(slottedState)
	if !ok && len(s.meta.Splits) > 0 {
		return store.ErrNoSplits
	} else if !ok {
		return nil
	}
	for _, sp := range s.meta.Splits {
		e := sp.entry()
		if sp.From == group && sp.pendingFor(state.Slots()) {
			if err := state.Split(e, e.Child == child); err != nil || e.Child == child {
				return err
			}
		}
	}
	if child != 0 {
		return fmt.Errorf("no directory has the keys that shard %d gave to shard %d", group, child+shardGroup)
	}
	if own := state.Slots(); own != nil && !slices.Equal(slotRanges(own), s.meta.shard(group).Slots) {
		return fmt.Errorf("shard %d has the slots %s after a split that these nodes have no record of: add another directory", group, own)
	}
	return nil
}
