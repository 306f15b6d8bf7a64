package group

import "errors"

// When a shard is moved away, its old node frees the shard's state to save memory. The node keeps
// the log, the vote and the snapshot, because Raft relies on everything that a replica has
// confirmed. Suppose the node forgot them and later got the shard again. Its vote could then give a
// majority of former members to a node that has been cut off since before the move. Besides, the
// removal that this node has heard of may never be committed. As long as the log is kept, nothing
// is lost: the state is rebuilt from the disk before another entry is applied.
//
// Once the removal is committed, the node releases the data too: bundles, state and applied
// entries. It keeps the vote and the end of the log. The state then returns only with a newer
// snapshot (lack.go).

// ErrReleased is the cause of a Lack after a shard has come back to this node, or after the node
// has deleted the shard's bundles to make room for a leader's snapshot.
var ErrReleased = errors.New("the shard's old data was deleted here, and the replica awaits a snapshot")

// HasState reports whether the host has a state that KeepState could free.
func (g *Group) HasState() bool { return !g.unloaded.Load() && (g.Applied() > 0 || g.Unsaved()) }

// IfUnloaded calls f with the newest committed entry that was seen, if the state is freed. The
// state is not built again before f has returned, and f may replace the snapshot.
func (g *Group) IfUnloaded(f func(committed uint64)) {
	g.applied.mu.Lock()
	defer g.applied.mu.Unlock()
	if g.unloaded.Load() {
		f(g.applied.index)
		g.noteSnapshot()
	}
}

// KeepState tells the host to keep the state of the shard in memory, or to free it. A leader always
// keeps it.
func (g *Group) KeepState(keep bool) {
	if g.unloaded.Load() != keep || g.Lack() != nil {
		return
	}
	g.applied.mu.Lock()
	defer g.applied.mu.Unlock()
	change := g.unload
	if keep {
		change = g.reload
	}
	if err := change(); err != nil {
		g.fatal(err)
	}
}

// unload frees the state, unless this node leads. The caller holds applied.mu.
func (g *Group) unload() error {
	if g.applied.index == 0 && !g.Unsaved() || g.unloaded.Load() {
		return nil
	}
	if g.applied.chain.Proposer == g.proposer { // the next leader may remove this node first
		if g.raftLeads.Load() || g.leading.Load() {
			return nil
		}
		g.host.Lead(false)
		last := g.proposals.last()
		g.proposals.doubt(last)
		g.proposals.lose(last)
		g.proposals.clean()
		g.applied.waits, g.applied.dropped = nil, last
	}
	g.reached.Store(0)
	g.unloaded.Store(true)
	return g.host.Restore(nil)
}

// reload builds the state again if it was freed. The caller holds applied.mu.
func (g *Group) reload() error {
	if !g.unloaded.Load() || g.Lack() != nil {
		return nil
	}
	return g.rebuild()
}
