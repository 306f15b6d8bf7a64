package shard

import (
	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/server/machine"
)

// A cluster with several shards keeps its policies in the Raft group of its members. The leader of
// each shard copies the policies to the shard's own log. A revision number shows which policies are
// newer, because a new leader may know older policies than the previous leader did.

// loggedPolicies contains the policies in the state, and the journal index that must be settled
// before they count as committed. The index is 0 if they are known to be committed.
type loggedPolicies struct {
	list  policy.List
	index uint64
}

// ProposePolicies replaces the shard's policies by the cluster's, unless the shard already has the
// same or a later revision. It reports whether it replaced them.
func (s *Shard) ProposePolicies(all policy.List, nowMS int64) bool {
	if all.Revision <= s.Machine.Policies().Revision {
		return false
	}
	s.own.Reset()
	s.own.Kind, s.own.Args = machine.SetPolicies, append(s.own.Args, all.Append(nil))
	s.Propose(&s.own, nil, nowMS)
	_ = s.Commit() // cannot fail: a group takes every frame
	s.policies.Store(&loggedPolicies{s.Machine.Policies(), s.Index()})
	return true
}

// notePolicies is called when the group has changed the state.
func (s *Shard) notePolicies() {
	now, noted := s.Machine.Policies(), s.policies.Load()
	if noted == nil && now.Revision > 0 || noted != nil && (noted.index > 0 || noted.list.Revision != now.Revision) {
		s.policies.Store(&loggedPolicies{list: now})
	}
}

// Policies returns the cluster's policies that are in force here and committed. It returns an empty
// list while newer policies are not committed yet. It is safe without the lock.
func (s *Shard) Policies() policy.List {
	p := s.policies.Load()
	if p == nil {
		return policy.List{}
	}
	if settled, fate := s.journal.Settled(p.index); p.index > 0 && (!settled || fate != nil) {
		return policy.List{}
	}
	return p.list
}
