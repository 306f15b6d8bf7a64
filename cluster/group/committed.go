package group

import (
	"errors"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/journal"
)

func position(index uint64, c store.Chain) journal.Position {
	return journal.Position{Index: index, Link: [2]uint64{c.Proposer, c.Last}}
}

// AppliedPosition returns the position after the last committed entry that was applied. ok is false
// while this node has no state.
func (g *Group) AppliedPosition() (at journal.Position, ok bool) {
	g.applied.mu.Lock()
	defer g.applied.mu.Unlock()
	return position(g.applied.index, g.applied.chain), !g.unloaded.Load() && g.Lack() == nil
}

// SnapshotPosition returns the position of the newest snapshot, which is zero without one.
func (g *Group) SnapshotPosition() (journal.Position, error) {
	at, _, err := g.snapshotPosition()
	return at, err
}

// snapshotPosition is like SnapshotPosition, but also returns the index that Raft gave the
// snapshot.
func (g *Group) snapshotPosition() (_ journal.Position, index uint64, err error) {
	list, err := g.snapshots.List()
	if err != nil || len(list) == 0 {
		return journal.Position{}, 0, err
	}
	_, r, err := g.snapshots.Open(list[0].ID)
	if err != nil {
		return journal.Position{}, 0, err
	}
	defer func() { _ = r.Close() }() // it was only read
	at, err := store.ReadPosition(r)
	return position(at.Index, at.Chain), list[0].Index, err
}

// ReadCommitted visits the entries after a position, up to an applied index, until visit returns
// false. Entries that replicas skip come without ops. It returns journal.ErrGone if the entries
// were dropped, and journal.ErrDiverged for a position of another log.
func (g *Group) ReadCommitted(after journal.Position, upTo uint64, visit func(journal.Change) bool) error {
	index, err := g.nextAfter(after)
	if err != nil {
		return err
	}
	var log raft.Log
	for chain := (store.Chain{Proposer: after.Link[0], Last: after.Link[1]}); index <= upTo; index++ {
		e, err := g.storedEntry(index, &log)
		if err != nil {
			return err
		}
		var c journal.Change
		if e.Kind != 0 && chain.Counts(&e) {
			if c, err = changeOf(&e, &log); err != nil {
				return err
			}
		}
		c.At = position(index, chain)
		if !visit(c) {
			break
		}
	}
	return nil
}

func changeOf(e *store.Entry, log *raft.Log) (journal.Change, error) {
	if e.Kind != store.EntrySplit {
		return journal.Change{Ops: e.Ops}, nil
	}
	s, err := e.Split()
	return journal.Change{Split: &s, SplitMS: log.AppendedAt.UnixMilli()}, err
}

// storedEntry reads an entry into log, and decodes it. Raft's own entries have the kind 0.
func (g *Group) storedEntry(index uint64, log *raft.Log) (store.Entry, error) {
	switch err := g.logs.GetLog(index, log); {
	case errors.Is(err, raft.ErrLogNotFound):
		return store.Entry{}, journal.ErrGone
	case err != nil:
		return store.Entry{}, err
	case log.Type == raft.LogCommand:
		return store.DecodeEntry(log.Data)
	}
	first, err := g.logs.FirstIndex()
	if err == nil && (first == 0 || first > index) {
		err = journal.ErrGone // the log has answered with a placeholder for the end of a snapshot
	}
	return store.Entry{}, err
}

// nextAfter verifies a position, and returns the index of the first entry to read after it.
func (g *Group) nextAfter(at journal.Position) (next uint64, err error) {
	var log raft.Log
	for index := at.Index; index > 0; index-- { // search backwards for the last entry that was not skipped
		e, err := g.storedEntry(index, &log)
		switch {
		case errors.Is(err, journal.ErrGone):
			return g.behindSnapshot(at)
		case err != nil:
			return 0, err
		case e.Kind != 0 && at.Link == [2]uint64{e.Proposer, e.Last}:
			return at.Index + 1, nil
		case e.Kind == store.EntryStart:
			return 0, journal.ErrDiverged
		}
	}
	return at.Index + 1, nil
}

func (g *Group) behindSnapshot(at journal.Position) (next uint64, err error) {
	snapshot, index, err := g.snapshotPosition()
	if err == nil && snapshot.Link != at.Link {
		err = journal.ErrGone
	}
	return max(at.Index, snapshot.Index, index) + 1, err // all entries in between were skipped
}
