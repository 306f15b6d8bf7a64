package shard

import (
	"github.com/streamd/streamd/internal/library"
	"github.com/streamd/streamd/server/machine"
)

// The libraries of a cluster with several shards reach each shard as its policies do (policies.go).

// loggedLibraries contains the libraries in the state, and the journal index that must be settled
// before they count as committed. The index is 0 if they are known to be committed.
type loggedLibraries struct {
	all   library.Set
	index uint64
}

// ProposeLibraries replaces the shard's libraries by the cluster's, unless the shard already has
// the same or a later revision.
func (s *Shard) ProposeLibraries(all library.Set, nowMS int64) {
	if all.Revision <= s.Machine.Libraries().Revision {
		return
	}
	s.own.Reset()
	machine.LibraryOp(&s.own, library.Change{Mode: library.Flush, Add: all})
	s.Propose(&s.own, nil, nowMS)
	_ = s.Commit() // cannot fail: a group takes every frame
	s.libraries.Store(&loggedLibraries{s.Machine.Libraries(), s.Index()})
}

// noteLibraries is called when the group has changed the state.
func (s *Shard) noteLibraries() {
	now, noted := s.Machine.Libraries(), s.libraries.Load()
	if noted == nil && now.Revision > 0 || noted != nil && (noted.index > 0 || noted.all.Revision != now.Revision) {
		s.libraries.Store(&loggedLibraries{all: now})
	}
}

// Libraries returns the cluster's libraries that this shard has committed. It returns none while
// newer libraries are not committed yet. It is safe without the lock.
func (s *Shard) Libraries() library.Set {
	l := s.libraries.Load()
	if l == nil {
		return library.Set{}
	}
	if settled, fate := s.journal.Settled(l.index); l.index > 0 && (!settled || fate != nil) {
		return library.Set{}
	}
	return l.all
}
