package shard

import "github.com/streamd/streamd/server/internal/collector"

// savepoint is the state of a shard at Savepoint, apart from its machine.
type savepoint struct {
	frame   int // length of the open frame at the savepoint
	changes int64
}

// Savepoint begins to record how to undo changes, until Release or Rollback. KeepTogether must be
// on during all that time.
func (s *Shard) Savepoint() {
	s.saved = savepoint{len(s.frame), s.changes}
	s.Machine.Savepoint()
}

// Release ends the savepoint and keeps all changes.
func (s *Shard) Release() { s.Machine.Release() }

// Rollback ends the savepoint and undoes all changes since. None of them is logged.
func (s *Shard) Rollback() {
	s.Machine.RollbackWith(collector.Await)
	s.frame, s.changes = s.frame[:s.saved.frame], s.saved.changes
}
