package group

import (
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// This file counts, for WAIT, how many other nodes have a write on their disks.

// maxRemembered is the minimum number of recent entries that frameIndex remembers.
const maxRemembered = 4096

// frameIndex maps each frame of this node to the log entry that contains it.
type frameIndex struct {
	mu   sync.Mutex        // guards list; no other lock is taken while it is held
	list []appliedProposal // ascending by seq and by index
}

// appliedProposal is a log entry that this node proposed and that was applied. seq is the sequence
// number of its last frame.
type appliedProposal struct{ seq, index uint64 }

// note remembers the newest entry that was applied.
func (w *frameIndex) note(seq, index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.list) >= 2*maxRemembered {
		w.list = append(w.list[:0], w.list[len(w.list)-maxRemembered:]...)
	}
	w.list = append(w.list, appliedProposal{seq, index})
}

// The method of returns the index of the entry that contains frame seq, or 0 if that entry is not
// applied yet. For a frame that is too old to be remembered it returns the index of a later entry:
// a node with that entry has the frame too.
func (w *frameIndex) of(seq uint64) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	i, _ := slices.BinarySearchFunc(w.list, seq, func(p appliedProposal, seq uint64) int {
		switch {
		case p.seq < seq:
			return -1
		case p.seq > seq:
			return 1
		}
		return 0
	})
	if i == len(w.list) {
		return 0
	}
	return w.list[i].index
}

// Copies implements journal.Group.
func (g *Group) Copies(seq uint64) (n int64) {
	settled, fate := g.proposals.fate(seq)
	term := g.term.Load()
	if !settled || fate != nil || term == 0 {
		return 0
	}
	index := uint64(1) // a client that has written nothing asks how many replicas there are
	if seq > 0 {
		if index = g.frameIndex.of(seq); index == 0 {
			return 0
		}
	}
	// Set first, so that an answer that arrives during the count is reported too.
	g.copiesWanted.Store(true)
	if p, ok := g.options.Peers.(interface{ Hurry() }); ok {
		p.Hurry()
	}
	for _, s := range g.configuration() {
		if s.ID == g.options.Node || s.Suffrage != raft.Voter {
			continue
		}
		if synced, _ := g.options.Peers.Copied(s.ID, term); synced >= index {
			n++
		}
	}
	return n
}

// copied is called when another replica has more on its disk than before. It wakes the host once if
// Copies was called since the last wake-up.
func (g *Group) copied() {
	if g.copiesWanted.Load() && g.copiesWanted.Swap(false) {
		g.options.Settled()
	}
}

// configuration returns the members of the group as this node's Raft knows them. It does not block.
func (g *Group) configuration() []raft.Server {
	f := g.raft.GetConfiguration()
	if f.Error() != nil {
		return nil
	}
	return f.Configuration().Servers
}

// IndexOf implements journal.Group.
func (g *Group) IndexOf(seq uint64) uint64 { return g.frameIndex.of(seq) }

// Applying implements journal.Group.
func (g *Group) Applying() uint64 { return g.applying.Load() }
