package group

import (
	"errors"

	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/journal"
)

// The Raft group of a split's child is an ordinary group, and runs before the split. But its
// initial state is not empty: it is a part of the parent's state. Until a replica has that part or
// a snapshot, it has a Lack. So it stores entries and votes, but does not serve.

// unborn is the Lack of a replica that waits for its initial state. Any snapshot ends it.
var unborn = &Lack{&journal.LackError{Cause: errors.New("the shard has not got its keys from a split yet")}, 1}

// Unborn reports whether this replica waits for its initial state.
func (g *Group) Unborn() bool { return g.Lack() == unborn }

// Unsaved reports whether this is a replica of a child that has no snapshot yet.
func (g *Group) Unsaved() bool { return g.options.Child > 0 && g.snapshotIndex.Load() == 0 }

// HasBase reports whether Retry has a snapshot or a parent from which to build a child's state.
func (g *Group) HasBase() bool { return !g.Unsaved() || g.parent() != nil }

// parent returns the group whose snapshot and log can rebuild this child's initial state, or nil.
func (g *Group) parent() *Group {
	for at := range g.options.Child {
		if p := g.options.Family.Shard(at); p != nil && p.carries(g.options.Child) {
			return p
		}
	}
	return nil
}

// inherit builds the state of an unborn replica from its part of the parent's state, and from the
// log.
func (g *Group) inherit(part journal.Part) {
	g.applied.mu.Lock()
	defer g.applied.mu.Unlock()
	if !g.Unborn() {
		return
	}
	g.applied.part = part
	err := g.rebuild()
	g.applied.part = nil
	if err != nil {
		g.fatal(err)
	}
}

// loadBase builds the state to which the log is applied: see loadSnapshot. A child without a
// snapshot adopts the argument `part`, or else replays its parent. loadBase needs no lock.
func (g *Group) loadBase(into journal.State, part journal.Part) (at store.Position, index uint64, err error) {
	if at, index, err = g.loadSnapshot(into); err != nil || index > 0 || g.options.Child == 0 {
		return at, index, err
	}
	if heir, ok := into.(journal.SplitState); ok && part != nil {
		heir.Adopt(part)
		return at, 0, nil
	}
	parent := g.parent()
	if parent == nil {
		return at, 0, unborn
	}
	return at, 0, parent.loadPart(into, g.options.Child)
}

// loadPart builds the initial state of a child from this group's snapshot and log.
func (g *Group) loadPart(into journal.State, child int) error {
	newest := g.newestSnapshot()
	at, snapshot, err := g.loadBase(into, nil)
	if err == nil {
		replay := store.Replay{Into: into, Chain: at.Chain, Child: child}
		err = lackAt(1, g.logs.Entries(max(at.Index, snapshot)+1, g.splits[child].Load(), replay.Entry))
	}
	switch lack, lacks := errors.AsType[*Lack](err); {
	case errors.Is(err, store.ErrChildBuilt):
		return nil
	case lacks:
		return &Lack{lack.LackError, 1}
	case err == nil, g.newestSnapshot() != newest: // a newer snapshot has replaced the split entry
		return unborn
	}
	return err
}
