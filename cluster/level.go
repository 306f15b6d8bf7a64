package cluster

import (
	"context"
	"fmt"
	"time"
)

// FeatureLevel is the feature level of this program: it says which log entries, snapshots and
// messages the program understands. docs/internals/format/cluster.md lists what each level
// introduced. A release raises the level by one if it writes something that the previous release
// cannot read.
const FeatureLevel = 8

const (
	// firstLevel is the level of a new cluster. It is also the level of release 0.1.0, which
	// reports no level.
	firstLevel = 1
	// UsersLevel is the feature level that introduced the users of a cluster and the TLS ports of
	// its nodes.
	UsersLevel = 2
	// zonesLevel is the feature level that introduced zones and automatic repair.
	zonesLevel = 5
	// raiseWithin bounds one attempt to raise the cluster's level.
	raiseWithin = 10 * time.Second
	// peersWithin is how long a new cluster keeps its first level for NodeOptions.Peers that have
	// not joined yet. They may have older programs.
	peersWithin = 2 * time.Second
)

// LevelError says that a program is too old for its cluster.
type LevelError struct {
	Node             string // "": this node
	Cluster, Program int
}

func (e *LevelError) Error() string {
	who := "this node's program"
	if e.Node != "" {
		who = "the program of node " + e.Node
	}
	return fmt.Sprintf("the cluster has feature level %d, and %s knows %d: start it with a newer streamd", e.Cluster, who, e.Program)
}

// understood returns an error if a program of the given level cannot read what the cluster writes.
func (s *metaState) understood(node string, level int) error {
	level = max(level, firstLevel)
	if s.Level > level {
		return &LevelError{Node: node, Cluster: s.Level, Program: level}
	}
	return nil
}

// levelOf returns the feature level that a member has reported. It returns 0 while the member is
// silent, because the member may come back with another program. Called with watch.mu held.
func (n *Node) levelOf(id string) int {
	if id == n.identity.NodeID {
		return n.options.Level
	}
	p := n.watch.peers[id]
	if p == nil || time.Since(p.heardAt) >= suspectAfter {
		return 0
	}
	return max(p.status.Level, firstLevel)
}

// mayRise reports whether every member understands the next feature level after the cluster's.
func (n *Node) mayRise(s *metaState) bool {
	if s.Revision == 0 || s.Level >= n.options.Level {
		return false
	}
	if began := n.founded.Load(); began != nil && len(s.Nodes) < len(n.options.Peers) && time.Since(*began) < peersWithin {
		return false
	}
	n.watch.mu.Lock()
	defer n.watch.mu.Unlock()
	for _, m := range s.members() {
		if n.levelOf(m.ID) <= s.Level {
			return false
		}
	}
	return true
}

// raiseLevel raises the cluster's level towards the lowest level of its members, a step at a time.
// Only the leader of the meta group does so.
func (n *Node) raiseLevel(state *metaState) {
	if !n.host.leads.Load() || !n.mayRise(state) || !n.raising.CompareAndSwap(false, true) {
		return
	}
	n.running.Go(func() {
		defer n.raising.Store(false)
		ctx, cancel := context.WithTimeout(n.ctx, raiseWithin)
		defer cancel()
		for more := true; more; more = n.mayRise(n.host.committed.Load()) {
			err := n.host.propose(ctx, func(s *metaState) (*metaOp, error) {
				if !n.mayRise(s) { // a member with an older program has joined meanwhile
					return nil, nil
				}
				return &metaOp{Kind: metaRaise}, nil
			})
			if err != nil {
				n.logger.Info("cannot raise the cluster's feature level yet", "error", err)
				return
			}
		}
		n.logger.Info("the cluster's feature level is now the highest that all members support",
			"level", n.host.committed.Load().Level)
	})
}
