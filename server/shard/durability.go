package shard

import (
	"errors"

	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/settings"
)

// This file has the differences between a shard on a single server and one that a group replicates.

// ErrInDoubt answers a round whose frame did not become durable. Client libraries do not retry
// after this error, although they do after a redirect or a closed connection. ErrUnknown is the
// same error in a cluster. errRefused answers a round that is certainly not in the log, so clients
// may retry it.
const (
	ErrInDoubt resp.Error = "INDOUBT the log could not be written: the command may or may not survive a restart"
	ErrUnknown resp.Error = "INDOUBT the leader of the shard changed before this was known to be replicated: it may or may not survive"
	errRefused resp.Error = "TRYAGAIN the leader of the shard changed before this was done; nothing was changed"
)

// ErrOverloaded is the back pressure of replication.
const ErrOverloaded resp.Error = "TRYAGAIN too many writes wait to be replicated"

const (
	errUnsaved resp.Error = "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to " +
		"persist to disk. Commands that may modify the data set are disabled, because this instance is configured " +
		"to report errors during writes if RDB snapshotting fails (stop-writes-on-bgsave-error option). " +
		"Please check the Redis logs for details about the RDB error."
)

// Leads reports whether commands are carried out here.
func (s *Shard) Leads() bool { return s.group == nil || s.leads }

// Absent reports whether the group has freed the state, so that there is nothing to show.
func (s *Shard) Absent() bool { return s.absent }

// Clean reports whether everything in the state is committed.
func (s *Shard) Clean() bool { return s.group == nil || s.group.Clean() }

// Logged reports whether changes are logged at all.
func (s *Shard) Logged() bool { return s.journal != nil }

// Writable returns an error if writes have to be refused now. Reasons are: the log failed, or the
// disk has no room for its next segment; there is no log, and snapshots fail; another node leads;
// or too many writes wait to be replicated.
func (s *Shard) Writable() error {
	if s.journal == nil {
		return s.unsaved()
	}
	err := s.journal.Ready()
	switch {
	case err == nil && (s.group == nil || s.leads):
		return nil
	case s.group == nil:
		return logRefuses(err)
	case err == nil, errors.Is(err, journal.ErrNotLeader):
		return resp.ErrClusterDown
	case errors.Is(err, journal.ErrOverloaded):
		return ErrOverloaded
	}
	return logRefuses(err)
}

// Refuses returns an error if the disk makes the shard refuse all writes. In a cluster it returns
// nil, because a node ends when its disk fails.
func (s *Shard) Refuses() error {
	switch {
	case s.group != nil:
		return nil
	case s.journal == nil:
		return s.unsaved()
	}
	if err := s.journal.Ready(); err != nil || !s.ShortOfRoom() {
		return err
	}
	return s.log.Fits(largeWrite) // a disk that is getting full refuses large writes first
}

// If a write of largeWrite bytes does not fit into the log, the shard counts as refusing writes.
const largeWrite = 1 << 20

// Overloaded reports whether writes are refused only because too many wait to be replicated.
func (s *Shard) Overloaded() bool { return s.Writable() == ErrOverloaded }

// logRefuses returns the reply to a write for which the log has no room, or that a failed log
// cannot take.
func logRefuses(err error) error {
	if err == nil {
		return nil
	}
	return resp.Error("MISCONF Errors writing to the AOF file: " + err.Error()).Safe()
}

// unsaved returns an error if writes would be lost: there is no log, there are save points, and the
// last snapshot failed.
func (s *Shard) unsaved() error {
	if s.saveErr == nil || errors.Is(s.saveErr, errSpoilt) || !s.settings.StopWrites() || len(s.settings.SavePoints()) == 0 {
		return nil
	}
	return errUnsaved
}

// HasLastRoom reports whether the log refuses writes only to keep the end of its segment free.
// Commands that delete may use that room, because deleted data need not be in the next snapshot.
// Fits checks their size.
func (s *Shard) HasLastRoom() bool {
	return s.group == nil && s.log != nil && s.log.Err() == nil && s.log.Fits(0) == nil
}

// ShortOfRoom reports whether the disk is full, so that Fits must be called before each write.
func (s *Shard) ShortOfRoom() bool { return s.log != nil && s.journal != nil && s.log.Troubled() }

// Fits returns an error if the open frame cannot grow by the given number of bytes while the disk
// is full. The frame has to fit into the rest of the last segment, or the log fails.
func (s *Shard) Fits(bytes int) error { return logRefuses(s.log.Fits(len(s.frame) + bytes)) }

// MaxCommand returns the largest size of the arguments of a write command or a transaction.
func (s *Shard) MaxCommand() int { return MaxCommand(s.group != nil) }

// MaxCommand returns the largest size in bytes of the arguments of a write command or a
// transaction, for a shard that is replicated or for one that is not.
func MaxCommand(replicated bool) int {
	if replicated {
		return maxReplicated
	}
	return maxAlone
}

