package journal

import "errors"

// Position is a point in a shard's log, just after the frame or entry with this Index.
type Position struct {
	Index uint64 `json:"index"`
	// Link distinguishes two logs at the same index. On a single server it is the checksum of the
	// frame. In a cluster it is the proposer and its sequence number.
	Link [2]uint64 `json:"link"`
}

// Change is a committed frame or entry, as it is read back from a log.
type Change struct {
	At    Position
	Ops   []byte // empty for an entry that changes no key; valid until the next change is read
	Split *Split // nil unless the entry splits the shard
	// SplitMS is the leader's clock at the split.
	SplitMS int64
}

var (
	// ErrGone means that a log no longer has the changes after a position.
	ErrGone = errors.New("the log no longer has these changes")
	// ErrDiverged means that a position belongs to another log.
	ErrDiverged = errors.New("the log has other changes at this index")
)
