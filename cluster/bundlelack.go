package cluster

import (
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/cluster/group"
)

// A replica with a group.Lack recovers in one of two ways. Either some node has the bundle after
// all, or the leader sends a snapshot that includes the entry which needs the bundle.
const (
	// lackPause is the time between two attempts, on either side.
	lackPause = time.Second
	// maxRebuildBackoff bounds the backoff between attempts to rebuild the state while nothing has
	// changed.
	maxRebuildBackoff = time.Minute
)

// tendDamage writes a snapshot when another bundle turns out to be beyond repair. Logged ops may
// have read that bundle, so no node could replay them after a restart of all nodes.
func (s *bundledShard) tendDamage() {
	n := s.node
	unhealed := n.unhealed.Load()
	if unhealed > 0 && s.files.Stats().Damaged == 0 {
		n.unhealed.CompareAndSwap(unhealed, 0)
	}
	if s.saving.Load() {
		return
	}
	if unhealed > s.unhealed {
		s.chore(&s.saving, func() {
			if err := s.group.Snapshot(); err != nil {
				n.logger.Info("cannot write a snapshot after a bundle was damaged", "group", s.id, "error", err)
			}
		})
	}
	s.unhealed = unhealed
}

// tendLack starts the recovery of this node's replica if it lacks a bundle. On a leader, it starts
// the recovery of such followers.
func (s *bundledShard) tendLack() {
	n := s.node
	if s.group.Lack() != nil && !s.group.Unborn() && !s.away() {
		s.chore(&s.recovering, s.overcomeLack)
		if s.group.Raft().State() == raft.Leader {
			s.chore(&s.yielding, s.yield)
		}
	}
	servers := n.reconcilers[s.id].servers.Load()
	if servers == nil || !s.group.Leads() {
		return
	}
	for _, sv := range *servers {
		needs := s.reportedBy(sv.ID).Needs
		// Raft itself sends a snapshot to a follower whose log is behind.
		if needs == 0 || s.group.SyncedBy(raft.ServerID(sv.ID)) < max(needs, s.group.Status().SnapshotIndex) {
			continue
		}
		if t := s.beginTransfer(sv.ID); t != nil {
			n.running.Go(func() {
				defer s.endTransfer(t)
				if err := s.rescue(t, raft.ServerID(sv.ID), needs); err != nil {
					n.logger.Debug("cannot yet send a snapshot to a node that lacks a bundle",
						"group", s.id, "node", sv.ID, "error", err)
				}
				n.pause(lackPause)
			})
		}
	}
}

// reportedBy returns the state that another node has last reported for its replica. It returns the
// zero value if that node is down.
func (s *bundledShard) reportedBy(id string) groupState {
	said := s.node.watch.said(id)
	if state := said.of(s.id); state != nil && s.node.alive(id) {
		return *state
	}
	return groupState{}
}

// overcomeLack fetches the missing bundle and rebuilds the state, until the replica applies entries
// again.
func (s *bundledShard) overcomeLack() {
	n, lack := s.node, s.group.Lack()
	if lack == nil || n.ctx.Err() != nil {
		return
	}
	if lacksMemory(lack) {
		s.awaitMemory()
		return
	}
	if !errors.Is(lack, group.ErrReleased) {
		n.logger.Error("this replica applies no entries and does not lead until it has the bundle or a newer snapshot",
			"group", s.id, "entry", lack.Index, "error", lack)
	}
	tried, wait := time.Now(), 4*lackPause
	for ; lack != nil; lack = s.group.Lack() {
		if s.snapshotIndex() >= lack.Index || s.ensureBundle(lack.Bundle) || time.Since(tried) >= wait {
			s.group.Retry()
			tried, wait = time.Now(), min(2*wait, maxRebuildBackoff)
		}
		if s.group.Lack() != nil && (!n.pause(lackPause) || s.away() || s.group.Unborn() || lacksMemory(s.group.Lack())) {
			return
		}
	}
	n.logger.Info("this replica applies entries again", "group", s.id)
}

// ensureBundle fetches a bundle unless this node has it, and reports whether the node has it
// afterwards.
func (s *bundledShard) ensureBundle(name bundles.Name) bool {
	return name != bundles.Name{} && (s.files.Has(name) || s.node.heal(s.node.ctx, name) == nil)
}

// yield hands Raft's leadership to a voter that has a state. A replica with a lack must be able to
// win an election, because it may be the only live one with the newest entries.
func (s *bundledShard) yield() {
	r := s.group.Raft()
	better := successorOrder(s.node, s.id, configuredServers(r))
	servers := slices.SortedStableFunc(slices.Values(r.GetConfiguration().Configuration().Servers),
		func(a, b raft.Server) int { return better(string(a.ID), string(b.ID)) })
	for _, sv := range servers {
		synced, _ := s.transport.Copied(sv.ID, r.CurrentTerm())
		if sv.Suffrage != raft.Voter || synced < r.CommitIndex() || s.reportedBy(string(sv.ID)).Applied == 0 {
			continue
		}
		s.transport.Handover()
		if s.group.Wait(r.LeadershipTransferToServer(sv.ID, sv.Address)) == nil {
			return
		}
	}
}

// rescue sends a follower a snapshot whose index is at least `needs`. It sends the bundles first.
func (s *bundledShard) rescue(t *catchUp, id raft.ServerID, needs uint64) error {
	term := s.group.Raft().CurrentTerm()
	if s.snapshotIndex() < needs {
		if err := s.group.Snapshot(); err != nil {
			return err
		}
	}
	meta, r, err := s.snapshots.ReadNewest()
	if err != nil || meta == nil {
		return err
	}
	defer func() { _ = r.Close() }() // it was only read
	snapshot := s.durable.Load()
	index, names := snapshot.index, snapshot.names
	switch {
	case index != meta.Index:
		return errOutdated
	case len(names) > 0:
		if err := s.pass(t, id, term, index, names); err != nil {
			return err
		}
	}
	// If the follower's log ended before the snapshot, its Raft would install the snapshot while
	// this node's Raft sends it entries.
	if synced, _ := s.transport.Copied(id, term); synced < index {
		return errors.New("its log has not reached the snapshot")
	}
	return s.transport.Offer(id, term, meta, r)
}
