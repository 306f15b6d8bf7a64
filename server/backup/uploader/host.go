package uploader

import (
	"context"
	"io"

	"github.com/streamd/streamd/aof/bundles"
	"github.com/streamd/streamd/internal/journal"
	"github.com/streamd/streamd/internal/slots"
)

// Host is the server or node that is backed up. Its methods are called from any goroutine.
type Host interface {
	// Cluster returns the id of the cluster, "" for a single server.
	Cluster() string
	// Alone reports whether no other node can write the history.
	Alone() bool
	// Level returns the feature level of the cluster. A single server is not asked.
	Level() int
	// Logs returns the logs of all shards in their order, whether this node has a replica or not.
	Logs() []Log
	// FreeBytes returns the free disk space beyond stream-disk-reserve.
	FreeBytes() int64
}

// Log is the log of one shard. Only Snapshot may take the executor's lock.
type Log interface {
	// Group returns the number of the shard, 0 on a single server.
	Group() uint16
	// Leads reports whether this node carries out the commands of the shard.
	Leads() bool
	// Last returns the highest index in the log, committed or not.
	Last() uint64
	// Committed returns an index up to which no crash can roll a change back. It returns 0 if this
	// node has no replica.
	Committed() (uint64, error)
	// Answered returns a committed position after all writes that were acknowledged before the
	// call.
	Answered(ctx context.Context) (journal.Position, error)
	// Start returns the position of the newest snapshot.
	Start() (journal.Position, error)
	// Read visits the changes after a position up to a committed index, until visit returns false.
	// Its error may wrap journal.ErrGone or journal.ErrDiverged.
	Read(after journal.Position, upTo uint64, visit func(journal.Change) bool) error
	// Snapshot writes a snapshot with all writes that were acknowledged before the call.
	Snapshot(ctx context.Context) (Snapshot, error)
}

// Snapshot is a committed state. It and its bundles stay readable until Close.
type Snapshot struct {
	Index   uint64
	Slots   slots.Set
	Bundles []bundles.Name
	State   func() (io.Reader, error) // returns a reader at the beginning of the state
	Close   func()
}
