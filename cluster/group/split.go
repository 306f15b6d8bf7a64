package group

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/cluster/store"
	"github.com/streamd/streamd/internal/journal"
)

// This file is the parent's side of a split; birth.go is the child's.
//
// The leader stops as for a handover, and resumes with a split entry instead of the entry that
// begins a term. So every replica applies the split after its commit, to the same state.

const (
	// splitPoll is how often a split checks whether its leader serves again.
	splitPoll = 2 * time.Millisecond
	// splitWaitTimeout is how long a snapshot waits for the end of a split.
	splitWaitTimeout = 5 * time.Second
)

var errSplitUnsaved = errors.New("the shard is being split: it makes no snapshot before the new shard has one")

// Family connects a shard's group with the other shards of its node. It identifies shards by their
// indexes.
type Family interface {
	// Shard returns nil if the shard's group is not open.
	Shard(at int) *Group
	// Saved reports whether the split that made a shard is known to have ended.
	Saved(at int) bool
}

// LeadingTerm returns the term in which this node serves as the leader, or 0.
func (g *Group) LeadingTerm() uint64 {
	term := g.term.Load()
	if g.leading.Load() {
		return term
	}
	return 0
}

// Pauses reports whether this node leads, and has paused commands for a call of Split.
func (g *Group) Pauses() bool { return g.pauses.Load() && g.term.Load() != 0 }

// Splitting reports whether this replica is logging or applying a split.
func (g *Group) Splitting() bool { return g.Pauses() || g.dividing.Load() }

// Split logs a split, and returns when the host carries out commands again. The argument term is
// from LeadingTerm. After an error, the split may have been logged or not; it is never logged
// twice.
func (g *Group) Split(term uint64, s journal.Split) error {
	select {
	case g.handover <- struct{}{}:
		defer func() { <-g.handover }()
	default:
		return errTransferring
	}
	g.pauses.Store(true)
	defer g.pauses.Store(false)
	last, err := g.stopServing()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*g.options.Timing.Election)
	defer cancel()
	next := event{kind: stay}
	err = g.settle(ctx, last)
	if own := g.options.Splitter.Slots(); err == nil && (own == nil || own.Covers(s.Give[0])) {
		next.term, next.split = term, &s
	}
	g.event(next)
	for !g.leading.Load() && g.term.Load() == term {
		if !g.sleep(splitPoll) {
			return raft.ErrRaftShutdown
		}
	}
	if err == nil && g.splits[s.Child].Load() == 0 {
		return raft.ErrLeadershipLost
	}
	return err
}

// sleep reports whether the group is still open after d.
func (g *Group) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-g.closing:
		return false
	}
}

// applySplit divides the state, and gives the child its part. A child without entries may never
// have a replica here; if it does, it builds the part from the disk. The caller holds applied.mu.
func (g *Group) applySplit(e *store.Entry, index uint64) error {
	s, err := e.Split()
	if err != nil {
		return err
	}
	if g.options.Splitter == nil {
		return store.ErrNoSplits
	}
	g.dividing.Store(true)
	defer g.dividing.Store(false)
	part, err := g.options.Splitter.Split(s)
	if err != nil {
		return g.suspendOn(lackAt(index, err))
	}
	defer part.Release()
	if child := g.options.Family.Shard(s.Child); child != nil && child.Unborn() && child.raft.LastIndex() > 0 {
		child.inherit(part)
	}
	g.notePassed(s.Child, index)
	return nil
}

func (g *Group) notePassed(child int, index uint64) { g.splits[child].Store(index) }

// carries reports whether replaying the committed log from the snapshot reaches the split that
// creates a child.
func (g *Group) carries(child int) bool { return g.splits[child].Load() > g.snapshotIndex.Load() }

// childNeedsLog reports whether a snapshot would drop a split entry that a child still needs. The
// child needs the entry until it has its own snapshot on a majority of nodes, and on this node.
func (g *Group) childNeedsLog() bool {
	for at := range g.splits {
		if !g.carries(at) {
			continue
		}
		child := g.options.Family.Shard(at)
		if child == nil || !g.options.Family.Saved(at) || child.Unsaved() && child.Applied() > 0 {
			return true
		}
	}
	return false
}

// awaitChildren delays a snapshot that would be refused because a child still needs the log.
func (g *Group) awaitChildren() {
	for began := time.Now(); g.childNeedsLog() && time.Since(began) < splitWaitTimeout && g.sleep(startRetryDelay); {
	}
}

// SnapshotDue reports whether a split calls for a snapshot now. A child needs its first one. A
// parent's snapshot from before the split keeps the child's keys and bundles on the disk.
func (g *Group) SnapshotDue() bool {
	due := g.Unsaved()
	for at := range g.splits {
		due = due || g.carries(at)
	}
	return due && g.Applied() > 0 && !g.childNeedsLog()
}
