package cluster

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/group"
	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/slots"
)

// parentTimeout is how long a replica of a child waits for the local parent to reach the split,
// while the child serves on other nodes. Then the replica asks for a snapshot.
const parentTimeout = 3 * time.Second

// family is the group.Family of a node's shards.
type family struct{ node *Node }

func (f family) Shard(at int) *group.Group { return f.node.group(uint16(shardGroup + at)) }

func (f family) Saved(at int) bool {
	sp := f.node.host.committed.Load().origin(uint16(shardGroup + at))
	return sp != nil && sp.Phase == ""
}

// ownSlots returns the slots in the state of an open group, or nil if the state names none.
func (n *Node) ownSlots(group uint16) slots.Set {
	if host := n.splitters[group]; host != nil {
		return host.Slots()
	}
	return nil
}

// firstShards returns the shards with which this node starts a new cluster. Restored states may
// specify their slots.
func (n *Node) firstShards() []Placement {
	list := firstPlacement(n.identity.Shards, n.identity.NodeID)
	for i := range list {
		if own := n.ownSlots(list[i].Group); own != nil {
			list[i].Slots = slotRanges(own)
		}
	}
	return list
}

// openChildren opens the groups that splits have added. Every node has every group.
func (n *Node) openChildren(state *metaState) error {
	for sp := state.origin(uint16(n.ids())); sp != nil; sp = state.origin(uint16(n.ids())) {
		if err := n.openChild(sp); err != nil {
			return fmt.Errorf("add shard %d: %w", sp.To, err)
		}
	}
	return nil
}

// openChild creates and starts the group of a child. The node's identity counts the group before it
// can vote.
func (n *Node) openChild(sp *metaSplit) error {
	select {
	case n.splits.opening <- struct{}{}:
		defer func() { <-n.splits.opening }()
	case <-n.ctx.Done():
		return n.ctx.Err()
	}
	o, at := &n.options, int(sp.To)-shardGroup
	if o.Splits == nil {
		return errors.New("this node has no NodeOptions.Splits")
	}
	voters := sp.Voters
	if !slices.Contains(voters, n.identity.NodeID) {
		voters = nil
	}
	if err := store.BeginChild(o.FS, o.Dir, n.identity, n.logs.Group(sp.To), voters); err != nil {
		return err
	}
	if err := n.openGroup(sp.To, o.Splits.Host(at), o.Settled, false); err != nil {
		return err
	}
	g := n.group(sp.To)
	o.Splits.Opened(at, g)
	g.Start()
	n.shards.Add(1)
	n.running.Go(n.reconcilers[sp.To].run)
	n.learned()
	return nil
}

// tendSplit writes the snapshots that a split requires, and gets an unborn replica its initial
// state.
func (s *bundledShard) tendSplit() {
	n, g := s.node, s.group
	if g.SnapshotDue() && !g.Saving() {
		s.chore(&s.saving, s.saveAfterSplit)
	}
	sp := n.host.committed.Load().origin(s.id)
	if !g.Unborn() || g.Raft().LastIndex() == 0 || s.away() || sp != nil && n.group(sp.From).Splitting() {
		s.orphaned = time.Time{}
		s.asks.Store(false)
		return
	}
	if g.Raft().State() == raft.Leader {
		s.chore(&s.yielding, s.yield)
	}
	if g.HasBase() {
		s.asks.Store(false)
		s.chore(&s.recovering, g.Retry)
		return
	}
	if leader, _ := n.leaderOf(s.id); leader != "" && s.orphaned.IsZero() {
		s.orphaned = time.Now()
	}
	newcomer := sp != nil && !slices.Contains(sp.Voters, n.identity.NodeID)
	s.asks.Store(newcomer || !s.orphaned.IsZero() && time.Since(s.orphaned) >= parentTimeout)
}

func (s *bundledShard) saveAfterSplit() {
	n := s.node
	err := s.group.Snapshot()
	if err == nil {
		n.learned()
		return
	}
	if time.Since(s.complained) > time.Minute && n.ctx.Err() == nil {
		s.complained = time.Now()
		n.logger.Info("cannot write a snapshot after the split; retrying", "group", s.id, "error", err)
	}
	n.pause(lackPause)
}
