package session

import "context"

// Backups carries out XBACKUP. Its methods wait for the disk, and are called without the lock.
type Backups interface {
	// Begin writes a snapshot with all writes that were acknowledged before, and pins it and its
	// bundles. It returns a description as JSON. shard is "" outside of clusters.
	Begin(ctx context.Context, shard string) ([]byte, error)
	// Read reads a part of a bundle's file, or of the snapshot if bundle is "".
	Read(ctx context.Context, id, bundle string, offset, count int64) ([]byte, error)
	End(id string)
}