// RoundOver reports whether a loop should end its round early, because the open frame is large.
func (s *Shard) RoundOver() bool {
	if s.group != nil {
		return len(s.frame) >= fullEntry
	}
	return s.FrameFull()
}

// Unconfirmed reports whether the round has changes to append, or reads to confirm, when it ends.
// This is needed in a cluster only.
func (s *Shard) Unconfirmed() bool { return s.group != nil && (s.saw || s.FrameBytes() > 0) }

// WillSync reports whether the round ends with a sync: something was changed, and the replies wait
// until it is on the disk. In a cluster it returns false, because there the replies wait for a log
// entry, and the next entry is filled meanwhile.
func (s *Shard) WillSync() bool {
	return s.group == nil && s.journal != nil && s.FrameBytes() > 0 && s.settings.AppendFsync() == settings.FsyncAlways
}

// EndRound commits the changes of a round, whichever loop executed it. Replies that depend on the
// shard may leave when index is settled. If doubt is true they must not leave, because the changes
// may be lost. seen points to the loop's count of log failures, initially zero. The count lets the
// loop also notice a failure in another loop's round.
func (s *Shard) EndRound(seen *int) (index uint64, doubt bool) {
	_ = s.Commit() // an error is counted in failures
	if s.group != nil {
		s.due = s.confirm()
		return s.due, false
	}
	// Read once: if a sync fails after this, the replies are still waiting for their index.
	broken := s.broken()
	failures := s.failures
	if broken {
		failures++
	}
	doubt = failures > *seen // a full disk that has room again lowers the count
	*seen = failures
	if broken {
		return 0, doubt // nothing more becomes durable, so there is nothing to wait for
	}
	return s.Index(), doubt
}

// Failures returns the value that EndRound stores in seen, for a client that begins to wait for
// replies.
func (s *Shard) Failures() int {
	if s.group == nil && s.broken() {
		return s.failures + 1
	}
	return s.failures
}

// broken reports whether the log has failed. If so, changes that are not settled yet will never
// become durable.
func (s *Shard) broken() bool { return s.journal != nil && s.journal.Err() != nil }

// confirm returns the index that the replies of the round wait for. A frame that is committed also
// confirms the reads before it. A round with reads alone needs a confirmation of its own.
func (s *Shard) confirm() uint64 {
	saw, appended := s.saw && s.leads, s.appended
	s.saw, s.appended = false, false
	switch {
	case appended:
		return s.journal.Written()
	case saw:
		return s.journal.Confirm()
	}
	return 0
}

// Due returns the result of the last EndRound of a replicated shard.
func (s *Shard) Due() uint64 { return s.due }

// Settled reports whether the fate of replies that wait for index is known. With a nil fate they
// may leave; otherwise each of them is replaced by that error. It is safe without the lock.
func (s *Shard) Settled(index uint64) (settled bool, fate error) {
	if s.journal == nil {
		return true, nil
	}
	settled, err := s.journal.Settled(index)
	switch {
	case err == nil:
		return settled, nil
	case errors.Is(err, journal.ErrRefused):
		return settled, errRefused
	case s.group != nil:
		return settled, ErrUnknown
	}
	return settled, ErrInDoubt
}

// Synced reports whether the changes up to index are on the disk of this machine. In a cluster this
// is true once they are committed, because the leader syncs them before that.
func (s *Shard) Synced(index uint64) bool {
	if s.group != nil {
		settled, fate := s.journal.Settled(index)
		return settled && fate == nil
	}
	return s.journal != nil && s.journal.Synced() >= index
}

// Lost reports whether the changes at index were refused or are in doubt, so that waiting for
// copies of them is useless.
func (s *Shard) Lost(index uint64) bool {
	if s.group == nil {
		return false
	}
	settled, fate := s.journal.Settled(index)
	return settled && fate != nil
}

// Copies returns how many replicas besides the leader have certainly synced everything up to index.
func (s *Shard) Copies(index uint64) int64 {
	if s.group == nil {
		return 0
	}
	return s.group.Copies(index)
}

// RequestSync asks for a sync of everything that was committed.
func (s *Shard) RequestSync() { s.journal.Request() }

// DelayedFsyncs counts the syncs that took so long that replies had to wait.
func (s *Shard) DelayedFsyncs() int64 {
	if s.journal == nil {
		return 0
	}
	return s.journal.DelayedFsyncs()
}

// SnapshotBytes returns the size of the newest snapshot.
func (s *Shard) SnapshotBytes() int64 {
	if s.group != nil {
		return s.group.SnapshotBytes()
	}
	return s.log.Snapshot().Size
}

// LogBytes returns how many bytes of the log a start has to read.
func (s *Shard) LogBytes() int64 {
	if s.group != nil {
		return s.group.LogBytes()
	}
	return s.log.Size()
}
