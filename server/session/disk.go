package session

import (
	"context"
	"time"
)

// Purge carries out XPURGE. It waits for the disk and other nodes, and is called without the lock.
type Purge func(context.Context) error

// DiskStatus describes the bundles of a node, for INFO disk.
type DiskStatus struct {
	Bundles, FileBytes int64
	ReclaimableBytes   int64 // of the files that no stream uses any more
	FreeBytes          int64 // on the disk of the data directory; 0 if unknown
	ReserveBytes       int64 // stream-disk-reserve in force
	ExcessBytes        int64 // by how much a snapshot exceeds a third of the space for snapshots and log
	Full               bool  // the reserve refuses commands
	SnapshotFits       bool  // the disk has room for the next snapshot

	Reads, Damaged, Healed, Stalls, WriteErrors int64

	StreamMemory int64 // stream-memory in force; 0: off
	EntryBytes   int64 // of the entries that large streams have in memory
	CachedBytes  int64
	PendingBytes int64 // of the bundles that are not written yet
	// RefusedMS is when a write to a stream was last refused for lack of memory; 0: never.
	RefusedMS int64
	// LackedRoomMS is the latest shard.Shard.LackedRoomMS.
	LackedRoomMS int64
}

// Disk is the part of a server that keeps bundles. It is called under the node's lock.
type Disk interface {
	Status() DiskStatus
	// Review makes changed settings take effect.
	Review()
	// DelayReads makes each read of a bundle take longer (DEBUG BUNDLES DELAY).
	DelayReads(time.Duration)
}

// DiskStatus returns the figures of INFO disk, which are zeros while the data is being loaded.
func (n *Node) DiskStatus() DiskStatus {
	if n.Disk == nil {
		return DiskStatus{}
	}
	return n.Disk.Status()
}
